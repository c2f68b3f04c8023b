// Step stop makes the last checks and stops the old server. The outage begins here.
// Before: step pause has paused the deployment tool and the CronJobs, a backup exists, and the unseal key was
// tested on this store.
// After: the old server's pod is gone, and the journal records the node that had the volume. In a migration from
// file storage, the Helm values for Raft are applied, and a placeholder in place of vault.db (the guard) makes
// every start on Raft fail until the data is copied. The next pod copies the data in an init container, and then
// starts on Raft by itself. If the pod cannot have that container, and with the other migration methods, the
// StatefulSet is scaled to 0 instead.
import { copyStateOf } from "../../cluster/copyContainer.ts";
import { renewLogin } from "../../run/renewLogin.ts";
import { adviseOnTimeout } from "../../run/until.ts";
import { addCopyContainer, isRestartingWithCopy, removeCopyContainer } from "../../server/copyInPod.ts";
import { assertProven } from "../../server/unseal/unseal.ts";
import { hasProvenKey } from "../../server/unseal/provenKey.ts";
import { proveSoleSuccessor } from "../../server/successor/prove.ts";
import { otherWriters } from "../../server/otherWriters.ts";
import { isLeftResumed, refuseObstacle } from "../../release/applyRelease.ts";
import { isPaused, pauseBroken } from "../../release/pause/pauseRecord.ts";
import { outageSteps, preStopSteps } from "../../run/plan.ts";
import { repeatStep } from "../runStep.ts";
import { lostNodeRemedy, serverPods, waitUntilGone, waitUntilStopped } from "../../server/serverPods.ts";
import { applyRaftValues, isGoingDown } from "./applyRaftValues.ts";
import { withdrawAfter } from "./withdrawRaftValues.ts";
import { failureTexts, migrateJob } from "./runMigrateJob.ts";
import { refuseUnsuitableConfig } from "./suitableConfig.ts";
import { refuseUntriedConfig } from "./triedConfig.ts";
import { refuseUnready } from "./readyToStop.ts";
import {
  type AnyContext,
  type Step,
  type StepContext,
  type Facts,
  type Observation,
  FORGET_STEPS,
} from "../../run/step.ts";
import { recordedDone } from "../../server/snapshotFile.ts";
import { isBlockedByGuard } from "../../server/volumeGuard.ts";
import { rendersRaft } from "../../server/renderedConfig.ts";
import { holdVolumes } from "../../server/volumeHolder.ts";
import { readServerState, type ServerState } from "../../server/serverState.ts";
import { refuseOverriddenValues, refuseUnplannedChanges } from "../editGuard.ts";
import { recordOldIssuers } from "../issuer/recordIssuers.ts";
import { throwIfStopped } from "../../access/underLease.ts";
import { loadStep } from "../loadStep.ts";
import { announceOutage, outlastLostConnection, type OutageDriver } from "../../run/outageNotice.ts";
import { keyPlace } from "../../openbao/keys/keySource.ts";
import { refuseUnwatchedOutage } from "../../run/unwatched.ts";
import { stepTitle } from "../../run/stepTitles.ts";
import { replacePod, stopAllServers, stopPods } from "../../server/podControl.ts";
import type { NextPodFields, RaftConfigFields } from "../../run/stepInput.ts";
import { mayReplacePods } from "../../cluster/updateStrategy.ts";
import { refuseUnknownStrategy } from "./knownStrategy.ts";
import { resultOf } from "../../run/state/readState.ts";
import { protectLeaderMemory } from "../../server/leaderMemory.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    stop: {
      file: "stop";
      facts: OnNode & {
        replicas: number;
        /** True if any restart of the server from now on copies the data, whether or not a run watches. */
        copiesInPod: boolean;
      };
    };
  }
}

const READS = [
  "snapshot",
  "nextPodWaived",
  "nextStartWaived",
  "discardEdits",
  "valuesFile",
  "performanceMultiplier",
  "standbyReads",
  "keepCache",
] as const;

type CopyContext = StepContext<NextPodFields | RaftConfigFields | "discardEdits" | "valuesFile">;

export const stop: Step<"stop", typeof READS, Facts<"stop"> | void> = {
  id: "stop",
  reads: READS,
  needsPause: true,

  async observe(ctx): Promise<Observation<"stop">> {
    const current = await readServerState(ctx);
    const { copiesEntries, neededToStop } = ctx.input.method;
    // The Helm values do not show whether the server was stopped: they are applied before the stop, or have
    // always selected Raft. So the journal decides, by whether the data was copied (step carry) or the old
    // store was moved away (step set-aside).
    const isPastStop = copiesEntries
      ? current.valuesSelectRaft && (await resultOf(ctx, "carry")) !== undefined
      : (await resultOf(ctx, "set-aside")) !== undefined;
    if (current.isMigrated || isPastStop)
      return { state: "done", observed: { note: "the data is on Raft already" } };
    if (isRestartingWithCopy(current)) return { state: "done", observed: { copiesInPod: true } };
    if (current.statefulSet.spec?.replicas === 0 && current.pod0 === undefined) {
      return { state: "done", observed: { replicas: 0 } };
    }
    // A run that died while the Helm values were being applied has left the release resumed. That is
    // accepted, because this step suspends it again.
    if (!isPaused(current.release) && !isLeftResumed(current.release)) {
      return {
        state: "refuse",
        hazard: "F53",
        ...((await pauseBroken(ctx)) ?? {
          why: "step pause is not in effect, so the server could be started again while its data is migrated",
          remedy: FORGET_STEPS,
        }),
      };
    }
    const found = await Promise.all(neededToStop.map((step) => recordedDone(ctx, step)));
    if (found.includes(undefined)) {
      return {
        state: "refuse",
        hazard: "F72",
        why: `the journal has no record of step ${neededToStop.filter((_, at) => found[at] === undefined).join(", ")}, so stage backup has to run first`,
        remedy: FORGET_STEPS,
      };
    }
    // The server is still running, so this is the last moment at which a wrong key does no harm. On the other
    // migration methods `refuseUnready` checks the key, except if the migration creates new keys (reseed) and
    // so does not need the old key.
    if (copiesEntries && (await hasProvenKey(ctx)) !== true) {
      return {
        state: "refuse",
        hazard: "F72",
        why: `the key in ${keyPlace(ctx.input)} was not tested on this store, so it may not unseal the server after the restart. Stage backup tests the key, and has to run first`,
        remedy: FORGET_STEPS,
      };
    }
    return (await otherWriters(ctx)) ?? { state: "todo", observed: { node: current.pod0?.spec?.nodeName } };
  },

  async act(ctx): Promise<Facts<"stop"> | void> {
    // An earlier run may have added the init container that copies the data. That container relies on results
    // of steps that this run is about to repeat, so it is removed first.
    await removeCopyContainer(ctx);
    const current = await readServerState(ctx);
    const { statefulSet, pod0 } = current;
    // If an earlier run scaled the StatefulSet to 0 and then died, the server can no longer answer the last
    // checks. Only its pods remain to be stopped.
    if (statefulSet.spec?.replicas === 0) {
      announceOutage(ctx);
      return stopPods(ctx, await serverPods(ctx));
    }
    const { needsKeyHolders } = await runLastChecks(ctx, current);
    // With RollingUpdate or Recreate, applying the Helm values replaces the pod, and so begins the outage.
    if (mayReplacePods(statefulSet)) {
      await holdVolumes(ctx, "run");
      outlastLostConnection();
    }
    if (needsKeyHolders)
      ctx.log(
        "the server stops now. The key holders are asked for their key shares as soon as the data is on Raft",
      );
    if (ctx.input.method.copiesEntries) {
      await applyAndCheckRaftValues(ctx, current);
      if (await tryAddCopyContainer(ctx)) return restartServer(ctx, pod0?.metadata?.uid);
    }
    await stopAllServers(ctx, "cutover", () => beginOutage(ctx, "run"));
  },

  async verify(ctx, restarted): Promise<Facts<"stop">> {
    if (restarted) return restarted;
    await waitUntilGone(ctx, [`${ctx.input.release}-0`]);
    await waitUntilStopped(ctx);
    return { replicas: 0 };
  },

  recover: withdrawAfter,

  repeats: (method) => preStopSteps(method).map(({ script }) => loadStep(script)),
  next: (method) => outageSteps(method).map(({ script }) => loadStep(script)),
};

/**
 * Checks that the server can be stopped, and that it can be started and unsealed afterwards.
 * @returns whether the key holders will have to unseal the migrated data
 * @throws Refused if a check fails
 */
async function runLastChecks(
  ctx: StepContext<(typeof READS)[number]>,
  current: ServerState,
): Promise<{ needsKeyHolders: boolean }> {
  const isUp = !(await wasRestartedTooEarly(ctx, current));
  if (isUp) {
    await refuseUnknownStrategy(ctx);
    await repeatPreStopSteps(ctx);
  } else
    ctx.log(
      "the server was restarted with the Helm values for Raft. OpenBao is NOT available until its data is migrated",
    );
  await renewLogin(ctx, () => staysAvailable(ctx));
  // The key is checked again, because the repeated steps take minutes on a large store, and the Secret may
  // have changed in the meantime.
  const unsealMethod = ctx.input.method.copiesEntries
    ? await assertProven(ctx, "Repeat stage backup, which tests the new key.")
    : undefined;
  await refuseObstacle(ctx);
  await refuseUnready(ctx, current.pod0?.spec?.nodeName);
  // The next pod must be proven able to start before the Helm values are applied, because with some update
  // strategies applying them already replaces the pod.
  if (isUp) {
    await proveSoleSuccessor(ctx, "cutover");
    // That proof can take minutes. In all other cases, the login is renewed again after the Helm values are applied.
    if (!ctx.input.method.copiesEntries || mayReplacePods(current.statefulSet))
      await renewLogin(ctx, () => staysAvailable(ctx));
    // Otherwise this is done directly before the pod is deleted.
    if (ctx.input.method.copiesEntries && mayReplacePods(current.statefulSet))
      await protectLeaderMemory(ctx, [`${ctx.input.release}-0`]);
  }
  await refuseUnwatchedOutage(() => staysAvailable(ctx));
  return { needsKeyHolders: unsealMethod === "people" };
}

/** Returns true if the server is down because it was restarted with the config for Raft before its data was copied. */
async function wasRestartedTooEarly(ctx: StepContext, current: ServerState): Promise<boolean> {
  // If a run died while it was reverting the Helm values, the rendered config can still select Raft although
  // the values no longer do.
  const selectsRaft = current.valuesSelectRaft || (current.status0 === undefined && (await rendersRaft(ctx)));
  return isBlockedByGuard(ctx, { ...current, valuesSelectRaft: selectsRaft });
}

/**
 * Applies the Helm values for Raft. If the old server is still available afterwards, it also checks the objects
 * that the chart has rendered, because a refusal then causes no outage.
 */
async function applyAndCheckRaftValues(ctx: CopyContext, current: ServerState): Promise<void> {
  await applyRaftValues(ctx, current);
  if (!(await staysAvailable(ctx))) return;
  await refuseOverriddenValues(ctx);
  await refuseUnplannedChanges(ctx);
  await proveSoleSuccessor(ctx, "cutover");
  await refuseUntriedConfig(ctx);
  await refuseUnsuitableConfig(ctx);
  // Applying the values can take minutes, which the login may not have had to spare.
  await renewLogin(ctx, () => staysAvailable(ctx));
  // The issuers are read once more, as late as possible. A failure to read them does not stop the cutover,
  // because step restore-issuer notices any change that is missed here.
  await recordOldIssuers(ctx).catch(throwIfStopped);
}

/**
 * Adds the init container that copies the data when the server's pod next starts.
 * @returns false if the pod cannot have that container, so that a Job has to copy the data
 */
async function tryAddCopyContainer(ctx: CopyContext): Promise<boolean> {
  const job = await migrateJob(ctx);
  await refuseUnwatchedOutage(() => staysAvailable(ctx));
  const obstacle = await addCopyContainer(ctx, {
    ...job,
    files: { ...job.files, ...failureTexts(ctx.place) },
  });
  if (obstacle !== undefined)
    ctx.log(`this machine must stay connected until OpenBao is available again, because ${obstacle}`);
  return obstacle === undefined;
}

async function staysAvailable(ctx: StepContext): Promise<boolean> {
  const now = await readServerState(ctx);
  return now.status0?.sealed === false && !isGoingDown(ctx, now);
}

/** Deletes the old server's pod, which is the one request that begins the outage, and waits until it is gone. */
async function restartServer(
  ctx: StepContext<NextPodFields>,
  oldUid: string | undefined,
): Promise<Facts<"stop">> {
  const name = `${ctx.input.release}-0`;
  const { pod0 } = await readServerState(ctx);
  const begin = (): Promise<void> => beginOutage(ctx, "cluster");
  const holdAndBegin = (): Promise<void> => holdVolumes(ctx, "cluster").then(begin);
  // Something else may have replaced the pod a moment ago.
  const isOld = pod0 !== undefined && (pod0.metadata?.uid === oldUid || copyStateOf(pod0) === undefined);
  if (isOld)
    await replacePod(ctx, name, pod0.metadata?.uid ?? "", holdAndBegin).catch(
      adviseOnTimeout(lostNodeRemedy([name])),
    );
  else await begin();
  return { copiesInPod: true };
}

async function beginOutage(ctx: StepContext, driver: OutageDriver): Promise<void> {
  await ctx.lease.assertHeld();
  announceOutage(ctx, driver);
}

/**
 * Repeats the listing of OpenBao's content (the inventory) and the checks that precede the server's stop, if
 * an earlier run did them. That run may have ended days ago, and Pulumi considers its steps done. Only
 * repeating them shows what was deleted, written or rekeyed since (F23, F24, F33, I13, I48).
 */
async function repeatPreStopSteps(ctx: StepContext): Promise<void> {
  // Each step uses the result of the step before it, so every step after the first outdated one is repeated
  // too.
  let isStale = false;
  for (const record of preStopSteps(ctx.input.method)) {
    const done = await resultOf(ctx, record.id);
    if (done === undefined) continue;
    isStale ||= done.holder !== ctx.lease.holder;
    if (!isStale) continue;
    ctx.log(`the step "${stepTitle(record.id)}" was done by an earlier run, and is repeated`);
    // The input of this process also has the fields of the steps that `repeats` returns.
    await repeatStep(ctx as AnyContext, loadStep(record.script), record.id);
  }
}
