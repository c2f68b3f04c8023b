// Before: stage land is done, all nodes are voters, and the config names the volume that contains the old
// store.
// After: that store, those of earlier attempts and their copies are removed from that volume, and the step has
// named what it leaves. Raft's files are unchanged.
import { textAt } from "../../cluster/fields.ts";
import type { JournalEntry } from "../../cluster/journal.ts";
import { MISSING_TOOL, throwUnlessSucceeded } from "../../jobs/jobResult.ts";
import { removeOwnJob, runJob } from "../../jobs/nodeJob.ts";
import { describeLeft, type CopyKind } from "../../run/state/remainingCopies.ts";
import { verifiedByAct, type Facts, type Observation, type Step } from "../../run/step.ts";
import { findDataClaim } from "../../server/serverPods.ts";
import { readServerState } from "../../server/serverState.ts";
import { whyClusterIsDegraded } from "./wholeCluster.ts";
import { readJournalOf } from "../../run/state/releaseJournal.ts";
import { isNewerThanOldStore } from "../../run/rollbackRefusals.ts";
import { resultOf, readState } from "../../run/state/readState.ts";
import { recordsOf } from "../../cluster/stepRecords.ts";
import { FENCE } from "../../jobs/stepJobs.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "cleanup-file-data": {
      file: "cleanupFileData";
      facts: {
        claim: string;
        removed: number;
        kept: number;
        /** The number of entries that were removed from the old stores of earlier attempts. */
        earlier: number;
        /** The copies that are still on the volume. Release 1.4 and earlier did not record them. */
        left: readonly CopyKind[];
        /** The folders with a file storage beside a PebbleDB store, relative to the root of the volume. */
        outdatedIn: readonly string[];
      };
    };
  }
}

const JOB = "openbao-raft-cleanup";

const READS = ["cleanup"] as const;

export const cleanupFileData: Step<"cleanup-file-data", typeof READS, Facts<"cleanup-file-data">> = {
  id: "cleanup-file-data",
  reads: READS,

  async observe(ctx): Promise<Observation<"cleanup-file-data">> {
    const claim = `data-${ctx.input.release}-0`;
    if (ctx.input.cleanup?.fileData !== claim) {
      return refuse(
        "F62",
        `the config key cleanup.fileData names ${ctx.input.cleanup?.fileData ?? "no volume"}, expected ${claim}`,
      );
    }
    const done = await resultOf(ctx, "cleanup-file-data");
    if (done !== undefined) return { state: "done", observed: done.observed };
    const [landed, compared] = await Promise.all([
      resultOf(ctx, "resume"),
      readState(ctx).then(({ step }) => step(["compare-verify", "compare-restarted"]).result),
    ]);
    if (landed === undefined)
      return refuse("F72", "the journal has no record that stage land has completed the migration");
    if (compared?.observed.lost !== 0 || compared.observed.regressed !== 0) {
      return refuse(
        "F72",
        "the journal has no record that stage verify found all content. Run stage verify first",
      );
    }
    const degraded = await whyClusterIsDegraded(ctx);
    if (degraded === undefined) return { state: "todo", observed: { claim } };
    const why = `${degraded.why}. The old store is kept until all nodes are healthy`;
    return { state: "refuse", hazard: "F43", ...degraded, why };
  },

  async act(ctx): Promise<Facts<"cleanup-file-data">> {
    const { pod0 } = await readServerState(ctx);
    const node = pod0?.spec?.nodeName;
    const result = await runJob(ctx, {
      name: JOB,
      script: "cleanup.sh",
      files: { lock: FENCE },
      timeoutSeconds: ctx.input.copyTimeoutSeconds,
      ...(node !== undefined && { node }),
    });
    // The claim's age alone does not decide this, because a new claim may be a clone of the old volume.
    if (result.exitCode === 29) {
      const claim = await findDataClaim(ctx, `${ctx.input.release}-0`);
      if (isNewerThanOldStore(textAt(claim, "metadata", "creationTimestamp"), await readState(ctx))) {
        ctx.log("the volume was replaced after the cutover, so there is no old store to remove");
        await removeOwnJob(ctx, JOB);
        return { removed: 0, kept: 0, left: [] };
      }
    }
    throwUnlessSucceeded(result, {
      24: [
        "files could not be removed: the volume is read-only, or its folders belong to a different user than the one that runs the server. Check its disk and the owner of its folders. Raft's files are unchanged",
        "F88",
      ],
      28: ["the volume has no Raft store beside the old store, so nothing was removed", "F88"],
      29: ["the volume has no list of the files that were migrated, so nothing was removed", "F88"],
      27: MISSING_TOOL,
    });
    await removeOwnJob(ctx, JOB);
    const facts: Facts<"cleanup-file-data"> = result.facts;
    if (facts.left !== undefined && facts.left.length > 0) ctx.log(describeLeft(facts.left));
    for (const file of backupFilesIn(await readJournalOf(ctx.kube, ctx.input)))
      ctx.log(
        `the backup "${file}" still has the old store, which your unseal key or seal opens. Delete it once you have a Raft snapshot`,
      );
    return facts;
  },

  verify: verifiedByAct,
};

/** Returns the backups of the old store that any attempt has downloaded. They may be on another machine. */
function backupFilesIn(history: readonly JournalEntry[]): Set<string> {
  return new Set(
    recordsOf(history)
      .step("backup-file")
      .results.flatMap(({ observed }) => observed.file ?? []),
  );
}

function refuse(hazard: string, why: string): Observation<"cleanup-file-data"> {
  return { state: "refuse", hazard, why };
}
