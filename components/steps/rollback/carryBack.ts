// Runs the Job of step rollback-swap for the rollback mode keep-writes. The Job copies the entries of the
// Raft store into a new store.
import { KubeError } from "../../cluster/kubeClient.ts";
import {
  INACCESSIBLE_FOLDER,
  MISSING_TOOL,
  ranOutOfMemory,
  throwUnlessSucceeded,
  type JobRefusals,
  type JobResult,
  NO_STORE,
} from "../../jobs/jobResult.ts";
import { rollback } from "../../config/commands.ts";
import { partsOf, type RemedyPart } from "../../config/remedy.ts";
import { NOT_REPAIRED, NOT_REPAIRED_CAUSE } from "../../jobs/fileDamage.ts";
import { runJob, type NodeJob } from "../../jobs/nodeJob.ts";
import { carryBackJob, fitsMemory } from "../../jobs/stepJobs.ts";
import { Refused, type Facts, type StepContext } from "../../run/step.ts";
import { AGAIN_ON_DISK } from "../../server/outOfMemory.ts";
import { rendersRaft } from "../../server/renderedConfig.ts";
import { waitForSealStatus, waitUntilActive, waitForPod } from "../../server/serverWaits.ts";
import { ensureUnsealed } from "../../server/unseal/unseal.ts";
import { tryStoppedStore } from "./rollbackTrial.ts";
import { supplyToken, tokenProblem } from "../../openbao/keys/tokenProblem.ts";
import { scale } from "../../server/podControl.ts";
import { readState } from "../../run/state/readState.ts";
import {
  OLD_STORE_DAMAGED,
  OLD_STORE_DAMAGED_CAUSE,
  LOG_CUT_SHORT,
  PEBBLEDB_REFUSALS,
} from "../../jobs/pebbleDbRefusals.ts";
import type { ComparisonFields } from "../../run/stepInput.ts";

/**
 * The Job's exit code if Raft's mount tables differ from those that step rollback-trial converted for file
 * storage.
 */
const OTHER_TABLES = 26;

const REFUSALS: JobRefusals = {
  20: ["somebody has started a server on the volume", "F22"],
  21: [
    "an entry that was written to Raft just before the stop has a name that cannot be a file name. The next run names the entry",
    "F78",
  ],
  22: NO_STORE,
  23: ["the storage migration could not copy Raft's entries back", "F84"],
  24: ["the new store does not fit on the volume. Enlarge it, or remove files that are not OpenBao's", "F33"],
  25: INACCESSIBLE_FOLDER,
  [OTHER_TABLES]: [
    "OpenBao's mount tables on the volume keep changing, although no server should be running",
    "F22",
  ],
  27: [
    "clients have written to both stores, the old store and Raft, so each has data that the other lacks",
    "F68",
  ],
  29: MISSING_TOOL,
  [LOG_CUT_SHORT]: PEBBLEDB_REFUSALS[LOG_CUT_SHORT]!,
  [OLD_STORE_DAMAGED]: [OLD_STORE_DAMAGED_CAUSE, "F18"],
  [NOT_REPAIRED]: [
    NOT_REPAIRED_CAUSE,
    "F18",
    "Once a server has been unsealed on the Raft store, this rollback builds a new store from it, and does not need the old one.",
  ],
};

/** A refusal after which the Raft files and the old store are both unchanged. */
export class NothingMoved extends Refused {}

/**
 * Copies the entries of the Raft store into a new store, and moves the Raft files to another folder.
 * @param setAsideJob the Job that only moves the Raft files, from which the copying Job is derived
 * @throws NothingMoved if the Job refused before it changed either store
 */
export async function carryBack(
  ctx: StepContext<ComparisonFields | "trial">,
  setAsideJob: NodeJob,
): Promise<Facts<"rollback-swap">> {
  const migration = await readState(ctx);
  const size = (migration.step("rollback-trial").result ?? migration.step("file-copy").result)?.observed;
  let memory = fitsMemory(size);
  const run = async (): Promise<JobResult> => {
    const result = await runJob(ctx, carryBackJob(setAsideJob, memory));
    if (!memory || !ranOutOfMemory(result)) return result;
    ctx.log(AGAIN_ON_DISK);
    memory = false;
    return run();
  };
  let result = await run();
  if (result.exitCode === OTHER_TABLES) {
    ctx.log(
      "the rollback has not been tried on a copy with the current mounts, so a trial runs now, while the server is stopped",
    );
    await tryWithToken(ctx, setAsideJob.node);
    result = await run();
  }
  try {
    throwUnlessSucceeded(result, REFUSALS);
  } catch (error) {
    // Only the exit codes in REFUSALS guarantee that the Job moved no file of either store. A Job that was
    // killed may have moved some.
    if (result.exitCode in REFUSALS) asNothingMoved(error);
    throw error;
  }
  if (result.facts["kept"] === undefined)
    ctx.log("no server was ever unsealed on the Raft store, so the old store has every write");
  return result.facts;
}

/**
 * Tries the rollback on a copy of the stopped store. Only a token can convert the mount tables, so without one
 * the outage has to end on Raft.
 */
async function tryWithToken(
  ctx: StepContext<ComparisonFields | "trial">,
  node: string | undefined,
): Promise<void> {
  try {
    await ctx.token();
    await tryStoppedStore(ctx, node);
  } catch (error) {
    const problem = tokenProblem(error);
    if (problem === undefined) asNothingMoved(error);
    const why = `the writes on Raft can only be copied back with a token: ${problem}`;
    throw new NothingMoved(why, "F27", supplyToken(ctx.input));
  }
}

function asNothingMoved(error: unknown): never {
  // Hazard F53 means that somebody has resumed the paused deployment tool. That tool may have started a
  // server, so the stores may have changed.
  if (!(error instanceof Refused) || error.hazard === "F53") throw error;
  throw new NothingMoved(error.why, error.hazard, error.remedy);
}

/**
 * Restarts openbao-0 on Raft after the rollback has refused, if the Helm values still select Raft.
 * @returns the given refusal, extended by the state of the server
 */
export async function restartOnRaft(ctx: StepContext, { why, hazard, remedy }: Refused): Promise<Refused> {
  const { namespace, release } = ctx.input;
  const pod = `${release}-0`;
  const refusal = (state: string, ...more: readonly RemedyPart[]): Refused =>
    new Refused(`${why}. Nothing was moved. ${state}`, hazard, [...partsOf(remedy), ...more]);
  if (!(await rendersRaft(ctx)))
    return refusal(
      "The server is stopped, and was not restarted on Raft, because your deployment tool has already applied the Helm values for the old storage",
    );
  await scale(ctx.kube, namespace, release, 1);
  try {
    await waitForPod(ctx, pod);
    const status = await waitForSealStatus(ctx, pod);
    if (status.sealed) await ensureUnsealed(ctx, pod, status, { key: () => ctx.keys() });
    await waitUntilActive(ctx, pod);
  } catch (error) {
    if (!(error instanceof Refused || error instanceof KubeError)) throw error;
    return refusal(
      `Pod ${pod} could not be restarted on Raft, so OpenBao is NOT available (${error.message})`,
    );
  }
  return refusal(
    `Pod ${pod} serves from Raft again, as the only node`,
    "To stay on Raft with one node instead:",
    rollback("one-node"),
  ).withFacts({ restartedOnRaft: true });
}
