// The Job of step rollback-swap where the writes are kept: it carries Raft's entries back into a new file storage.
import { lastDone } from "../../cluster/journal";
import { KubeError } from "../../cluster/kubeClient";
import {
  CLOSED_FOLDER,
  MISSING_TOOL,
  ranOutOfMemory,
  refuseOnCode,
  type JobResult,
} from "../../jobs/jobResult";
import { runJob, type NodeJob } from "../../jobs/nodeJob";
import { carryBackJob, fitsMemory } from "../../jobs/stepJobs";
import { Refused, type Facts, type StepContext } from "../../run/step";
import { AGAIN_ON_DISK } from "../../server/outOfMemory";
import { rendersRaft } from "../../server/renderedConfig";
import { answeredStatus, scale, untilActive, waitForPod } from "../../server/serverState";
import { ensureUnsealed } from "../../server/unseal/unseal";
import { tryStoppedStore } from "./rollbackTrial";

/** Exit code of the Job where the mount tables are not those of the trial. */
const OTHER_TABLES = 26;

const REFUSALS: Readonly<Record<number, [text: string, hazard: string]>> = {
  20: ["somebody has started a server on the volume", "F22"],
  21: [
    "Raft has an entry that file storage cannot hold, which was written just before the stop. The next run names it",
    "F67",
  ],
  22: ["no core/_keyring was found at the root of the volume", "I18"],
  23: ["`bao operator migrate` could not read Raft's entries into files", "F17"],
  24: [
    "the new file storage does not fit on the volume. Enlarge it, or remove files that are not OpenBao's",
    "F33",
  ],
  25: CLOSED_FOLDER,
  [OTHER_TABLES]: ["somebody changes the mounts on the volume while no server should run", "F22"],
  27: [
    "clients have written to both stores, the file storage and Raft, so each has data that the other lacks",
    "F68",
  ],
  29: MISSING_TOOL,
};

/** A refusal while Raft's files and the old file storage are as they were. */
export class NothingMoved extends Refused {}

/** @param aside the Job that sets Raft's files aside @throws NothingMoved */
export async function carryBack(ctx: StepContext, aside: NodeJob): Promise<Facts<"rollback-swap">> {
  const entries = await ctx.journal.entries();
  const counted = (lastDone(entries, "rollback-trial") ?? lastDone(entries, "file-copy"))?.observed;
  let memory = fitsMemory(counted);
  const run = async (): Promise<JobResult> => {
    const result = await runJob(ctx, carryBackJob(aside, memory));
    if (!memory || !ranOutOfMemory(result)) return result;
    ctx.log(AGAIN_ON_DISK);
    memory = false;
    return run();
  };
  let result = await run();
  if (result.exitCode === OTHER_TABLES) {
    ctx.log("no trial has seen these mount tables, so it runs now, while the server is stopped");
    await tryStoppedStore(ctx, aside.node).catch(asNothingMoved);
    result = await run();
  }
  try {
    refuseOnCode(result, REFUSALS);
  } catch (error) {
    // A Job that was killed may have moved some.
    if (result.exitCode in REFUSALS) asNothingMoved(error);
    throw error;
  }
  if (result.facts["kept"] === undefined)
    ctx.log("no server has ever opened the store on Raft, so the old file storage has every write");
  return result.facts;
}

function asNothingMoved(error: unknown): never {
  // Whoever has ended the pause may have started anything.
  if (!(error instanceof Refused) || error.hazard === "F53") throw error;
  throw new NothingMoved(error.why, error.hazard);
}

/** Starts the only voter again, where the values allow it. @returns how things stand then, in words */
export async function serveFromRaftAgain(ctx: StepContext): Promise<string> {
  const { namespace, release } = ctx.input;
  const pod = `${release}-0`;
  const again = "Fix that, then run again";
  if (!(await rendersRaft(ctx)))
    return `Nothing was moved, and the server is stopped: your tool has applied the values for file storage. ${again}`;
  await ctx.fence.assertHeld();
  await scale(ctx.kube, namespace, release, 1);
  try {
    await waitForPod(ctx, pod);
    const status = await answeredStatus(ctx, pod);
    if (status.sealed) await ensureUnsealed(ctx, pod, status, { key: () => ctx.keys() });
    await untilActive(ctx, pod);
  } catch (error) {
    if (!(error instanceof Refused || error instanceof KubeError)) throw error;
    return `Nothing was moved, but ${pod} does not serve from Raft again (${error.message}). ${again}`;
  }
  return `Nothing was moved, and ${pod} serves from Raft again, as the only node. ${again}. Or stay there: npm run rollback -- STACK --one-node`;
}
