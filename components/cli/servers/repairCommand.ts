import { statefulSetsPath } from "../../cluster/paths.ts";
import { docsPath, own } from "../../config/commands.ts";
import { diagnose } from "../../gate/diagnosis/diagnosis.ts";
import { nextStartOf } from "../../gate/diagnosis/nextStart.ts";
import { keepsOtherVersion, knownVoters, needsRaftValues } from "../../gate/diagnosis/oldValues.ts";
import { mayReplace } from "../../gate/diagnosis/replacePod.ts";
import { pod0, migrationIn, isBackOnOldStore } from "../../gate/derived/progress.ts";
import { valueOr } from "../../gate/read/observed.ts";
import type { StatusFacts } from "../../gate/read/readStatusFacts.ts";
import { deliveryOf } from "../../release/deliveryOf.ts";
import { allPaused, pauseAll } from "../../release/pause/pausing.ts";
import { Refused, type StepContext } from "../../run/step.ts";
import { until } from "../../run/until.ts";
import { wantsRaft } from "../../release/release.ts";
import { readRelease } from "../../release/releaseReader.ts";
import { convergeRelease } from "../../steps/convergeRelease.ts";
import { hasValuesAheadOfData, withdrawRaftValues } from "../../steps/cutover/withdrawRaftValues.ts";
import { EXIT } from "../../steps/runStep.ts";
import { runOnCluster, type CommandContext } from "../commandContext.ts";
import { stackConfig, stackName } from "../stackFile.ts";
import { parseArguments, type Command } from "../terminal.ts";
import { refusalFor, whyUnread } from "./unsealPlan.ts";
import { failWithOutlook, UNSEAL_KEYS, unsealServers, withServers } from "./unsealServers.ts";
import { replacePod } from "../../server/podControl.ts";
import type { NextPodFields } from "../../run/stepInput.ts";

const USAGE = `npm run repair -- STACK
  (with the installed package: npx openbao-raft-migration repair STACK)
  Undoes a sync or upgrade that has applied the old Helm values between the
  cutover and stage land. It pauses the release again, applies the values of the
  migration, and unseals the servers. If a cutover has ended before it stopped
  the old server, it takes the values for Raft back, so that the server survives
  a restart. If it was interrupted, run it again.
Exit code: 0 done, 10 refused, 11 timed out, 1 failed`;

const OPTIONS = {} as const;

export const repairCommand: Command = {
  usage: USAGE,
  options: OPTIONS,
  async run(args) {
    const stack = stackName(parseArguments(args, OPTIONS, USAGE).positionals, USAGE);
    const config = stackConfig(process.cwd(), stack, [...UNSEAL_KEYS, "delivery", "replicas", "carry"]);
    const words = { title: "Repair of", failure: "The repair has stopped" };
    return runOnCluster(
      { stack, config: { ...config, tokenFile: undefined }, step: "repair-command", ...words },
      repair,
    );
  },
};

/** @returns the exit code */
export async function repair(command: CommandContext): Promise<number> {
  await withServers(command, await command.readFacts(), async (ctx) => {
    // Another run may have changed the state while this one waited for the Lease.
    const facts = await command.readFacts();
    requireRepairable(facts, command);
    await restore(ctx, command, facts).catch((error: unknown) => failWithOutlook(command, error, "repair"));
  });
  command.log("The status shows how to continue:", [own("status")]);
  return EXIT.done;
}

/** @throws Refused if the values of the migration are not known to be the right ones */
function requireRepairable(facts: StatusFacts, { config }: CommandContext): void {
  const unread = whyUnread(facts);
  if (unread !== undefined) throw new Error(unread);
  const { name } = migrationIn(facts).phase;
  if (name === "preparing" || name === "landed")
    throw new Refused("this program applies Helm values only from the cutover until stage land", "F72", [
      "The status shows what to do instead:",
      own("status"),
    ]);
  if (isBackOnOldStore(facts))
    throw new Refused(
      "the server has opened its old store again, so Raft may lack the newest writes",
      "I1",
      `Finish the rollback by hand, as ${docsPath("rollback.md#by-hand")} describes.`,
    );
  const diagnosis = diagnose(facts, config);
  if (diagnosis.state === "old-values" && keepsOtherVersion(facts, config))
    throw refusalFor([diagnosis], "F53");
}

async function restore(
  ctx: StepContext<NextPodFields>,
  command: CommandContext,
  facts: StatusFacts,
): Promise<void> {
  // A commit cannot undo an edit while the Argo CD Application is paused, not even before the switch to Raft.
  const isEdited =
    migrationIn(facts).phase.name === "paused" &&
    valueOr(facts.application, undefined)?.isPaused === true &&
    nextStartOf(facts).opensStore === false;
  const hasOtherValues = isEdited || diagnose(facts, command.config).state === "old-values";
  const withdraws = !needsRaftValues(facts) && (await hasValuesAheadOfData(ctx));
  if (hasOtherValues) ctx.log("Restoring the Helm values of the migration.");
  if ((hasOtherValues || withdraws) && !(await allPaused(ctx))) await pauseAll(ctx);
  const isOverwritten = await deliveryOf(ctx.input).reclaim(ctx, hasOtherValues);
  if (withdraws) return ctx.log("The data is still in the old storage.", await withdrawRaftValues(ctx));
  const isRaft =
    ctx.input.method.keepsStore ||
    needsRaftValues(facts) ||
    wantsRaft(await readRelease(ctx.kube, ctx.input));
  if (isOverwritten) await convergeRelease(ctx, { storage: isRaft ? "raft" : "source" }, true);
  // Until the data is on Raft, and in a rollback, the steps decide which servers run.
  if (!needsRaftValues(facts)) return;
  await startServers(ctx, command);
  await unsealServers(ctx, command);
  ctx.log("Every server is unsealed, and OpenBao is available.");
}

/** Starts the voters that the Helm values do not count yet, and replaces a pod that has started with the old values. */
async function startServers(ctx: StepContext<NextPodFields>, command: CommandContext): Promise<void> {
  const { namespace, release, method, podTimeoutSeconds } = ctx.input;
  const facts = await until<StatusFacts>("the StatefulSet for Raft", podTimeoutSeconds, async () => {
    const seen = await command.readFacts();
    const isApplied = valueOr(seen.statefulSet, undefined)?.setsNodeId === true || !method.copiesEntries;
    return isApplied ? { value: seen } : { seen: "its pod template has no Raft node ID" };
  });
  const voters = knownVoters(facts, command.config);
  const set = valueOr(facts.statefulSet, undefined);
  if ((set?.replicas ?? voters) < voters)
    await ctx.kube.mergePatch(`${statefulSetsPath(namespace)}/${release}`, { spec: { replicas: voters } });
  const pod = pod0(facts);
  if (pod === undefined || pod.setsNodeId || set?.setsNodeId !== true || !mayReplace(facts, pod)) return;
  ctx.log(`replacing ${pod.name}, which has started with the old values`);
  await replacePod(ctx, pod.name, pod.uid);
}
