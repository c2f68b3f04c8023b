// Renders the config file of a stack that adopts a migration.
import { isDeepStrictEqual } from "node:util";
import { docsPath } from "../../config/commands.ts";
import { configSchema, MIGRATION_STAGES, type MigrationConfig } from "../../config/configSchema.ts";
import { MIGRATION_METHODS } from "../../config/migrationMethod.ts";
import { rollbackSchema } from "../../config/rollbackMode.ts";
import { currentState, isOfStage } from "../../run/state/deriveState.ts";
import { isRolledBack } from "../../run/state/rollbackProgress.ts";
import { settingsSchema, type Settings } from "../../run/storedSettings.ts";
import { concessionsOf, type Concession } from "./consent.ts";
import type { Discovered } from "./discover.ts";
import type { FoundMigration } from "./findMigration.ts";
import {
  accessEntries,
  entry,
  serverEntries,
  outputFiles,
  type OutputFiles,
  valuesFileEntry,
  type Answers,
} from "./stackText.ts";
import { isDone } from "../../run/state/migrationState.ts";
import { endedRollbackMode } from "../../run/state/history.ts";

/** Returns the text of Pulumi.STACK.yaml. */
export function adoptedStackText(
  found: Discovered,
  migration: FoundMigration,
  answers: Answers,
  stack: string,
): string {
  const files = outputFiles(stack);
  const { git, snapshot } = migration.settings;
  const state = currentState(migration.history);
  // A later stage would make a plain `pulumi up` begin something that nobody has approved.
  const stage = MIGRATION_STAGES.findLast(
    (one) => state.where(isOfStage(one)).count > 0 || state.step(`passed-${one}`).hasPassed,
  );
  const backup = missingBackups(migration, files);
  const rollback = endingRollback(migration);
  const withheld = answers.trustsSettings === true ? [] : concessionsOf(migration.settings);
  const adopted = (...args: Parameters<typeof entry>): string[] => entryWithout(withheld, ...args);
  return [
    ...serverEntries(found, stage ?? "network"),
    ...accessEntries(found, answers),
    ...changedSettings(migration)
      .filter(([key]) => !RENDERED_APART.includes(key))
      .flatMap(([key, value]) => adopted("Adopted from the migration.", key, value)),
    ...(snapshot === undefined
      ? []
      : adopted("The Raft snapshot on this machine.", "snapshot", { file: files.snapshot, ...snapshot })),
    ...(Object.keys(backup).length === 0
      ? []
      : entry(`The backups that have not been saved yet (${docsPath("backups.md")}).`, "backup", backup)),
    ...(git === undefined
      ? valuesFileEntry(found, files)
      : adopted(
          "Before stage land, uncomment this key, and name your checkout.",
          "git",
          { checkout: "FOLDER", ...git },
          false,
        )),
    ...(rollback === false
      ? []
      : entry("The last steps of this rollback have not run yet.", "rollback", rollback)),
    "",
  ].join("\n");
}

/** Renders a setting like `entry`, but writes the part that lacks the user's consent as a comment. */
function entryWithout(
  withheld: readonly Concession[],
  ...[comment, key, value, isSet = true]: Parameters<typeof entry>
): string[] {
  const concession = withheld.find((one) => one.key === key);
  if (concession === undefined) return entry(comment, key, value, isSet);
  const { field, consequence } = concession;
  const warning = `Uncomment this only if you trust it: ${consequence}.`;
  if (field === undefined) return entry(warning, key, value, false);
  const { [field]: own, ...rest } = value as Record<string, unknown>;
  const indent = isSet ? "    " : "  #   ";
  return [
    ...entry(comment, key, rest, isSet),
    `${indent}# ${warning}`,
    `${indent}# ${field}: ${JSON.stringify(own)}`,
  ];
}

/** The settings that `adoptedStackText` combines with what it knows about this machine and the cluster. */
const RENDERED_APART: readonly string[] = [
  "release",
  "delivery",
  "tls",
  "keySecret",
  "unseal",
  "snapshot",
  "git",
];

/** Returns the settings that are adopted, without those that have their default. */
export function changedSettings({ settings }: FoundMigration): [string, unknown][] {
  const defaults = settingsSchema.parse({});
  return Object.entries(settings).filter(
    ([key, value]) => !isDeepStrictEqual(value, defaults[key as keyof Settings]),
  );
}

/** A backup's step acts again if its file has a new name, so the config names no backup whose time has passed. */
function missingBackups(
  { history, settings }: FoundMigration,
  files: OutputFiles,
): NonNullable<MigrationConfig["backup"]> {
  const migration = currentState(history);
  const { phase, completed } = migration;
  const { file, snapshotFile } = files.backup;
  const isOnOldStore =
    phase.name === "preparing" && MIGRATION_METHODS[settings.carry ?? "migrate"].copiesEntries;
  return {
    ...(isOnOldStore && !migration.step("backup-file").isDone && { file }),
    ...(!isDone(completed, "verify") && !migration.step("snapshot-drill").isDone && { snapshotFile }),
  };
}

/**
 * Returns the config key `rollback`. It is only set for the steps that tidy up after a rollback's end, which
 * the phase does not show. An earlier part of a rollback may discard writes, so the user has to ask for it.
 */
function endingRollback({ history, settings }: FoundMigration): MigrationConfig["rollback"] {
  const migration = currentState(history);
  const mode = endedRollbackMode(history);
  if (migration.rollback.isUnderWay || mode === undefined) return false;
  const rollback = rollbackSchema.safeParse(mode).data ?? false;
  const config = configSchema.parse({ stage: "network", replicas: settings.replicas, rollback });
  return isRolledBack(migration, config) ? false : rollback;
}
