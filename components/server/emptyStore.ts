import type { V1StatefulSet } from "@kubernetes/client-node";
import { ClaimLost, type InitClaim, readClaim } from "../openbao/initClaim.ts";
import { InitHeld, type InitPlace } from "../openbao/initOnce.ts";
import { SinkTaken } from "../openbao/keys/keySecretWriter.ts";
import { sealStatusIfUp, type SealStatus } from "../openbao/openBaoStatus.ts";
import { throwUnlessSucceeded } from "../jobs/jobResult.ts";
import { removeJob, runJob } from "../jobs/nodeJob.ts";
import { Refused, type Facts, type Observation, type Step, type StepContext } from "../run/step.ts";
import { waitUntilGone } from "./serverPods.ts";
import { SERVER_RUNS, timeName, VOLUME_FULL } from "../run/setAside.ts";
import { finalSnapshotJob } from "../jobs/stepJobs.ts";
import { untilServer } from "./crashLog.ts";
import { waitForSealStatus, waitForPod } from "./serverWaits.ts";
import { readServerState } from "./serverState.ts";
import { kubectl, docsPath } from "../config/commands.ts";
import { remedyOf, type RemedyPart } from "../config/remedy.ts";
import { withoutLeaseCheck } from "../access/uncheckedWriter.ts";
import { addRightKey } from "../openbao/keys/keySource.ts";
import { scale, stopServer } from "./podControl.ts";
import type { InputField } from "../run/stepInput.ts";
import { resultOf, readState } from "../run/state/readState.ts";

const WIPE = "openbao-raft-wipe-fresh";
/**
 * How long to wait for an init whose outcome is unknown, in seconds. An init takes a few seconds, but longer
 * on a busy node.
 */
const INIT_DOUBT_SECONDS = 30;

/** The steps that initialise a store. */
type Initialising = "restore" | "init";

/**
 * The seal status of openbao-0 and the init claim (the record of which run initialises the store), as read
 * before a step initialises the store.
 */
export interface EmptyStore {
  readonly status: SealStatus;
  readonly claim: InitClaim | undefined;
}

/**
 * Checks openbao-0 for a step that needs a Raft store that is either empty, or was initialised by an earlier
 * run of that step.
 * @returns a refusal; or "todo" if the server is stopped, in which case the step calls `startIfStopped`; or
 * the seal status and the record of which run initialises the store
 */
export async function observeEmptyStore(ctx: StepContext): Promise<Observation<Initialising> | EmptyStore> {
  const pod = `${ctx.input.release}-0`;
  const { status0, statefulSet } = await readServerState(ctx);
  const replicas = statefulSet.spec?.replicas ?? 0;
  if (replicas > 1) {
    return refuse(
      "I35",
      `the StatefulSet has ${replicas} replicas, expected 1, because a second server could be initialised, too`,
    );
  }
  if ((await resultOf(ctx, "set-aside")) === undefined)
    return refuse("F72", "the journal has no record that the old store was set aside (step set-aside)");
  if (replicas === 0 && (await resultOf(ctx, ctx.input.step)) === undefined)
    return { state: "todo", observed: { replicas } };
  const status = status0 ?? (await sealStatusIfUp(ctx.bao(pod)));
  if (status === undefined) return refuse("F73", `${pod} gives no answer`);
  if (status.storageType !== "raft") return refuse("I4", `${pod} runs on storage "${status.storageType}"`);
  const claim = await readClaim(ctx.kube, ctx.input.namespace);
  if (status.initialized && (claim === undefined || claim.state === "not-made")) {
    const why = `${pod} was initialised by another program, such as a setup Job of your own`;
    const remedy = [
      "Check what its store contains. If you do not need any of that data, suspend that Job.",
      ...removeEmptyStoreRemedy(ctx),
    ];
    return { state: "refuse", hazard: "F57", why, remedy };
  }
  return { status, claim };
}

/** Returns the server and the settings for initialising the store. Only openbao-0 is ever initialised. */
export function initPlace(ctx: StepContext): Required<InitPlace> {
  const { namespace, release, podTimeoutSeconds } = ctx.input;
  const pod = `${release}-0`;
  const doubtSeconds = Math.min(INIT_DOUBT_SECONDS, podTimeoutSeconds);
  return {
    kube: ctx.kube,
    recorder: withoutLeaseCheck(ctx.kube),
    namespace,
    lease: ctx.lease,
    pod,
    bao: ctx.bao(pod),
    doubtSeconds,
  };
}

export function isObservation(
  seen: Observation<Initialising> | EmptyStore,
): seen is Observation<Initialising> {
  return "state" in seen;
}

/**
 * Returns the id of this migration (the id of its journal) as an environment variable, for Jobs that write or
 * read marker files on the volume. The id is needed because a marker file from an earlier migration does not
 * describe the current files (F68).
 */
export async function migrationEnv(ctx: StepContext): Promise<{ readonly MIGRATION: string }> {
  const id = (await ctx.journal.run())?.id ?? "";
  if (id === "")
    throw new Refused(
      "the journal has no id, so the program cannot determine which migration the files on the volume belong to",
      "F72",
    );
  return { MIGRATION: id };
}

/**
 * Returns the error message for a marker file on the volume of openbao-0 that belongs to another migration.
 */
export function foreignMarkerMessage(id: string): string {
  return `the file .openbao-raft-migration/fresh on the volume is not from this migration (${id}). Nothing was moved or removed. If an earlier migration left it and you rolled back, finish that rollback as ${docsPath("data-paths.md#rolling-back")} describes, which removes the file. If only the journal was lost and the old store is in old-raft, replace the first word of that file with this id`;
}

/** Returns the instructions for manually removing a newly initialised store whose keys are lost. */
export function removeEmptyStoreRemedy({ input: { release } }: StepContext): readonly RemedyPart[] {
  const files = ["vault.db", "raft", "node-id"].map((name) => `/openbao/data/${name}`);
  return [
    "Then remove that Raft store, and restart the pod:",
    kubectl(["exec", `${release}-0`, "--", "rm", "-rf", ...files]),
    kubectl(["delete", "pod", `${release}-0`]),
  ];
}

/**
 * Clears a newly initialised Raft store whose keys are lost from the root of the volume, and starts the
 * server again uninitialised. Only the files of a Raft store are touched, and the Job first verifies that the
 * old store has been moved to another folder.
 *
 * The store is deleted only if this program's init request was answered, because its keys then existed only
 * in the memory of that run. Otherwise it is unknown who initialised the store, so it is moved to a folder
 * next to the old store (F57).
 * @throws Refused if the record of the initialisation is in the state "kept", because clients have written to
 * the store since
 */
export async function resetNewStore(ctx: StepContext): Promise<void> {
  const pod = `${ctx.input.release}-0`;
  const claim = await readClaim(ctx.kube, ctx.input.namespace);
  if (claim?.state === "kept") {
    throw new Refused(
      `the key in the key Secret does not unseal ${pod}. This migration has already filled that store with data, and clients write to it, so nothing was removed. ${addRightKey(ctx.input)}`,
      "F26",
    );
  }
  const { pod0 } = await readServerState(ctx);
  const aside = claim?.state === "initialised" ? "" : timeName(new Date().toISOString());
  const how = aside === "" ? "removed" : `set aside in .openbao-raft-migration/unknown-stores/${aside}`;
  ctx.log(
    `the keys of the newly initialised store of ${pod} are lost, so that store will be ${how}, and a new store will be initialised`,
  );
  await stopServer(ctx);
  const emptying = uidAndGeneration((await readServerState(ctx)).statefulSet);
  const begun: Facts<Initialising> = { emptying, aside, node: pod0?.spec?.nodeName };
  await ctx.journal.append({ step: ctx.input.step, beat: "act", observed: begun });
  await wipe(ctx, begun);
  await start(ctx);
  await untilServer(ctx, pod, `${pod} to answer, not initialised`, ctx.input.podTimeoutSeconds, async () => {
    const status = await sealStatusIfUp(ctx.bao(pod));
    if (status?.initialized === false) return { value: true };
    return { seen: status === undefined ? "no answer" : "initialised" };
  });
}

/**
 * Starts openbao-0 if an interrupted run has left it stopped, because nothing else would start it. If that
 * run was in the middle of clearing the store, the store may be partly removed, so the removal is finished
 * first. In every case, the step's checks are repeated once the server responds.
 * @throws Refused if the checks of `step` refuse the state of the started server
 */
export async function startIfStopped<Reads extends InputField>(
  ctx: StepContext<Reads>,
  step: Pick<Step<string, Reads[]>, "observe">,
): Promise<void> {
  const { statefulSet } = await readServerState(ctx);
  if ((statefulSet.spec?.replicas ?? 0) > 0) return;
  const pod = `${ctx.input.release}-0`;
  ctx.log(`${pod} is stopped. Starting it again`);
  await waitUntilGone(ctx, [pod]);
  // A Job of a killed run may still use the volume on another node.
  await removeJob(ctx.kube, ctx.input.namespace, finalSnapshotJob(ctx.input, {}).name);
  const actEntries = (await readState(ctx)).step(["restore", "init"]).starts;
  const begun = actEntries.findLast(({ observed }) => observed.emptying !== undefined);
  if (begun?.observed.emptying === uidAndGeneration(statefulSet)) await wipe(ctx, begun.observed);
  else await removeJob(ctx.kube, ctx.input.namespace, WIPE);
  await start(ctx);
  await waitForSealStatus(ctx, pod);
  await recheckStep(ctx, step);
}

/**
 * Repeats a step's initial checks, because the cluster may have changed since the step began.
 * @throws Refused if `step` refuses the current state
 */
export async function recheckStep<Reads extends InputField>(
  ctx: StepContext<Reads>,
  step: Pick<Step<string, Reads[]>, "observe">,
): Promise<void> {
  const seen = await step.observe(ctx);
  if (seen.state === "refuse") throw new Refused(seen.why, seen.hazard);
}

/**
 * Returns the StatefulSet's uid and generation. Scaling increases the generation, so an unchanged value
 * proves that no server was started in between.
 */
function uidAndGeneration({ metadata }: V1StatefulSet): string {
  return `${metadata?.uid} ${metadata?.generation}`;
}

async function start(ctx: StepContext): Promise<void> {
  await scale(ctx.kube, ctx.input.namespace, ctx.input.release, 1);
  await waitForPod(ctx, `${ctx.input.release}-0`);
}

/**
 * Runs the Job that clears the new Raft store from the root of the volume.
 * @param aside the folder to move the store to, or "" to delete the store. It is recorded in the journal, so
 * that a resumed run uses the same folder
 */
async function wipe(ctx: StepContext, { node, aside }: Facts<Initialising>): Promise<void> {
  const env = { ...(await migrationEnv(ctx)), ASIDE: String(aside) };
  const result = await runJob(ctx, {
    name: WIPE,
    script: "wipeFresh.sh",
    env,
    timeoutSeconds: ctx.input.podTimeoutSeconds,
    ...(typeof node === "string" && { node }),
  });
  throwUnlessSucceeded(result, {
    20: ["the volume lacks the marker file that shows that the old store was set aside", "F19"],
    21: [foreignMarkerMessage(env.MIGRATION), "F93"],
    22: [
      "the old store in .openbao-raft-migration/old-raft is no longer complete, so the store at the root of the volume may be the only copy of the data. Nothing was removed",
      "F19",
    ],
    23: SERVER_RUNS,
    24: VOLUME_FULL,
  });
}

/**
 * Runs `work`, and converts the errors from initialising the store and from saving its keys into refusals.
 */
export async function withInitRefusals<T>(ctx: StepContext, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof InitHeld) {
      const remedy =
        error.hazard === "F15"
          ? "The next run sets that store aside, and initialises a new store."
          : [
              "Find out whether another program is initialising the server, and stop that program.",
              ...removeEmptyStoreRemedy(ctx),
            ];
      throw new Refused(`${error.message}. That store contains none of your data`, error.hazard, remedy);
    }
    if (error instanceof SinkTaken) throw new Refused(error.message, "F26", remedyOf(error));
    if (error instanceof ClaimLost) throw new Refused(error.message, "F9");
    throw error;
  }
}

function refuse(hazard: string, why: string): Observation<Initialising> {
  return { state: "refuse", hazard, why };
}
