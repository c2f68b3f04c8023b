// Step roll makes sure that openbao-0 really runs with the Raft config, and restarts it if it does not.
// Before: the StatefulSet's pod template and the ConfigMap select Raft.
// After: openbao-0 runs the new revision on Raft. It is initialised, unless the migration method starts with an
// empty store. Kubernetes would not do this by itself: updateStrategy OnDelete does not replace an old pod,
// and a changed ConfigMap does not restart it (I4, I40).
import { hasCopyContainer, revisionOf, withoutCopyContainer } from "../../cluster/copyContainer.ts";
import { repeatMigrateJob } from "./repeatMigrateJob.ts";
import { Refused, type Step, type StepContext, type Facts, type Observation } from "../../run/step.ts";
import { waitForSealStatus, waitForPod } from "../../server/serverWaits.ts";
import { readServerState, type ServerState } from "../../server/serverState.ts";
import { kubectl } from "../../config/commands.ts";
import { endBackOff, replacePod, scale } from "../../server/podControl.ts";
import { readState, resultOf } from "../../run/state/readState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    roll: {
      file: "roll";
      facts: OnNode & { old: boolean; replicas: number; revision: string; storageType: string };
    };
  }
}

const READS = ["trial", "nextPodWaived", "nextStartWaived"] as const;

export const roll: Step<"roll", typeof READS> = {
  id: "roll",
  reads: READS,
  needsPause: true,

  async observe(ctx): Promise<Observation<"roll">> {
    const current = await readServerState(ctx);
    // Once the pod has been replaced, a later change of the pod template, for example to fix a failed follower, must
    // not restart the only server. The journal says "found" if the process of step stop has replaced the pod.
    const hasRolled = hasCopyContainer(current.pod0) || (await readState(ctx)).step("roll").hasPassed;
    if (current.isMigrated && (hasRolled || !isPodOutdated(current)))
      return { state: "done", observed: { revision: revisionOf(current.pod0) } };
    // Followers exist only after this step is done. Stopping them in order to start openbao-0 would lose the
    // quorum.
    const replicas = current.statefulSet.spec?.replicas ?? 0;
    if (replicas > 1) return { state: "done", observed: { replicas } };
    if (await isStoppedByLaterStep(ctx, current)) return { state: "done", observed: { replicas: 0 } };
    const empty = current.status0 !== undefined && !current.status0.initialized;
    if (empty && !(await mayBeEmpty(ctx))) return emptyStoreRefusal(ctx.input.release);
    return { state: "todo", observed: { old: isPodOutdated(current) } };
  },

  async act(ctx) {
    const current = await readServerState(ctx);
    if (await isLeftStopped(ctx, current)) return start(ctx);
    const uid = current.pod0?.metadata?.uid;
    if (uid === undefined) return;
    if (!isPodOutdated(current)) return endBackOff(ctx, `${ctx.input.release}-0`);
    // The old pod runs on the old storage, or does not answer. It may have accepted writes since the data was
    // copied to Raft, so the copy is repeated before the start on Raft.
    if (ctx.input.method.copiesEntries && current.status0?.storageType !== "raft") return start(ctx);
    await replacePod(ctx, `${ctx.input.release}-0`, uid);
  },

  async verify(ctx): Promise<Facts<"roll">> {
    const pod = `${ctx.input.release}-0`;
    await waitForPod(ctx, pod);
    const status = await waitForSealStatus(ctx, pod);
    if (status.storageType !== "raft") {
      throw new Refused(
        `${pod} runs on storage "${status.storageType}" after its restart, expected "raft"`,
        "I4",
      );
    }
    if (!status.initialized && !(await mayBeEmpty(ctx))) {
      const refusal = emptyStoreRefusal(ctx.input.release);
      throw new Refused(refusal.why, refusal.hazard, refusal.remedy);
    }
    const current = await readServerState(ctx);
    return { storageType: "raft", revision: revisionOf(current.pod0), node: current.pod0?.spec?.nodeName };
  },
};

/**
 * Returns true if the StatefulSet was scaled to 0 after the server had been started on Raft (step flip), by a
 * run that died in this step or by a user who inspected the volume. No other step would start the server
 * again.
 */
async function isLeftStopped(ctx: StepContext, { statefulSet }: ServerState): Promise<boolean> {
  if ((statefulSet.spec?.replicas ?? 0) > 0 || (await resultOf(ctx, "roll")) !== undefined) return false;
  return (await resultOf(ctx, ctx.input.method.readyBy)) !== undefined;
}

/**
 * Returns true if a later step, which works on the empty store, has stopped the server. That step also starts
 * it again.
 */
async function isStoppedByLaterStep(ctx: StepContext, { statefulSet }: ServerState): Promise<boolean> {
  if ((statefulSet.spec?.replicas ?? 0) > 0 || !ctx.input.method.startsEmpty) return false;
  return (await resultOf(ctx, "roll")) !== undefined;
}

/**
 * Starts the server on Raft. In a migration from the old storage, the Job that copies the data runs first, and
 * checks that the Raft store is complete and up to date.
 */
async function start(ctx: StepContext<"trial">): Promise<void> {
  if (ctx.input.method.copiesEntries) await repeatMigrateJob(ctx);
  await scale(ctx.kube, ctx.input.namespace, ctx.input.release, 1);
}

/**
 * Returns true if an empty Raft store is expected. That is the case if a snapshot (migration method restore)
 * or the user's Jobs (reseed) will fill it, once the old store has been moved out of the way.
 */
async function mayBeEmpty(ctx: StepContext): Promise<boolean> {
  const { startsEmpty, readyBy } = ctx.input.method;
  return startsEmpty && (await resultOf(ctx, readyBy)) !== undefined;
}

/**
 * Returns true if openbao-0 has an older revision than the StatefulSet, or has the current revision but
 * started with the old ConfigMap.
 */
function isPodOutdated(current: ServerState): boolean {
  if (current.pod0 === undefined) return false;
  const { status } = withoutCopyContainer(current.statefulSet);
  if (revisionOf(current.pod0) !== status?.updateRevision) return true;
  return current.isOnOldStore;
}

/**
 * Builds the refusal for an unexpectedly empty Raft store. The step never initialises that store, because the
 * new keys would not unseal the real data.
 */
function emptyStoreRefusal(release: string) {
  return {
    state: "refuse" as const,
    hazard: "I2",
    why: `${release}-0 runs on an empty Raft store. Do not initialise it, because your data may be on the same volume`,
    remedy: [
      "Stop the server, and then check what the volume contains:",
      kubectl(["scale", "statefulset", release, "--replicas=0"]),
    ],
  };
}
