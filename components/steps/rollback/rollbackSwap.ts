// Step rollback-swap makes the old store the active store on the volume of openbao-0 again.
// Before: no server pod exists, except possibly the pod of one follower whose node is lost.
// After: only the old store is at the root of the volume, verified to equal what step carry copied. The
// Raft files are set aside on the same volume, and none is deleted. In the mode keep-writes, the old store
// is a new one with the entries from Raft, and the old one is set aside too.
import { kubectl, rollback, setConfig } from "../../config/commands.ts";
import { logDamage, NOT_REPAIRED, NOT_REPAIRED_CAUSE } from "../../jobs/fileDamage.ts";
import {
  INACCESSIBLE_FOLDER,
  MISSING_TOOL,
  throwUnlessSucceeded,
  type JobRefusals,
} from "../../jobs/jobResult.ts";
import { removeJob, runJob, type NodeJob } from "../../jobs/nodeJob.ts";
import { verifiedByAct, type Facts, type Step, type StepContext, type Observation } from "../../run/step.ts";
import { lostNodeRemedy, remainingServerPods } from "../../server/serverPods.ts";
import { asideName, VOLUME_FULL } from "../../run/setAside.ts";
import { readServerState } from "../../server/serverState.ts";
import { carryBack, NothingMoved, restartOnRaft } from "./carryBack.ts";
import { runsOnOldStore } from "./runsOnOldStore.ts";
import { ordinalOf, FOLLOWER_STEPS } from "../../cluster/stepIds.ts";
import type { MigrationState } from "../../run/state/migrationState.ts";
import { readState } from "../../run/state/readState.ts";
import { FENCE } from "../../jobs/stepJobs.ts";
import { OLD_STORE_DAMAGED, OLD_STORE_DAMAGED_CAUSE } from "../../jobs/pebbleDbRefusals.ts";
import type { ComparisonFields } from "../../run/stepInput.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "rollback-swap": {
      file: "rollbackSwap";
      facts: RaftAside &
        Repair & {
          /**
           * The number of empty entries in the old store that could not be restored from a verified copy.
           */
          emptyEntries: number;
          keepsWrites: boolean;
          /**
           * The number of entries that were copied back from Raft. Absent if the old store is used
           * again.
           */
          kept: number;
          /** True if a new store with the old one's entries has replaced it, because its mount tables needed a repair. */
          rebuilt: boolean;
        };
    };
  }
}

const READS = ["volatile", "accepted", "strict", "namesFile", "trial", "rollbackMode"] as const;

export const rollbackSwap: Step<"rollback-swap", typeof READS, Facts<"rollback-swap">> = {
  id: "rollback-swap",
  reads: READS,
  needsPause: true,

  async observe(ctx): Promise<Observation<"rollback-swap">> {
    const [current, pods] = await Promise.all([readServerState(ctx), remainingServerPods(ctx)]);
    if (await runsOnOldStore(ctx, current))
      return { state: "done", observed: { note: "it runs on the old storage" } };
    if (pods.length > 0 || (current.statefulSet.spec?.replicas ?? 0) > 0) {
      return {
        state: "refuse",
        hazard: "F22",
        why: `a server pod is running or may start, and would write to the files while they are moved`,
        remedy: [
          "Stop the server, and wait until no pod is left:",
          kubectl(["scale", "statefulset", ctx.input.release, "--replicas=0"]),
          ...(pods.length === 0 ? [] : lostNodeRemedy(pods.map(({ metadata }) => metadata?.name ?? ""))),
        ],
      };
    }
    return { state: "todo", observed: ctx.input.rollbackMode === "keep-writes" ? { keepsWrites: true } : {} };
  },

  async act(ctx): Promise<Facts<"rollback-swap">> {
    const migration = await readState(ctx);
    const node = migration
      .step(["stop", "rollback-stop"])
      .starts.findLast((entry) => typeof entry.observed.node === "string")?.observed.node;
    // A killed run may have left the Job that copies the data to Raft running on the same volume.
    await removeJob(ctx.kube, ctx.input.namespace, "openbao-raft-carry");
    const job = {
      name: "openbao-raft-rollback",
      script: "rollbackAside.sh",
      // The work folder is on disk, because repairing damaged entries reads the whole Raft store into it.
      memory: false,
      files: {
        aside: asideName(migration),
        role: "first",
        source: migration.oldStore.setAsideFrom ?? "unknown",
        lock: FENCE,
      },
      timeoutSeconds: ctx.input.copyTimeoutSeconds,
      ...(typeof node === "string" && { node }),
    };
    const facts = await (ctx.input.rollbackMode === "keep-writes"
      ? swapKeepingWrites(ctx, job)
      : swapDiscardingWrites(ctx, job, migration));
    logDamage(ctx, facts);
    return facts;
  },

  verify: verifiedByAct,
};

/**
 * Records in the journal that the Job refused before it moved any file. With this entry, the preflight checks
 * still allow the user to cancel the rollback and continue the migration on Raft (F68).
 */
function recordNothingMoved({ journal, input }: StepContext): Promise<void> {
  const observed: Facts<"rollback-swap"> = { moved: 0 };
  return journal.append({ step: input.step, beat: "refused", observed });
}

async function swapDiscardingWrites(
  ctx: StepContext,
  job: NodeJob,
  migration: MigrationState,
): Promise<Facts<"rollback-swap">> {
  const result = await runJob(ctx, job);
  const refusals = refusalsOf(ctx, migration);
  if (result.exitCode in refusals) await recordNothingMoved(ctx);
  throwUnlessSucceeded(result, refusals);
  return result.facts;
}

/**
 * Copies the data from Raft into a new store. If the Job refuses without changing anything, the server
 * is restarted on Raft, so that the outage does not last until somebody has found the cause.
 */
async function swapKeepingWrites(
  ctx: StepContext<ComparisonFields | "trial">,
  job: NodeJob,
): Promise<Facts<"rollback-swap">> {
  try {
    return await carryBack(ctx, job);
  } catch (error) {
    if (!(error instanceof NothingMoved)) throw error;
    await recordNothingMoved(ctx);
    throw await restartOnRaft(ctx, error);
  }
}

function refusalsOf({ input }: StepContext, { step, after }: MigrationState): JobRefusals {
  const { release } = input;
  // Find how many servers ran before the rollback. If step rollback-stop was interrupted, its first attempt
  // recorded all pods, and later attempts only the remaining ones.
  const stops = after(step("rollback-begin").starts.at(-1)).step("rollback-stop").all;
  const counts = stops.map(({ observed }) => observed.pods?.length ?? 1);
  // If somebody had scaled to 0 before, step rollback-stop recorded no pods. The follower steps in the
  // journal then show how many nodes had joined.
  const followers = step(FOLLOWER_STEPS).results.map((done) => 1 + ordinalOf(done.step));
  const count = Math.max(1, ...counts, ...followers);
  const start = kubectl(["scale", "statefulset", release, `--replicas=${count}`]);
  const stayOnRaft = [
    "To stay on Raft, start the servers, unseal them unless a hook does that, and cancel the rollback. The migration can then continue:",
    start,
    setConfig({ rollback: "false" }),
  ];
  const keepWrites = [
    "Start the servers on Raft again, and unseal them unless a hook does that:",
    start,
    "Then use the rollback that keeps every write. It builds a new store from Raft:",
    rollback("keep-writes"),
  ];
  const refusal = (text: string, hazard: string): JobRefusals[number] => [
    `${text}. Nothing was moved`,
    hazard,
    stayOnRaft,
  ];
  return {
    22: refusal("the volume has no old store to roll back to", "I18"),
    24: refusal(...VOLUME_FULL),
    25: refusal(...INACCESSIBLE_FOLDER),
    27: refusal(
      `clients have written to both stores, the old store and Raft, so each has data that the other lacks. What was written to the old store stays on the volume of ${release}-0`,
      "F68",
    ),
    28: refusal(
      "before this migration the server ran on a Raft store, which is now in .openbao-raft-migration/old-raft. The old store on the same volume is older than that store",
      "F80",
    ),
    29: refusal(...MISSING_TOOL),
    [NOT_REPAIRED]: [`${NOT_REPAIRED_CAUSE}. Nothing was moved`, "F18", keepWrites],
    [OLD_STORE_DAMAGED]: [`${OLD_STORE_DAMAGED_CAUSE}. Nothing was moved`, "F18", keepWrites],
  };
}
