// Renders the config file of a stack that adopts a migration.
import { isDeepStrictEqual } from "node:util";
import { currentEntries, isEntryOf, isForward, lastDone } from "../../cluster/journal";
import { docsPath } from "../../config/commands";
import { configSchema, MIGRATION_STAGES, type MigrationConfig } from "../../config/configSchema";
import { MIGRATION_METHODS } from "../../config/migrationMethod";
import { rollbackSchema } from "../../config/rollbackMode";
import { isDone, isEndOf, isOfStage, phaseOf } from "../../run/phase";
import { currentRollbackMode, isRolledBack } from "../../run/rollbackState";
import { settingsSchema, type Settings } from "../../run/storedSettings";
import type { Discovered } from "./discover";
import type { FoundMigration } from "./findMigration";
import {
  accessEntries,
  entry,
  serverEntries,
  outputFiles,
  type OutputFiles,
  valuesFileEntry,
  type Answers,
} from "./stackText";
import { listAt } from "../../cluster/fields";

/** Anybody who may write ConfigMaps can have changed the stored settings, so these apply only with the user's consent. */
export const CONSEQUENCES: Readonly<Record<string, string>> = {
  jobImage: "that image gets the server's data, the key and the token",
  waivers: "the checks that they name do not stop a run",
  inventory: "differences in the content that it names do not stop a run",
  reseed: "it decides what runs to fill the new store, and what may be lost",
  talos: "talosctl changes these nodes with your credentials",
  externalSecrets: "it names objects to refresh in other namespaces",
};

export function needsConsent(key: string, value: unknown): boolean {
  const isOnlyStricter =
    key === "inventory" && ["volatile", "accepted"].every((list) => listAt(value, list).length === 0);
  return key in CONSEQUENCES && !isOnlyStricter;
}

/** Returns the text of Pulumi.STACK.yaml. */
export function adoptedStackText(
  found: Discovered,
  migration: FoundMigration,
  answers: Answers,
  stack: string,
): string {
  const files = outputFiles(stack);
  const { git, snapshot } = migration.settings;
  const entries = currentEntries(migration.history);
  // A later stage would make a plain `pulumi up` begin something that nobody has approved.
  const stage = MIGRATION_STAGES.findLast(
    (one) => entries.some(isOfStage(one)) || entries.some(isEndOf(one)),
  );
  const backup = missingBackups(migration, files);
  const rollback = endingRollback(migration);
  return [
    ...serverEntries(found, stage ?? "network"),
    ...accessEntries(found, answers),
    ...changedSettings(migration)
      .filter(([key]) => !RENDERED_APART.includes(key))
      .flatMap(([key, value]) =>
        needsConsent(key, value) && answers.trustsSettings !== true
          ? entry(`Uncomment this only if you trust it: ${CONSEQUENCES[key]}.`, key, value, false)
          : entry("Adopted from the migration.", key, value),
      ),
    ...(snapshot === undefined
      ? []
      : entry("The Raft snapshot on this machine.", "snapshot", { file: files.snapshot, ...snapshot })),
    ...(Object.keys(backup).length === 0
      ? []
      : entry(`The backups that have not been saved yet (${docsPath("backups.md")}).`, "backup", backup)),
    ...(git === undefined
      ? valuesFileEntry(found, files)
      : entry(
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
  const entries = currentEntries(history);
  const { name, completed } = phaseOf(entries);
  const { file, snapshotFile } = files.backup;
  const isOnFiles = name === "preparing" && MIGRATION_METHODS[settings.carry ?? "migrate"].fromFileStorage;
  return {
    ...(isOnFiles && lastDone(entries, "backup-file") === undefined && { file }),
    ...(!isDone(completed, "verify") &&
      lastDone(entries, "snapshot-drill") === undefined && { snapshotFile }),
  };
}

/**
 * Returns the config key `rollback`. It is only set for the steps that tidy up after a rollback's end, which
 * the phase does not show. An earlier part of a rollback may discard writes, so the user has to ask for it.
 */
function endingRollback({ history, settings }: FoundMigration): MigrationConfig["rollback"] {
  const entries = currentEntries(history);
  const since = history.slice(history.findLastIndex(isForward) + 1);
  if (
    phaseOf(entries).isRollingBack ||
    !since.some(isEntryOf(["rollback-resume", "rollback-one-node"], "done"))
  )
    return false;
  const rollback = rollbackSchema.safeParse(currentRollbackMode(since)).data ?? true;
  const config = configSchema.parse({ stage: "network", replicas: settings.replicas, rollback });
  return isRolledBack(entries, config) ? false : rollback;
}
