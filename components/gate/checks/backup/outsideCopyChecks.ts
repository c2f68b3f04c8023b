import { reaches } from "../../../config/configSchema.ts";
import { lastVerifiedSnapshot } from "../../../run/provedSnapshot.ts";
import { BACKUP_FILE_CHECK } from "../../derived/defaultBackup.ts";
import { hasLeftOldStore, migrationIn } from "../../derived/progress.ts";
import { fail, judgeObserved, notApplicable, pass, type Check } from "../check.ts";
import { setConfig } from "../../../config/commands.ts";
import { askToSet } from "../../../config/remedy.ts";
import { isDone } from "../../../run/state/migrationState.ts";

/** Checks that a backup exists outside the cluster's volumes, both before and after the migration. */
export const outsideCopyChecks: readonly Check[] = [
  {
    id: BACKUP_FILE_CHECK,
    // This check applies to every stage, not only to stage backup, because the user can still fix the problem
    // between that stage and the cutover.
    stage: "every",
    hazard: { ids: ["F89"], loss: "if that one disk fails, both the store and its only backup are lost" },
    severity: "warn",
    waivable: true,
    examines:
      "the config key backup.file, and the journal. That key has a default, which only a waiver of this check turns off",
    judge: (state, { backup }) => {
      const expected = "a file in openbao-migration:backup.file";
      if (!state.method.copiesEntries)
        return notApplicable("this migration method makes no copy on the volume");
      if (hasLeftOldStore(state)) return notApplicable("the cutover has already begun");
      const file = backup?.file ?? migrationIn(state).step("backup-file").result?.observed.file;
      if (file !== undefined) return pass(file, expected);
      return fail("the copy that stage backup makes is stored only on the server's own volume", expected);
    },
    remedy: [
      "Let stage backup save a copy on this machine:",
      setConfig({ "backup.file": "openbao-backup.tar.gz" }),
    ],
  },
  {
    id: "backup-names-free",
    stage: "backup",
    hazard: {
      ids: ["F87"],
      loss: "the run stops when it comes to that backup, because it overwrites no file",
    },
    severity: "block",
    waivable: true,
    skippedInOutage: true,
    examines: "whether the files that the config key backup names exist on this machine, and the journal",
    judge: ({ foreignBackups }, { backup }) => {
      const expected = "names that no other file has";
      if (backup === undefined) return notApplicable("the config names no backup file");
      return judgeObserved(foreignBackups, expected, (keys) =>
        keys.length === 0
          ? pass("the names are free", expected)
          : fail(
              `these files exist, and are not backups of this server: ${keys.map((key) => backup[key]).join(", ")}`,
              expected,
              keys.flatMap((key) => askToSet(`backup.${key}`, "a new name that begins with openbao-backup")),
            ),
      );
    },
    remedy: "Give each stack its own file names in the config key backup.",
  },
  {
    id: "snapshot-proved",
    // This check applies to every stage, not only to stage land, because it must also run before the old file
    // storage is deleted, which happens after that stage.
    stage: "every",
    hazard: {
      ids: ["F89", "I24"],
      loss: "no tested backup contains what clients have written since the cutover",
    },
    severity: "warn",
    waivable: true,
    examines: "the config key backup.snapshotFile and the journal, before stage land and before the cleanup",
    judge: (state, { stage, cleanup, backup }) => {
      const expected = "a Raft snapshot that was restored successfully in a test";
      const migration = migrationIn(state);
      const lands = reaches(stage, "land") && !isDone(migration.recorded.completed, "land");
      const cleans = cleanup !== undefined && !migration.step("cleanup-file-data").isDone;
      if (!lands && !cleans) return notApplicable("this run includes neither stage land nor the cleanup");
      const proved = lastVerifiedSnapshot(migration);
      if (proved !== undefined) return pass(`${proved.observed.file}, tested at ${proved.time}`, expected);
      if (backup?.snapshotFile !== undefined)
        return pass("stage verify will save a snapshot first", expected);
      return fail(
        `no snapshot has been tested${cleans ? ", and cleanup deletes the last copy in the cluster" : ""}`,
        expected,
      );
    },
    remedy: [
      "Let stage verify save a snapshot on this machine and test it:",
      setConfig({ "backup.snapshotFile": "openbao-backup.snap" }),
    ],
  },
];
