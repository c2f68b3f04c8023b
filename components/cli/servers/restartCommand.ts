import { LeaseHeld } from "../../cluster/lease.ts";
import { ignoreOutput } from "../../local/gitIgnore.ts";
import { amount, clean } from "../../text/text.ts";
import { docsPath } from "../../config/commands.ts";
import { askToSet, remedyOf, withRemedy } from "../../config/remedy.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import { storeKeysAndWaive } from "../../gate/checks/shared/remedyParts.ts";
import { waiverOf } from "../../gate/waivers.ts";
import { TRANSIT_CACHE_CHECK } from "../../run/stepInput.ts";
import { staleReadsAfterRestart } from "../../gate/availability/staleReads.ts";
import type { StatusFacts } from "../../gate/read/readStatusFacts.ts";
import { unsealMethodIn } from "../../gate/derived/seal.ts";
import { staleReadsLines } from "../../gate/status/statusText.ts";
import { describeMounts, sampleOf } from "../../openbao/differences/differences.ts";
import { describeCachedKeys, findCachingMounts } from "../../openbao/differences/unstoredKeys.ts";
import { hasPermission } from "../../openbao/hardenNeeds.ts";
import { NoKey } from "../../openbao/keys/keySecret.ts";
import { keyPlace } from "../../openbao/keys/keySource.ts";
import type { UnsealMethod } from "../../openbao/keys/unsealMethod.ts";
import { tagOf } from "../../openbao/imageTag.ts";
import { CURRENT_RELEASE, endsKubernetesRenewals, renewalWarning } from "../../openbao/upgrade/releases.ts";
import { readUpgradeRecord } from "../../steps/upgradeRecord.ts";
import { Refused, type StepContext } from "../../run/step.ts";
import { advanceRaftLog } from "../../server/catchUp.ts";
import { endLeaderOnly, isLeaderOnly } from "../../server/leaderOnly.ts";
import { outdatedPods } from "../../server/outdatedPods.ts";
import { rollingRestart, untilSettled } from "../../server/restartInTurn.ts";
import { podUids, readStatefulSet, serverPods } from "../../server/serverPods.ts";
import { previewSuccessors } from "../../server/successor/preview.ts";
import { refuseProblems } from "../../server/successor/prove.ts";
import { waitForSealStatus } from "../../server/serverWaits.ts";
import { requireEnoughShares } from "../../server/unseal/unseal.ts";
import { EXIT } from "../../steps/runStep.ts";
import { runOnCluster, type CommandContext, type LeaseContext } from "../commandContext.ts";
import { saveAndRecordSnapshot } from "../snapshotCommand.ts";
import { stackConfig, stackName } from "../stackFile.ts";
import { askUser, parseArguments, type Command } from "../terminal.ts";
import { abortable, withSignals } from "./interruption.ts";
import { planRestart, refuseUnsafeChange, requireMigrated, type RestartPlan } from "./restartPlan.ts";
import { pendingServers, sealStatusIn } from "./unsealPlan.ts";
import { failWithOutlook, UNSEAL_KEYS, unsealServers, withServers } from "./unsealServers.ts";
import { replaceIdlePod } from "../../server/podControl.ts";

const USAGE = `npm run restart -- STACK [--yes]
  (with the installed package: npx openbao-raft-migration restart STACK)
  After you have applied new Helm values, replaces and unseals the outdated pods
  one at a time: the standbys, and then the leader, which steps down first. If
  the image has changed, it first saves a snapshot, and tests the new image on
  it. If it was interrupted, run it again.
  --yes  does not ask for confirmation
Exit code: 0 done, 10 refused, 11 timed out, 1 failed or not confirmed`;

const READ_PEERS = { path: "sys/storage/raft/configuration", rule: "*", capabilities: ["read"] };
const STEP_DOWN = { path: "sys/step-down", rule: "sys/step-down", capabilities: ["update", "sudo"] };

export interface RestartIo {
  /** Returns the user's answer, or undefined if nobody answers. */
  ask(question: string): Promise<string | undefined>;
  readonly saveSnapshot: typeof saveAndRecordSnapshot;
  /** Stops the restart, which then only restores the Service. */
  readonly signal?: AbortSignal;
}

const OPTIONS = { yes: { type: "boolean" } } as const;

export const restartCommand: Command = {
  usage: USAGE,
  options: OPTIONS,
  async run(args) {
    const { values, positionals } = parseArguments(args, OPTIONS, USAGE);
    const stack = stackName(positionals, USAGE);
    const config = stackConfig(process.cwd(), stack, [...UNSEAL_KEYS, "tokenFile"]);
    const words = { title: "Restart of", failure: "The restart has stopped" };
    return runOnCluster({ stack, config, step: "restart-command", ...words }, (command) =>
      withSignals(command.log, (signal) =>
        restart(command, {
          signal,
          ask: (question) =>
            values.yes ? Promise.resolve("yes") : askUser(question, { hidden: false, signal }),
          saveSnapshot(ctx, request) {
            for (const warning of ignoreOutput(request.file)) ctx.log(warning);
            return saveAndRecordSnapshot(ctx, request);
          },
        }),
      ),
    );
  },
};

/** @returns the exit code */
export async function restart(command: CommandContext, io: RestartIo): Promise<number> {
  const facts = await command.readFacts();
  requireMigrated(facts, command.config);
  const stoppable = io.signal === undefined ? command : abortable(command, io.signal);
  // A Service that a killed run has left narrowed is restored last, because the servers may have mixed versions.
  const code = await confirmAndRestart(stoppable, facts, io).catch(async (error: unknown) => {
    if (!(error instanceof LeaseHeld)) await command.withLease(restoreService).catch(() => undefined);
    throw error;
  });
  await command.withLease(restoreService);
  return code;
}

async function restoreService(ctx: StepContext): Promise<void> {
  const wasNarrowed = await isLeaderOnly(ctx);
  await endLeaderOnly(ctx);
  if (wasNarrowed) ctx.log(`Service ${ctx.input.release} has its original selector again.`);
}

async function confirmAndRestart(
  command: CommandContext,
  facts: StatusFacts,
  io: RestartIo,
): Promise<number> {
  const { config, log } = command;
  // The Lease is not held during the question, so that a forgotten terminal cannot block the command unseal.
  const plan = await withServers(command, facts, (ctx) => prepare(ctx, command, facts));
  const sealed = pendingServers(facts, config).map(({ pod }) => pod);
  if (plan === undefined && sealed.length === 0) {
    log("If you have changed the Helm values, apply them first.");
    return EXIT.done;
  }
  const action =
    plan === undefined ? `Unseal ${sealed.join(", ")}` : `Replace ${amount(plan.pods.length, "pod")}`;
  const answer = await io.ask(`${action}? Type yes: `);
  if (answer?.trim() !== "yes") {
    log(
      answer === undefined
        ? "No pod was replaced, because nobody answered. Without a terminal, add --yes to run without confirmation."
        : "No pod was replaced.",
    );
    return EXIT.unexpected;
  }
  await withServers(command, await command.readFacts(), (ctx) =>
    // An interrupted run may have replaced its last pod without unsealing it.
    plan === undefined ? unsealServers(ctx, command) : replacePods(ctx, command, plan, io),
  ).catch((error: unknown) => failWithOutlook(command, error, "restart"));
  log("Every server is unsealed, and runs with the applied Helm values.");
  const file = plan?.savedFile ?? plan?.snapshot?.file;
  if (plan?.changesImage === true) log(`Keep ${clean(file ?? "")}. Only a snapshot can undo the upgrade.`);
  return EXIT.done;
}

/** Makes, checks and shows the plan. */
async function prepare(
  ctx: StepContext<"nextStartWaived">,
  { config }: CommandContext,
  facts: StatusFacts,
): Promise<RestartPlan | undefined> {
  const plan = planRestart(facts, config, ctx.place.stack, await outdatedPods(ctx));
  if (plan === undefined) {
    ctx.log("No pod is outdated.");
    return undefined;
  }
  const method = unsealMethodIn(facts, config);
  if (method === "secret")
    requireEnoughShares(ctx, plan.leader, await waitForSealStatus(ctx, plan.leader), await ctx.keys());
  await requireToken(ctx, plan);
  const warning = staleReadsLines(staleReadsAfterRestart(facts, config, plan.image), ctx.place);
  const unproven = await examineNextPods(ctx, plan, pendingServers(facts, config).length > 0);
  await refuseLosingKeys(ctx, plan, config);
  const tokens = await tokenWarning(ctx, plan, sealStatusIn(facts, plan.leader)?.version ?? "");
  ctx.log([...describePlan(ctx, plan, method), ...unproven, ...warning, ...tokens, ""].join("\n"));
  return plan;
}

/**
 * Returns the sentences that say what is not proven about the next pods.
 * @throws Refused if one could not start. If a server is sealed or down, that refusal waits until it has been revived.
 */
async function examineNextPods(
  ctx: StepContext<"nextStartWaived">,
  plan: RestartPlan,
  hasSealed: boolean,
): Promise<string[]> {
  if (ctx.input.nextStartWaived === true) return ["The test that the new pods can start is waived."];
  const [set, all] = await Promise.all([readStatefulSet(ctx), serverPods(ctx)]);
  const pods = all.filter(({ metadata }) => plan.pods.some(({ name }) => name === metadata?.name));
  const findings = await previewSuccessors(ctx.kube, ctx.input, set, pods);
  if (plan.down.length === 0 && !hasSealed) refuseProblems(findings);
  return findings.unproven.map((clause) => `It is not proven ${clause}.`);
}

/**
 * Refuses before the question, and with the command for the waiver. The restart itself would refuse, too.
 * @throws Refused if the restart replaces a leader that may have the only copy of a transit key (F118)
 */
async function refuseLosingKeys(
  ctx: StepContext,
  { pods, leader }: RestartPlan,
  config: MigrationConfig,
): Promise<void> {
  const now = new Date().toISOString();
  const isWaived = waiverOf({ id: TRANSIT_CACHE_CHECK, waivable: true }, config.waivers, now) !== undefined;
  if (isWaived || !pods.some(({ name }) => name === leader)) return;
  const why = await findCachingMounts(ctx.bao(leader), await ctx.token(), ctx.input.podTimeoutSeconds).then(
    (mounts) => (mounts.length === 0 ? undefined : describeCachedKeys(sampleOf(mounts))),
    (error: unknown) =>
      `the leader may have the only copy of a transit key, and did not list its mounts (${(error as Error).message})`,
  );
  if (why !== undefined)
    throw new Refused(`${why}. A restart would destroy such a key`, "F118", storeKeysAndWaive(config, now));
}

/** Warns if the new image cannot renew the tokens that Kubernetes auth has issued. */
async function tokenWarning(ctx: StepContext, plan: RestartPlan, running: string): Promise<string[]> {
  if (!plan.changesImage || !endsKubernetesRenewals(running, tagOf(plan.image) ?? CURRENT_RELEASE)) return [];
  const mounts = (await readUpgradeRecord(ctx)).storeUse?.kubernetesAuth;
  return mounts?.count === 0 ? [] : ["", `WARNING: ${renewalWarning(mounts && describeMounts(mounts))}`];
}

async function requireToken(ctx: StepContext, { leader, replicas }: RestartPlan): Promise<void> {
  const remedy = [
    `Create a token as ${docsPath("security.md#the-token")} describes, and save it in a file.`,
    ...askToSet("tokenFile", "the path of that file"),
  ];
  const token = await ctx.token().catch((error: unknown) => {
    throw error instanceof NoKey ? new Refused(error.message, "F27", remedy) : error;
  });
  for (const need of replicas === 1 ? [READ_PEERS] : [READ_PEERS, STEP_DOWN])
    if (!(await hasPermission(ctx.bao(leader), token, need)))
      throw new Refused(`the token is revoked, has expired, or may not use ${need.path}`, "F27", remedy);
}

function describePlan({ input }: StepContext, plan: RestartPlan, method: UnsealMethod): string[] {
  const { pods, down, leader, image, changesImage, snapshot, savedFile } = plan;
  const rounds = pods.length + (snapshot === undefined ? 0 : 2);
  return [
    "",
    changesImage
      ? `These pods get the image ${clean(image)}, one at a time:`
      : "These pods have outdated settings, and are replaced one at a time:",
    ...[...new Set([...down, ...pods])].map((pod) => {
      const role = down.includes(pod) ? "down" : pod.name === leader ? "leader" : "standby";
      return `  ${pod.name}  ${role.padEnd(7)}  has ${clean(pod.image)}`;
    }),
    ...(snapshot === undefined
      ? []
      : [
          `First a snapshot is saved as ${snapshot.file}, and restored on an isolated test server${changesImage ? " with the new image" : ", which tests the unseal key"}.`,
        ]),
    ...(savedFile === undefined
      ? []
      : [`An earlier run has saved ${clean(savedFile)}, and has tested the new image on it.`]),
    {
      secret: `Each new pod is unsealed with ${keyPlace(input)}.`,
      people: `The key holders are needed for ${amount(rounds, "unseal round")}.`,
      itself: "Each new pod unseals itself.",
    }[method],
    plan.replicas < 3
      ? "No other node can take over, so OpenBao is NOT AVAILABLE until the new pod is unsealed."
      : "A working pod is replaced only while all others are healthy. Clients wait for an election when the leader steps down.",
  ];
}

/** If a pod has the new image already, the old one would be a downgrade. */
function keepOldImage({ pods, replicas, image }: RestartPlan): string[] {
  const old = pods.filter((pod) => pod.image !== image);
  if (old[0] === undefined || old.length < replicas) return [];
  return [
    `Any pod that restarts gets the new image. If you cannot remove the cause now, set ${clean(old[0].image)} in your Helm values again, and apply them.`,
  ];
}

async function replacePods(
  ctx: LeaseContext,
  command: CommandContext,
  plan: RestartPlan,
  io: RestartIo,
): Promise<void> {
  const bringUp = async (): Promise<void> => {
    await unsealServers(ctx, command);
    if (plan.replicas > 1) await advanceRaftLog(ctx);
  };
  const pendingPods = async (): Promise<string[]> => {
    refuseUnsafeChange(await command.readFacts(), command.config, plan.image);
    return outdatedPods(ctx);
  };
  if (plan.snapshot !== undefined)
    await io.saveSnapshot(ctx, plan.snapshot).catch((error: unknown) => {
      throw error instanceof Refused ? withRemedy(error, [...remedyOf(error), ...keepOldImage(plan)]) : error;
    });
  // A pod that was down may have become a voter that the quorum needs, so the plan is made again.
  const outdated = await pendingPods();
  const now = planRestart(await command.readFacts(), command.config, ctx.place.stack, outdated);
  for (const { name, uid } of now?.down ?? []) {
    ctx.log(`replacing ${name}, which is down`);
    await replaceIdlePod(ctx, name, uid);
  }
  await bringUp();
  await rollingRestart(ctx, pendingPods, bringUp);
  await untilSettled(ctx, [...(await podUids(ctx)).keys()]);
}
