// Interrupts one run at a simulated cluster, and then does only what `status` prints.
import assert from "node:assert/strict";
import childProcess from "node:child_process";
import { PassThrough } from "node:stream";
import { mock } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import zlib from "node:zlib";
import { readJournal } from "../../../components/cluster/journal.ts";
import { STAGES, type Stage } from "../../../components/config/configSchema.ts";
import { statusLines } from "../../../components/gate/status/statusText.ts";
import { NOW, ROOT_TOKEN, UNSEAL_KEY } from "../fixtures/gateFixture.ts";
import { initOutput, keyFileWith } from "../fixtures/keyFiles.ts";
import { withSimulatedTime } from "../simulatedTime.ts";
import { restoreCheckpoint, saveCheckpoint, type Checkpoint } from "./checkpoint.ts";
import type { Fault } from "./faultyProcess.ts";
import { OBSTACLES, type Obstacle } from "./obstacles.ts";
import type { ServerPods } from "./serverPods.ts";
import { RAFT_OBJECTS, SimulatedCluster, type Setup } from "./simulatedCluster.ts";
import { SimulatedUser } from "./simulatedUser.ts";
import { syncBuiltinESMExports } from "node:module";

const ROLLBACK = "npm run rollback -- prod";
const stageCommand = (stage: Stage) => `npm run stage -- prod ${stage}`;

interface RunPlan {
  /** The stage that has passed before the run. */
  readonly after: "backup" | "cutover" | "replicas" | "verify";
  /** The call at which the next stage has died before the run. */
  readonly diedAt?: RegExp;
  /** The command of a rollback. Without it, the run is the next stage. */
  readonly rollback?: string;
}

export const RUNS = {
  cutover: { after: "backup" },
  replicas: { after: "cutover" },
  verify: { after: "replicas" },
  land: { after: "verify" },
  "rollback of one node": { after: "cutover", rollback: ROLLBACK },
  "rollback of three nodes": { after: "replicas", rollback: ROLLBACK },
  "discarding rollback of one node": { after: "cutover", rollback: `${ROLLBACK} --discard-writes` },
  "discarding rollback of three nodes": { after: "replicas", rollback: `${ROLLBACK} --discard-writes` },
  "rollback before the Raft values": {
    after: "backup",
    rollback: ROLLBACK,
    diedAt: /^stop: find .*copy-scripts/,
  },
  "rollback before the stop": {
    after: "backup",
    rollback: ROLLBACK,
    diedAt: /^stop: (remove .*pods\/|mergePatch .*scale)/,
  },
  "rollback with a narrowed Service": {
    after: "replicas",
    rollback: ROLLBACK,
    diedAt: /^failover-drill: list .*endpointslices/,
  },
} as const satisfies Record<string, RunPlan>;

const nextStage = ({ after }: RunPlan) => STAGES[STAGES.indexOf(after) + 1]!;
const commandOf = (plan: RunPlan) => plan.rollback ?? stageCommand(nextStage(plan));

/** Pods, Jobs and controllers have come to rest after this much simulated time. */
export const settle = () => delay(20_000);

export const RESTARTS = {
  none: () => undefined,
  "the pod at once": (pods) => pods.delete(0),
  "the pod": (pods) => settle().then(() => pods.delete(0)),
  "the container": (pods) => settle().then(() => pods.restartContainer(0)),
  "a follower": (pods) => settle().then(() => pods.delete(2)),
  "all pods": (pods) => settle().then(() => [0, 1, 2].forEach((n) => pods.delete(n))),
} satisfies Record<string, (pods: ServerPods) => unknown>;

export interface Run extends Setup {
  readonly run: keyof typeof RUNS;
}

export interface Interruption extends Run {
  readonly fault: Fault & { readonly call: number };
  readonly restart: keyof typeof RESTARTS;
  /** True if the user takes the rollback that `status` offers after an interrupted stage. */
  readonly goesBack?: boolean;
  /** True if the user first repeats the command, without reading the status. */
  readonly repeats?: boolean;
  /** True if clients write an entry that needs another Raft config before the next run. */
  readonly grows?: boolean;
  /** True if Pulumi can open the stack only while OpenBao is available. */
  readonly stackNeedsOpenBao?: boolean;
}

export interface Recovery extends Omit<Interruption, "run" | "fault"> {
  readonly obstacle: keyof typeof OBSTACLES;
  /** A second fault, which hits the run that has met the obstacle. */
  readonly fault?: Interruption["fault"];
}

const MOST_COMMANDS = 3;
let keyFile: string | undefined;

/** What a run that nothing interrupts has done, and the state in which it has left the simulation. */
interface Outcome {
  readonly calls: readonly string[];
  readonly checkpoint: Checkpoint;
  readonly time: number;
}

const outcomes = new Map<string, Promise<Outcome>>();

/** Returns the calls of a run that nothing interrupts. */
export async function callsOf(run: Run): Promise<readonly string[]> {
  return (await outcomeOf(run, run.run)).calls;
}

/** Each run is simulated only once without a fault. The runs that follow a stage start from its checkpoint. */
function outcomeOf(whole: Setup, run: Run["run"] | "backup"): Promise<Outcome> {
  const { delivery, unseal, statefulSet, raftSource, onPebbleDb } = whole;
  const setup = {
    delivery,
    unseal,
    statefulSet,
    ...(raftSource && { raftSource }),
    ...(onPebbleDb && { onPebbleDb }),
  };
  const key = JSON.stringify([setup, run]);
  const plan: RunPlan | undefined = run === "backup" ? undefined : RUNS[run];
  const outcome =
    outcomes.get(key) ??
    simulate(setup, plan, async (user, cluster) => {
      if (plan === undefined) await user.up({ stage: "backup" });
      else assert.ok(await user.type(commandOf(plan)), `The run "${run}" has failed without a fault.`);
      await settle();
      const why = cluster.services.whyNotServed();
      assert.ok(why === undefined, `After the run "${run}", ${why}.`);
      cluster.kube.writes.length = cluster.kube.reads.length = 0;
      const checkpoint = saveCheckpoint([user, ...cluster.parts()]);
      return { calls: user.process.calls, checkpoint, time: Date.now() };
    });
  outcomes.set(key, outcome);
  return outcome;
}

export function assertNoDeadEnd(interruption: Interruption): Promise<void> {
  const { run, fault } = interruption;
  const plan: RunPlan = RUNS[run];
  return simulate(interruption, plan, async (user, cluster) => {
    await typeWithFault(user, commandOf(plan), fault);
    if (interruption.grows === true) cluster.volume.largestFile = 5_000_000;
    user.stackNeedsOpenBao = interruption.stackNeedsOpenBao === true;
    await recover(user, cluster, interruption);
  });
}

/** Calls `work` when the cluster has come to rest after a fault in the run. */
export function afterFault(
  run: Run,
  fault: Fault,
  work: (user: SimulatedUser, cluster: SimulatedCluster) => Promise<void>,
): Promise<void> {
  return simulate(run, RUNS[run.run], async (user, cluster) => {
    assert.ok(!(await user.type(commandOf(RUNS[run.run]), fault)), "The run has ended before its fault.");
    await settle();
    await work(user, cluster);
  });
}

/** Calls `work` after step stop has refused to stop the server, and the user has removed the cause. */
export function afterRefusal(setup: Setup, work: Parameters<typeof afterFault>[2]): Promise<void> {
  return simulate(setup, RUNS.cutover, async (user, cluster) => {
    const remove = OBSTACLES["the next pod has no node"].place(cluster);
    assert.ok(!(await user.type(commandOf(RUNS.cutover))), "The cutover has not noticed the obstacle.");
    remove();
    await settle();
    await work(user, cluster);
  });
}

/** Returns the calls of a cutover that meets the obstacle, from its first change of the Helm values on. */
export function callsOfRecovery(setup: Setup, obstacle: Recovery["obstacle"]): Promise<Map<number, string>> {
  return simulate(setup, RUNS.cutover, async (user, cluster) => {
    OBSTACLES[obstacle].place(cluster);
    await user.type(commandOf(RUNS.cutover));
    const { calls } = user.process;
    const first = calls.findIndex((name) => /^(stop|ask-raft-values): .*openbao-raft-guard/.test(name));
    return new Map([...calls.entries()].slice(first));
  });
}

/** A cutover meets an obstacle, and perhaps a second fault. The user then removes the obstacle, and goes on or back. */
export function assertRecovers(recovery: Recovery): Promise<void> {
  const obstacle: Obstacle = OBSTACLES[recovery.obstacle];
  return simulate(recovery, RUNS.cutover, async (user, cluster) => {
    const remove = obstacle.place(cluster);
    const hasPassed = await typeWithFault(user, commandOf(RUNS.cutover), recovery.fault);
    await settle();
    if (recovery.fault === undefined) {
      assert.ok(!hasPassed, "The cutover has not noticed the obstacle.");
      assert.ok(cluster.survivesRestart(), "The run has left a server that would not survive a restart.");
    }
    if (!obstacle.hindersUndo || recovery.restart !== "none") remove();
    if (recovery.restart === "none") await assertStatusProtects(user, cluster);
    remove();
    // Values that were left behind only show when a later stage applies the chart.
    user.lastStage = "replicas";
    await recover(user, cluster, { ...recovery, run: "cutover" });
  });
}

async function typeWithFault(user: SimulatedUser, command: string, fault?: Interruption["fault"]) {
  const hasPassed = await user.type(command, fault);
  if (fault === undefined) return hasPassed;
  assert.ok(user.process.calls.length > fault.call, "The run has ended before its fault.");
  user.transcript.push(`(The run ${fault.kind} at ${user.process.calls[fault.call]}.)`);
  return hasPassed;
}

/** If the old server would not survive a restart, `status` says so first, and its first command changes that. */
async function assertStatusProtects(user: SimulatedUser, cluster: SimulatedCluster): Promise<void> {
  if (cluster.survivesRestart()) return;
  const screen = await showStatus(user);
  assert.match(screen.slice(1, 4).join(" "), /will not open the store after its next restart/);
  await user.type(firstCommand(screen) ?? assert.fail("The status has no command."));
  await settle();
  assert.ok(cluster.survivesRestart(), "After that command, the server would still not survive a restart.");
}

async function recover(
  user: SimulatedUser,
  cluster: SimulatedCluster,
  { run, restart, goesBack: wantsBack, repeats, raftSource }: Omit<Interruption, "fault">,
): Promise<void> {
  const { servers, services, pods, kube } = cluster;
  const plan: RunPlan = RUNS[run];
  user.transcript.push(`(Restart: ${restart}.)`);
  await RESTARTS[restart](pods);
  await settle();
  if (repeats === true) await user.type(commandOf(plan)).then(settle);
  if (restart === "none") await assertStatusProtects(user, cluster);
  const goesBack =
    plan.rollback === undefined &&
    wantsBack === true &&
    Boolean((await user.status()).wayBack?.commands.length);
  if (goesBack) await user.type(ROLLBACK);
  const lastStep = plan.rollback === undefined && !goesBack ? `passed-${user.lastStage}` : "rollback-flux";
  const whyNotAvailable = async () => services.whyNotServed();
  const whyNotFinished = async () => {
    const entries = await readJournal(kube, "openbao");
    const isFinished = entries.some(({ step, beat }) => step === lastStep && /done|found/.test(beat));
    return isFinished ? services.whyNotServed() : `step ${lastStep} is not done`;
  };
  const assertNoLoss = () => {
    const kept = new Set(servers.active()?.store?.writes);
    const mayBeLost = run.startsWith("discarding") ? "raft" : undefined;
    const lost = servers.acknowledged.filter((storage, write) => !kept.has(write) && storage !== mayBeLost);
    assert.ok(lost.length === 0, `OpenBao lacks ${lost.length} acknowledged writes.`);
  };
  const most = MOST_COMMANDS - Number(goesBack);
  await followStatus(user, cluster, whyNotAvailable, most);
  assertNoLoss();
  // The gate refuses a rollback while Raft has no leader, and asks the user to make OpenBao available first.
  if (goesBack && user.config["rollback"] === undefined) await user.type(ROLLBACK);
  // Advice that ends the outage must not lead to a loss later, so the user also finishes the run.
  await followStatus(user, cluster, whyNotFinished, most);
  assertNoLoss();
  if (lastStep !== "rollback-flux") return;
  if (raftSource !== undefined) assert.ok(cluster.hasOldConfig(), "The rollback has left another config.");
  if (raftSource === "ha") return;
  assert.deepEqual(
    RAFT_OBJECTS.filter((path) => kube.peek(path)),
    [],
    "The rollback has left objects for Raft.",
  );
  assert.ok(cluster.survivesRestart(), "The rollback has left the config for Raft.");
}

async function showStatus(user: SimulatedUser): Promise<string[]> {
  const screen = statusLines(await user.status());
  user.transcript.push("$ status", ...screen);
  return screen;
}

/** Returns the first command on the screen that changes something. */
function firstCommand(screen: readonly string[]): string | undefined {
  return screen
    .find((line) => /^ {2}(npm|kubectl|helm|pulumi) (?!.*\b(status|logs|describe|get) )/.test(line))
    ?.trim();
}

/** Types the first command of each status, until `whyNot` finds nothing wrong. No command may make the state worse. */
async function followStatus(
  user: SimulatedUser,
  cluster: SimulatedCluster,
  whyNot: () => Promise<string | undefined>,
  most: number,
) {
  const isWell = () => ({
    isServed: cluster.services.whyNotServed() === undefined,
    survivesRestart: cluster.survivesRestart(),
  });
  await settle();
  for (let typed = 0; ; typed++) {
    const why = await whyNot();
    if (why === undefined) return;
    const command = firstCommand(await showStatus(user));
    assert.ok(command !== undefined, `The status has no command, although ${why}.`);
    assert.ok(typed < most, `After ${typed} commands, ${why}.`);
    const before = isWell();
    await user.type(command);
    await settle();
    assert.ok(isWell().isServed || !before.isServed, "That command has taken OpenBao away from its clients.");
    assert.ok(
      isWell().survivesRestart || !before.survivesRestart,
      "After that command, the server would no longer survive a restart.",
    );
  }
}

/** Calls `work` in the state that comes before the run. Without a run, the migration has not begun. */
async function simulate<T>(
  setup: Setup,
  plan: RunPlan | undefined,
  work: (user: SimulatedUser, cluster: SimulatedCluster) => Promise<T>,
): Promise<T> {
  const before = plan && (await outcomeOf(setup, plan.after));
  return withSimulatedTime(async () => {
    keyFile ??= keyFileWith(initOutput([UNSEAL_KEY], ROOT_TOKEN));
    const cluster = new SimulatedCluster(setup);
    const user = new SimulatedUser(cluster, {
      delivery: setup.delivery,
      rehearsal: { throwAway: true },
      podTimeoutSeconds: 60,
      // The simulated cluster cannot serve the download of the default backup file.
      waivers: [
        {
          check: "backup-off-volume",
          reason: "This is a simulation",
          expires: new Date(Date.now() + 30 * 86_400_000).toISOString().slice(0, 10),
        },
      ],
      ...(setup.raftSource && { carry: "none", snapshot: { file: "/backups/before.snap" } }),
      ...(setup.unseal === "key file" && { keyFile }),
      ...(setup.unseal === "key holders" && { unseal: "people" }),
    });
    const { spawn } = childProcess;
    mock.method(zlib, "createGunzip", () => new PassThrough());
    mock.method(childProcess, "spawn", (...args: Parameters<typeof spawn>) =>
      args[0] === "helm" ? user.process.spawnHelm(args[1]) : spawn(...args),
    );
    syncBuiltinESMExports();
    try {
      await settle();
      if (before === undefined) cluster.servers.unseal("openbao-0");
      else restoreCheckpoint([user, ...cluster.parts()], before.checkpoint);
      if (plan !== undefined) user.lastStage = nextStage(plan);
      if (plan?.diedAt !== undefined)
        assert.ok(!(await user.type(stageCommand(nextStage(plan)), { kind: "dies", call: plan.diedAt })));
      return await work(user, cluster);
    } catch (cause) {
      throw new Error([(cause as Error).message, JSON.stringify(setup), ...user.transcript].join("\n"), {
        cause,
      });
    } finally {
      mock.reset();
      syncBuiltinESMExports();
    }
  }, before?.time ?? NOW.getTime());
}
