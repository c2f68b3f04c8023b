// Finds a migration that somebody else has begun, and the settings with which `init` adopts it.
import type { JournalEntry } from "../../cluster/journal.ts";
import type { KubeReader } from "../../cluster/kubeClient.ts";
import { STAGES } from "../../config/configSchema.ts";
import { MIGRATION_METHODS } from "../../config/migrationMethod.ts";
import { SERVER_DEFAULT_MULTIPLIER } from "../../config/raftClusterConfig.ts";
import { recordedNodeCount } from "../../run/state/growth.ts";
import { methodOfSteps, settingsOfPlan } from "../../gate/derived/journalSettings.ts";
import { findServers, type FoundServer } from "../../gate/read/server/findServers.ts";
import { pausedDelivery } from "../../release/detectDelivery.ts";
import { readSettings, settingsSchema, type Settings } from "../../run/storedSettings.ts";
import { currentState } from "../../run/state/deriveState.ts";
import { readReleaseJournal } from "../../run/state/releaseJournal.ts";
import { clean } from "../../text/text.ts";
import { ordinalOf, FOLLOWER_STEPS } from "../../cluster/stepIds.ts";
import { lastMigration } from "../../run/state/history.ts";
import type { MigrationState } from "../../run/state/migrationState.ts";

export interface FoundMigration {
  /** All entries of the journal, also those from before a rollback. */
  readonly history: readonly JournalEntry[];
  readonly settings: Partial<Settings>;
  /** Why the settings had to be derived. Absent if they were stored. */
  readonly whyDerived?: string;
}

/** What `init` has detected in the cluster. */
interface Detected extends Partial<Pick<Settings, "delivery">> {
  /** The text of the server config, if it selects Raft. */
  readonly raftConfig: string | undefined;
  readonly tls: Settings["tls"];
}

/**
 * Returns the migration of this server, or undefined if none has begun since the last rollback to the old storage.
 * @throws KubeError if the journal or the settings cannot be read. Without them, a server in the middle of a
 * cutover would be mistaken for one that has always been on Raft.
 */
export async function findMigration(
  kube: KubeReader,
  { namespace, release }: FoundServer,
  detected: Detected,
): Promise<FoundMigration | undefined> {
  const [{ run, other }, stored] = await Promise.all([
    readReleaseJournal(kube, { namespace, release }),
    readSettings(kube, namespace),
  ]);
  const history = run?.entries ?? [];
  const last = lastMigration(history);
  if (last === undefined) return undefined;
  if (stored?.settings?.release === release)
    return { history, settings: withoutReleasePlace(stored.settings) };
  // An older journal may show no release. If a namespace's only server is not on Raft, its old Helm values have returned.
  const { isOnRaft, rollback } = currentState(history);
  const contradicts =
    last.release === undefined && isOnRaft && !rollback.isUnderWay && detected.raftConfig === undefined;
  if (contradicts && (await findServers(kube, namespace)).some((one) => one.release !== release))
    return undefined;
  const derived = deriveSettings(last.state, detected);
  const likely = derived.delivery ?? detected.delivery;
  const isPaused = other === undefined && last.state.step("pause").hasPassed;
  const delivery = isPaused ? await pausedDelivery(kube, namespace, likely) : likely;
  return {
    history,
    settings: { ...derived, ...(delivery && { delivery }) },
    whyDerived:
      other === undefined
        ? (stored?.fault ?? "the release that began the migration did not store them")
        : `the migration of ${clean(other.release)} has replaced them`,
  };
}

/** Each run finds the Helm release from the StatefulSet. A stored name could be that of another server's release. */
function withoutReleasePlace({ helmRelease, ...settings }: Settings): Settings {
  const { dependency } = helmRelease ?? {};
  return { ...settings, ...(dependency !== undefined && { helmRelease: { dependency } }) };
}

function deriveSettings(migration: MigrationState, { raftConfig, tls }: Detected): Partial<Settings> {
  const passedSteps = STAGES.map((stage) => `passed-${stage}` as const);
  const planned = settingsOfPlan(migration.step(passedSteps).result);
  const method =
    MIGRATION_METHODS[methodOfSteps(migration) ?? planned.method ?? (raftConfig ? "none" : "migrate")];
  // The Raft config that the cutover has written is newer than the plan of stage backup.
  const written = method.copiesEntries ? raftConfig : undefined;
  const valuesOf = (name: string): string[] =>
    [...(written ?? "").matchAll(new RegExp(`^[^#/\\n]*\\b${name}"?\\s*[=:]\\s*"?([^"\\s,]+)`, "gm"))].map(
      ([, value = ""]) => value,
    );
  const [serverName, ...otherNames] = new Set(valuesOf("leader_tls_servername"));
  const [caFile] = valuesOf("leader_ca_cert_file");
  const joins = valuesOf("leader_api_addr").length;
  // The config of a single node names three nodes, too.
  const isAlone = joins === 3 && planned.replicas === 1;
  const nodes = recordedNodeCount(migration) ?? (joins === 0 || isAlone ? planned.replicas : joins);
  const lastFollower = Math.max(0, ...migration.step(FOLLOWER_STEPS).all.map(({ step }) => ordinalOf(step)));
  return validSettings({
    delivery: planned.delivery,
    carry: method.fromSnapshotFile ? "restore" : method.name,
    snapshot: method.usesSnapshot ? { from: method.fromSnapshotFile ? "file" : "source" } : undefined,
    // A run that adds nodes may have ended after any follower, and the number of nodes is always odd.
    replicas: lastFollower >= (nodes ?? 3) ? lastFollower + 1 + (lastFollower % 2) : nodes,
    performanceMultiplier:
      written === undefined
        ? planned.performanceMultiplier
        : Number(valuesOf("performance_multiplier")[0] ?? SERVER_DEFAULT_MULTIPLIER),
    tls: tls && {
      ...tls,
      ...(caFile && { caFile }),
      ...(serverName && otherNames.length === 0 && { serverName }),
    },
  });
}

/** Leaves out each value that is missing, or that the config would not accept. */
function validSettings(values: { readonly [Key in keyof Settings]?: unknown }): Partial<Settings> {
  return Object.fromEntries(
    Object.entries(values).flatMap(([key, value]) => {
      const parsed = settingsSchema.shape[key as keyof Settings].safeParse(value);
      return value !== undefined && parsed.success ? [[key, parsed.data]] : [];
    }),
  );
}
