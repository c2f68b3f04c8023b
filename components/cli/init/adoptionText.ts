// Tells the user of `init` which migration was adopted, and what to type next.
import { isDeepStrictEqual } from "node:util";
import { clean } from "../../text/text.ts";
import { docsPath, own } from "../../config/commands.ts";
import { configKey, type MigrationConfig, REHEARSAL_STACK } from "../../config/configSchema.ts";
import type { ClusterAccess } from "../../gate/read/clusterState.ts";
import { known, valueOr } from "../../gate/read/observed.ts";
import { isHeld } from "../../gate/read/cluster/readLease.ts";
import { readStatusFacts } from "../../gate/read/readStatusFacts.ts";
import { migrationIn } from "../../gate/derived/progress.ts";
import { unsealMethodIn } from "../../gate/derived/seal.ts";
import { placeOf, statusOf, type Target } from "../../gate/status/status.ts";
import { adviceLines, clientsSentence, diagnosisLines, warningLines } from "../../gate/status/statusText.ts";
import { prose } from "../../text/prose.ts";
import { isDeadLocalProcess } from "../../cluster/lease.ts";
import { currentState } from "../../run/state/deriveState.ts";
import { changedSettings } from "./adoptedStack.ts";
import { concessionsOf } from "./consent.ts";
import type { FoundMigration } from "./findMigration.ts";
import { at, isMap } from "../../cluster/fields.ts";
import { settingsSchema } from "../../run/storedSettings.ts";
import type { PhaseName } from "../../run/state/migrationState.ts";
import { recordsOf } from "../../cluster/stepRecords.ts";

const POSITIONS: Readonly<Record<PhaseName, string>> = {
  preparing: "The server still uses its old storage.",
  paused: "The cutover has paused the release, and has not stopped the server.",
  switching: "The cutover has begun, and is not finished.",
  "on-raft": "The data is on Raft.",
  landed: "Stage land has made it permanent.",
};

/** This command is quicker than a stage, in which a new stack first looks at every finished step. */
const UNSEAL = { text: "To end the outage:", commands: [own("unseal")] };

/** The settings that a takeover does not list, because nobody chose them: the defaults and the template's rehearsal stack. */
const UNREMARKABLE = settingsSchema.parse({ rehearsal: { stack: REHEARSAL_STACK } });

/** Describes the migration, lists its settings, and names those that the user has to add. */
export function adoptionLines(migration: FoundMigration, isTrusted: boolean = false): string[] {
  const { history, settings, whyDerived } = migration;
  const { phase, rollback, isOnRaft } = currentState(history);
  const position = rollback.isUnderWay ? "A rollback has begun, and is not finished." : POSITIONS[phase.name];
  const { holder, time = "" } = recordsOf(history).last ?? {};
  const lastRun = clean(`${String(holder).split(/[#/]/)[0]} at ${time.slice(0, 19).replace("T", " ")} UTC`);
  // A key file on this machine overrides the stored way of unsealing, and `init` has already printed the result.
  const changed = changedSettings(migration)
    .filter(([key]) => key !== "unseal")
    .flatMap(([key, value]) => settingLines(key, value, at(UNREMARKABLE, key)));
  const risky = concessionsOf(settings);
  const notes = [
    ...risky.map(
      ({ key, field, consequence }) =>
        `CHECK ${field === undefined ? key : `${key}.${field}`}: ${consequence}.`,
    ),
    risky.length > 0 &&
      !isTrusted &&
      "Anybody who may write ConfigMaps can have changed the settings marked CHECK, so they are only comments in the config file. Uncomment those that you trust.",
    whyDerived !== undefined &&
      `The settings were derived from the journal and the cluster, which do not show all of them (${docsPath("troubleshooting.md#taking-over")}). No stored settings could be used, because ${whyDerived}.`,
    settings.git !== undefined &&
      phase.name !== "landed" &&
      `Stage land commits to Git. Before that stage, complete the key ${configKey("git")} in the config file.`,
    settings.snapshot?.from === "file" &&
      !isOnRaft &&
      "This migration restores a snapshot file. Get that file, and put its path into the config key snapshot.file.",
  ];
  return [
    ...prose(
      `This server has a migration, which the new stack takes over. ${position} The last step was run by ${lastRun}.`,
    ),
    ...(changed.length === 0
      ? []
      : ["These settings of the migration differ from the defaults:", ...changed]),
    ...notes.flatMap((note) => (note === false ? [] : prose(note))),
  ];
}

/** Returns a line such as "tls.caKey: ca.pem" for each part of a setting that differs from `usual`. */
function settingLines(path: string, value: unknown, usual?: unknown): string[] {
  if (isDeepStrictEqual(value, usual)) return [];
  if (Array.isArray(value) && value.some(isMap))
    return value.flatMap((item, index) => settingLines(`${path}[${index}]`, item));
  if (isMap(value))
    return Object.entries(value).flatMap(([key, inner]) =>
      settingLines(`${path}.${key}`, inner, at(usual, key)),
    );
  return [`  ${clean(`${path}: ${[value].flat().join(", ") || "none"}`, Infinity)}`];
}

/** Reads the status with the adopted config, and returns OpenBao's state and the next command. */
export async function nextLines(
  adopted: MigrationConfig,
  access: ClusterAccess,
  target: Target,
): Promise<string[]> {
  const { facts, config } = await readStatusFacts(adopted, access, isDeadLocalProcess);
  const lease = valueOr(facts.lease, undefined);
  // The next command finds out by itself whether the Lease's holder is alive, so the user need not wait.
  const status = statusOf({ ...facts, lease: known(undefined) }, config, target);
  const place = placeOf(config, target);
  const { diagnosis } = status;
  const lacksOnlyKey =
    diagnosis.needsNoRun === true &&
    !migrationIn(facts).rollback.isUnderWay &&
    unsealMethodIn(facts, config) !== "itself";
  const mayRun = lease !== undefined && isHeld(lease, Date.parse(facts.takenAt));
  return [
    ...prose(clientsSentence(status)),
    ...(mayRun
      ? prose(
          "The last run may still be active. The next command waits up to 30 s to find out, and changes nothing if it is.",
        )
      : []),
    ...warningLines(diagnosis),
    ...diagnosisLines(lacksOnlyKey ? { ...diagnosis, remedy: [] } : diagnosis, place),
    ...adviceLines(lacksOnlyKey ? UNSEAL : status.next, place),
  ];
}
