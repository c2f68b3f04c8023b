// Step file-copy makes a backup copy of the old store on the data volume.
// Before: the old store is on the volume of openbao-0. The server may be running.
// After: a verified copy is on the same volume. The journal has the digest of the copy's manifest, and its
// counts and sizes. It also has the top-level names of the user's own files on the server's volumes.
import type { V1StatefulSet } from "@kubernetes/client-node";
import { posix } from "node:path";
import { ownVolumes } from "../../openbao/config/volumePaths.ts";
import { readAuditLogs } from "../../openbao/neededFiles.ts";
import { otherFileLines, type OtherFiles } from "../../run/otherFiles.ts";
import { COLUMNS } from "../../text/prose.ts";
import { sharedVolumes } from "../auditVolumes.ts";
import { readServerState } from "../../server/serverState.ts";
import { MISSING_TOOL, throwUnlessSucceeded, MIGRATION_LOCK, NO_STORE } from "../../jobs/jobResult.ts";
import {
  DAMAGED_FILES_TEXT,
  damagedFilesRemedy,
  LINE_BREAK_IN_NAME,
  UNREADABLE_FILES,
} from "../../jobs/fileDamage.ts";
import { runJob } from "../../jobs/nodeJob.ts";
import {
  verifiedByAct,
  Refused,
  type Facts,
  type Step,
  type StepContext,
  type Observation,
} from "../../run/step.ts";
import { fileCopyJob } from "../../jobs/stepJobs.ts";
import { labelAheadOfValues } from "../../server/activeLabel.ts";
import { resultOf, oldStoreOf } from "../../run/state/readState.ts";
import { readLiveSource, isSameSource } from "../../server/liveSource.ts";
import { FILE_STORAGE, isFileStorage } from "../../sources/fileStorage/fileStorage.ts";
import type { SourceStore } from "../../sources/sourceKind.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "file-copy": {
      file: "fileCopy";
      facts: OnNode &
        Manifest & {
          /** The storage type, and the folder relative to the root of the volume. Absent for a file storage. */
          source: { type: string; folder: string };
          bytes: number;
          largest: number;
          zeroByte: number;
          malformed: number;
          temp: number;
          otherFiles: OtherFiles;
        };
    };
  }
}

/** The `stage` command indents the messages of a step by six columns, and would wrap longer lines again. */
const MESSAGE_COLUMNS = COLUMNS - 6;

export const fileCopy: Step<"file-copy", [], Facts<"file-copy">> = {
  id: "file-copy",
  reads: [],

  async observe(ctx): Promise<Observation<"file-copy">> {
    const current = await readServerState(ctx);
    const [done, copied, live] = await Promise.all([
      resultOf(ctx, "file-copy"),
      oldStoreOf(ctx),
      current.isOnOldStore ? readLiveSource(ctx, current) : undefined,
    ]);
    // The user may have converted or moved the store since the last copy.
    const isCurrent =
      isSameSource(copied, live ?? copied) &&
      (done?.observed.source?.type ?? FILE_STORAGE.type) === copied.kind.type;
    if (done !== undefined && isCurrent) return { state: "done", observed: done.observed };
    if (current.isMigrated) return { state: "done", observed: { note: "the data is on Raft already" } };
    if (live === undefined) {
      return {
        state: "refuse",
        hazard: "H2",
        why: `${ctx.input.release}-0 reports storage type "${current.status0?.storageType ?? "no answer"}", expected "file" or "pebbledb", and a server config that selects it`,
      };
    }
    return { state: "todo", observed: { node: current.pod0?.spec?.nodeName, ...sourceFact(live) } };
  },

  async act(ctx): Promise<Facts<"file-copy">> {
    await labelAheadOfValues(ctx);
    const current = await readServerState(ctx);
    const node = current.pod0?.spec?.nodeName;
    const mountsAudit = sharedVolumes(current.statefulSet).includes("audit");
    const logs = await currentAuditLogs(ctx, current.statefulSet);
    const source = await oldStoreOf(ctx);
    const result = await runJob(ctx, fileCopyJob(ctx.input, node, { mountsAudit, logs, source }));
    throwUnlessSucceeded(result, {
      20: [
        "the data volume contains a Raft store that this program did not create. It would stop the migration during the outage. Check what the store contains, and then move vault.db and the folder raft elsewhere",
        "F19",
      ],
      21: MIGRATION_LOCK,
      22: NO_STORE,
      23: ["the list of copied files lacks core/_keyring, so the copy is not complete", "F83"],
      24: [
        "the volume has too little room for the backup copy, the trial migration and the Raft store, or cannot be written to. The server keeps running",
        "F33",
        "Enlarge the volume, or remove files that are not OpenBao's. If it has enough room, check that it is not read-only, and that its folders belong to the server's user.",
      ],
      25: UNREADABLE_FILES,
      26: LINE_BREAK_IN_NAME,
      29: MISSING_TOOL,
    });
    const facts: Facts<"file-copy"> = result.facts;
    if (!(Number(facts.entries) > 0)) {
      throw new Refused(
        "the backup copy is empty, although it should have storage entries. Check what the data volume contains",
        "F83",
      );
    }
    const { zeroByte = 0, malformed = 0, temp = 0 } = facts;
    const damaged = zeroByte + malformed + temp;
    if (damaged > 0) {
      throw new Refused(
        `the server keeps running, but ${DAMAGED_FILES_TEXT} (found: ${zeroByte} empty, ${malformed} malformed, ${temp} .temp)`,
        "F20",
        damagedFilesRemedy(ctx.input.release),
      );
    }
    const lines = otherFileLines(facts.otherFiles, MESSAGE_COLUMNS);
    if (lines.length > 0) ctx.log(lines.join("\n"));
    return { ...facts, ...sourceFact(source) };
  },

  verify: verifiedByAct,
};

function sourceFact({ kind, folder }: SourceStore): Facts<"file-copy"> {
  return isFileStorage(kind.type) ? {} : { source: { type: kind.type, folder } };
}

/** Returns the files that the server's audit devices write on its own volumes, each as VOLUME/PATH. */
async function currentAuditLogs(ctx: StepContext, statefulSet: V1StatefulSet): Promise<string[]> {
  // The backup does not depend on this answer. Without it, the logs are listed with the other files.
  const logs = await ctx
    .token()
    .then((token) => readAuditLogs(ctx.bao(`${ctx.input.release}-0`), token))
    .catch(() => undefined);
  const paths = (logs ?? []).map(({ path }) => path);
  return ownVolumes(statefulSet).flatMap(({ name, at: folder }) =>
    paths.map((path) => `${name}/${posix.relative(folder, path)}`).filter((log) => !/\/\.\.\/|\n/.test(log)),
  );
}
