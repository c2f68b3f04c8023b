// Builds and runs the Job of step carry, which copies the old store to Raft, and turns its exit codes into refusals.
import { largestFile, maxEntryBytes } from "../../run/entrySize.ts";
import {
  INACCESSIBLE_FOLDER,
  MISSING_TOOL,
  ranOutOfMemory,
  throwUnlessSucceeded,
  type JobRefusals,
  type JobResult,
  MIGRATION_LOCK,
  NO_STORE,
} from "../../jobs/jobResult.ts";
import { commandLine, docsPath, own, rollback, type Place } from "../../config/commands.ts";
import { DAMAGED_FILES_TEXT, logDamage, NOT_REPAIRED, NOT_REPAIRED_CAUSE } from "../../jobs/fileDamage.ts";
import { runJob, type NodeJob } from "../../jobs/nodeJob.ts";
import { tryWhileStopped } from "../backup/trial.ts";
import { Refused, type StepContext } from "../../run/step.ts";
import { nodeAtStop } from "../../server/serverPods.ts";
import { migrateConfigs } from "../../jobs/migrateConfigs.ts";
import { carryJob, fitsMemory } from "../../jobs/stepJobs.ts";
import { AGAIN_ON_DISK } from "../../server/outOfMemory.ts";
import { readServerState } from "../../server/serverState.ts";
import { removeCopyContainer } from "../../server/copyInPod.ts";
import { resultOf, readState } from "../../run/state/readState.ts";
import { PEBBLEDB_REFUSALS } from "../../jobs/pebbleDbRefusals.ts";
import { partsOf } from "../../config/remedy.ts";

/**
 * The Job's exit code if the mount tables differ from the tables that were repaired earlier, in the trial
 * migration of a copy of the data.
 */
export const OTHER_TABLES = 27;
/**
 * The Job's exit code if a server has already run on the Raft store, and the old store is unchanged since
 * the copy.
 */
export const LIVE_COPY = 26;

const OR_ROLL_BACK = ["Or roll back, so that the old server runs again:", rollback("keep-writes")];

const CARRY_REFUSALS: JobRefusals = {
  20: [
    "the data volume contains a Raft store that this program did not create. Check what that store contains before you do anything else",
    "F19",
  ],
  21: [
    DAMAGED_FILES_TEXT,
    "F20",
    [
      "First roll back, so that the old server runs again. The next migration then shows how to list those files:",
      rollback("keep-writes"),
    ],
  ],
  22: NO_STORE,
  23: MIGRATION_LOCK,
  24: [
    "the Raft store does not fit on the volume. The incomplete copy was removed, and the old store is unchanged",
    "F33",
    ["Enlarge the volume, or remove files that are not OpenBao's.", ...OR_ROLL_BACK],
  ],
  25: [
    "clients have written to both stores, the old store and Raft, so each may have data that the other lacks. Compare both before you do anything else",
    "F68",
  ],
  [LIVE_COPY]: [
    "a server has already used the new Raft store, so the data is not copied a second time",
    "F68",
    "Scale the StatefulSet to 1, so that OpenBao is available again.",
  ],
  [OTHER_TABLES]: [
    "somebody has changed OpenBao's mounts since the trial migration that has just run",
    "F22",
    ["Make sure that nothing writes to the volume.", ...OR_ROLL_BACK],
  ],
  28: [...INACCESSIBLE_FOLDER, OR_ROLL_BACK],
  29: MISSING_TOOL,
  32: [
    "the copy on Raft differs from the old store, so it was not used. The old store is unchanged",
    "F18",
    [
      "Make sure that nothing else writes to the volume and that its disk is healthy. The next run copies the data once more.",
      ...OR_ROLL_BACK,
    ],
  ],
  36: [
    "somebody wrote to the old store while it was copied to Raft, so the copy was removed",
    "F22",
    ["Stop whatever writes to the volume. The next run copies the data once more.", ...OR_ROLL_BACK],
  ],
  [NOT_REPAIRED]: [
    NOT_REPAIRED_CAUSE,
    "F18",
    "Make sure that the volume has free space and that its disk is healthy. Do not remove any file from it: the next run repeats the repair from .openbao-raft-migration/incoming.",
  ],
  ...Object.fromEntries(
    Object.entries(PEBBLEDB_REFUSALS).map(([code, [text, hazard, remedy]]) => [
      code,
      [text, hazard, [...partsOf(remedy), ...OR_ROLL_BACK]],
    ]),
  ),
  38: [
    "somebody has removed vault.db from the volume. A new copy would lack whatever clients have written on Raft",
    "F68",
    "Put vault.db and the folder raft back at the root of the volume.",
  ],
};

/** Returns the files with which copyAtStart.sh explains a failure, to a reader who may know nothing of the migration. */
export function failureTexts({ stack, namespace }: Place): Record<string, string> {
  const place = { stack, namespace, installed: true };
  const causes = Object.entries(CARRY_REFUSALS).map(([code, [text]]) => `${code} ${text}\n`);
  const advice = `Kubernetes repeats the copy until it succeeds. Do not initialise OpenBao, and do not delete its volume.
To go back to the old server, run this in the folder of the migration:
    ${commandLine(rollback("keep-writes"), place)}
Without that folder, install the package openbao-raft-migration in an empty one, and first run:
    ${commandLine(own("init", "--namespace", namespace), place)}
To go back without the program, follow "By hand" in its ${docsPath("rollback.md", false)}.
`;
  return { causes: causes.join(""), advice };
}

/**
 * Runs the Job that copies the old store to Raft. The Job keeps an existing Raft store that is complete
 * and up to date, and rebuilds it if the old store has changed. The returned facts include the
 * StatefulSet's generation from before the Job, so that a later step can detect whether the server was
 * started since.
 */
export async function runMigrateJob(ctx: StepContext<"trial">): Promise<JobResult> {
  await removeCopyContainer(ctx);
  const [{ statefulSet }, job] = await Promise.all([readServerState(ctx), migrateJob(ctx)]);
  const { generation } = statefulSet.metadata ?? {};
  let result = await runJob(ctx, job);
  if (job.memory === true && ranOutOfMemory(result)) {
    ctx.log(AGAIN_ON_DISK);
    result = await runJob(ctx, await migrateJob(ctx, { onDisk: true }));
  }
  if (result.exitCode === OTHER_TABLES) {
    ctx.log(
      "a mount was changed since the trial migration, so the trial is repeated while the server is stopped",
    );
    await ctx.journal.append({ step: "trial-cutover", beat: "done", observed: await tryWhileStopped(ctx) });
    result = await runJob(ctx, await migrateJob(ctx));
  }
  if (result.exitCode === 0) logDamage(ctx, result.facts);
  return generation === undefined ? result : { ...result, facts: { ...result.facts, generation } };
}

/** Builds the Job that copies the old store to Raft, from the results of the earlier steps. */
export async function migrateJob(ctx: StepContext, { onDisk = false } = {}): Promise<NodeJob> {
  const [migration, node] = await Promise.all([readState(ctx), nodeAtStop(ctx)]);
  const [copied, tried] = await Promise.all([resultOf(ctx, "file-copy"), resultOf(ctx, "trial-cutover")]);
  return carryJob(ctx.input, {
    files: migrateConfigs(ctx.input.release, maxEntryBytes(largestFile(migration))),
    // If the trial migration had to repair the mount tables, the Job copies the repaired tables instead of
    // the tables in the old store.
    env: Number(tried?.observed.repaired ?? 0) > 0 ? { TABLES: "repaired" } : {},
    memory: !onDisk && fitsMemory(copied?.observed) && tried?.observed.onDisk !== true,
    node,
    source: migration.oldStore.source,
  });
}

/**
 * Checks the result of the Job that copies the old store to Raft.
 * @throws Refused if the Job refused or verified no entry, and Error if it failed
 */
export function assertCopied(result: JobResult): void {
  if (result.facts["why"] === "too large") {
    throw new Refused(
      "a storage entry that was written just before the stop is too large for Raft (max_entry_size). The old store is unchanged",
      "I13",
      [
        "Roll back, and then begin again with stage backup, which sets the right size:",
        rollback("keep-writes"),
      ],
    );
  }
  throwUnlessSucceeded(result, CARRY_REFUSALS);
  if (Number(result.facts["entries"]) > 0) return;
  throw new Refused(
    "no storage entry was found on Raft, so the copy could not be verified. Check what the data volume contains",
    "I18",
  );
}
