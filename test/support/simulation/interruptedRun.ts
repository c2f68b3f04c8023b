// Interrupts one run at a simulated cluster, and then does only what `status` prints.
import assert from "node:assert/strict";
import childProcess from "node:child_process";
import { PassThrough } from "node:stream";
import { mock } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import zlib from "node:zlib";
import { readJournal } from "../../../components/cluster/journal";
import { statusLines } from "../../../components/gate/statusText";
import { ROOT_TOKEN, UNSEAL_KEY } from "../fixtures/gateFixture";
import { initOutput, keyFileWith } from "../fixtures/keyFiles";
import { withSimulatedTime } from "../simulatedTime";
import type { Fault } from "./faultyProcess";
import type { ServerPods } from "./serverPods";
import { SimulatedCluster, type Setup } from "./simulatedCluster";
import { SimulatedUser } from "./simulatedUser";

const CUTOVER = "npm run stage -- prod cutover";
const ROLLBACK = "npm run rollback -- prod";

/** The stage that has passed before each run, the run's command, and the call at which a cutover has died before it. */
export const RUNS = {
  cutover: ["backup", CUTOVER],
  "rollback of one node": ["cutover", ROLLBACK],
  "rollback of three nodes": ["replicas", ROLLBACK],
  "discarding rollback of one node": ["cutover", `${ROLLBACK} --discard-writes`],
  "discarding rollback of three nodes": ["replicas", `${ROLLBACK} --discard-writes`],
  "rollback before the Raft values": ["backup", ROLLBACK, /^stop: find .*copy-scripts/],
  "rollback before the stop": ["backup", ROLLBACK, /^stop: (remove .*pods\/|mergePatch .*scale)/],
} as const;

/** Pods, Jobs and controllers have come to rest after this much simulated time. */
const settle = () => delay(20_000);

export const RESTARTS = {
  none: () => undefined,
  "the pod at once": (pods) => pods.delete(0),
  "the pod": (pods) => settle().then(() => pods.delete(0)),
  "the container": (pods) => settle().then(() => pods.restartContainer(0)),
  "all pods": (pods) => settle().then(() => [0, 1, 2].forEach((n) => pods.delete(n))),
} satisfies Record<string, (pods: ServerPods) => unknown>;

export interface Run extends Setup {
  readonly run: keyof typeof RUNS;
}

export interface Interruption extends Run {
  readonly fault: Fault & { readonly call: number };
  readonly restart: keyof typeof RESTARTS;
  /** True if the user takes the rollback that `status` offers after an interrupted cutover. */
  readonly goesBack?: boolean;
}

const MOST_COMMANDS = 3;
const knownCalls = new Map<string, Promise<string[]>>();
let keyFile: string | undefined;

/** Returns the calls of a run that nothing interrupts. */
export function callsOf({ run, delivery, unseal, statefulSet }: Run): Promise<string[]> {
  const key = [run, delivery, unseal, statefulSet].join();
  const calls =
    knownCalls.get(key) ??
    simulate({ run, delivery, unseal, statefulSet }, async (user) => {
      assert.ok(await user.type(RUNS[run][1]), "The run has failed without a fault.");
      return user.process.calls;
    });
  knownCalls.set(key, calls);
  return calls;
}

export function assertNoDeadEnd(interruption: Interruption): Promise<void> {
  const { run, fault, restart } = interruption;
  return simulate(interruption, async (user, { servers, pods, kube }) => {
    await user.type(RUNS[run][1], fault);
    assert.ok(user.process.calls.length > fault.call, "The run has ended before its fault.");
    user.transcript.push(
      `(The run ${fault.kind} at ${user.process.calls[fault.call]}. Restart: ${restart}.)`,
    );
    await RESTARTS[restart](pods);
    await settle();
    const goesBack =
      run === "cutover" && interruption.goesBack === true && (await user.status()).wayBack !== undefined;
    if (goesBack) await user.type(ROLLBACK);
    const lastStep = run === "cutover" && !goesBack ? "passed-cutover" : "rollback-flux";
    const isFinished = async () =>
      (await readJournal(kube, "openbao")).some(
        ({ step, beat }) => step === lastStep && /done|found/.test(beat),
      );
    const isAvailable = async () => servers.active() !== undefined;
    // Advice that ends the outage must not lead to a loss later, so the user also finishes the run.
    for (const [goal, isReached] of Object.entries({ available: isAvailable, finished: isFinished })) {
      await followStatus(user, goal, isReached, MOST_COMMANDS - Number(goesBack));
      const kept = new Set(servers.active()?.store?.writes);
      const mayBeLost = run.startsWith("discarding") ? "raft" : undefined;
      const lost = servers.acknowledged.filter((storage, write) => !kept.has(write) && storage !== mayBeLost);
      assert.ok(lost.length === 0, `OpenBao lacks ${lost.length} acknowledged writes.`);
    }
  });
}

/** Types the first command on the screen that changes something, until the goal is reached. */
async function followStatus(
  user: SimulatedUser,
  goal: string,
  isReached: () => Promise<boolean>,
  most: number,
) {
  for (let typed = 0; await settle().then(async () => !(await isReached())); typed++) {
    const screen = statusLines(await user.status());
    user.transcript.push("$ status", ...screen);
    const command = screen.find((line) =>
      /^ {2}(npm|kubectl|helm|pulumi) (?!.*\b(status|logs|describe|get) )/.test(line),
    );
    assert.ok(command !== undefined, `The goal "${goal}" is not reached, and the status has no command.`);
    assert.ok(typed < most, `The goal "${goal}" is not reached after ${typed} commands.`);
    await user.type(command.trim());
  }
}

function simulate<T>(run: Run, work: (user: SimulatedUser, cluster: SimulatedCluster) => Promise<T>) {
  return withSimulatedTime(async () => {
    keyFile ??= keyFileWith(initOutput([UNSEAL_KEY], ROOT_TOKEN));
    const cluster = new SimulatedCluster(run);
    const user = new SimulatedUser(cluster, {
      ...{ delivery: run.delivery, rehearsal: { throwAway: true }, podTimeoutSeconds: 60 },
      ...(run.unseal === "key file" && { keyFile }),
      ...(run.unseal === "key holders" && { unseal: "people" }),
    });
    const { spawn } = childProcess;
    mock.method(zlib, "createGunzip", () => new PassThrough());
    mock.method(childProcess, "spawn", (...args: Parameters<typeof spawn>) =>
      args[0] === "helm" ? user.process.spawnHelm(args[1]) : spawn(...args),
    );
    try {
      await settle();
      cluster.servers.unseal("openbao-0");
      const [stage, , call] = RUNS[run.run];
      await user.up({ stage });
      if (call !== undefined) assert.ok(!(await user.type(CUTOVER, { kind: "dies", call })));
      return await work(user, cluster);
    } catch (cause) {
      throw new Error([(cause as Error).message, JSON.stringify(run), ...user.transcript].join("\n"), {
        cause,
      });
    } finally {
      mock.reset();
    }
  });
}
