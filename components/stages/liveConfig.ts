import * as pulumi from "@pulumi/pulumi";
import type { MigrationConfig } from "../config/configSchema.ts";
import { migrationMethod } from "../config/migrationMethod.ts";
import type { KubeReader } from "../cluster/kubeClient.ts";
import type { ServerConfig } from "../openbao/config/configBlocks.ts";
import { containsCredential } from "../openbao/config/targetValues.ts";
import { existingRaftConfig, raftTarget } from "../release/values/raftTarget.ts";
import { readSetNodeId } from "../release/values/raftLayer.ts";
import { readRelease } from "../release/releaseReader.ts";
import { deliveryInfo } from "../release/deliveryInfo.ts";
import { readJournalOf } from "../run/state/releaseJournal.ts";
import { storeFacts, type StoreFacts } from "../run/storeFacts.ts";
import { wantsRaft } from "../release/release.ts";
import { areValuesAhead, derivesValues } from "../run/raftSource.ts";
import { currentState } from "../run/state/deriveState.ts";
import type { MigrationState } from "../run/state/migrationState.ts";

/** The settings from which stage cutover builds its Helm values. They are read from the live release. */
export interface LiveConfig {
  /**
   * The server config for Raft, as a Helm value. It is a Pulumi secret if it contains a credential.
   * Absent if the migration uses the Raft config that the user has written.
   */
  readonly raftConfig?: pulumi.Input<string | object>;
  /** Whether each node gets its pod's name as its id. @default true */
  readonly setNodeId?: boolean;
  /**
   * Derives that value again, from what the steps of this run have found in the store. Absent if they can no longer
   * change it.
   */
  readonly rereadRaftConfig?: () => Promise<pulumi.Input<string | object>>;
}

/**
 * Derives the Raft server config from the live standalone config, which stays in the release's values until
 * stage land.
 * @throws ServerConfigError if the config is absent or not understood
 * @throws KubeError if the config cannot be read
 */
export async function readLiveConfig(
  kube: KubeReader,
  config: MigrationConfig,
  migration: MigrationState,
  store: StoreFacts = storeFacts(migration),
): Promise<LiveConfig> {
  const release = await readRelease(kube, config);
  const hasRaftLayer =
    release.hasRaftLayer || migration.step("hand-back").starts.some(({ observed }) => observed.hadRaftLayer);
  const method = migrationMethod(config);
  const { copiesEntries } = method;
  if (method.keepsStore) {
    if (!derivesValues(method, migration)) return {};
    const applied = areValuesAhead(method, migration) ? undefined : existingRaftConfig(release);
    const facts = { ...store, keepsStore: true };
    return {
      raftConfig: asInput(applied ?? (await raftTarget(kube, config, release, facts))),
      setNodeId: await readSetNodeId(kube, config, method),
    };
  }
  if (!copiesEntries && wantsRaft(release) && !hasRaftLayer) return {};
  // Once the migration is permanent (stage land), the Raft config may have been changed in Git. Use the live
  // one, so that a stack with a new Pulumi state does not overwrite it with the config of the cutover.
  const landed = migration.phase.name === "landed" ? existingRaftConfig(release) : undefined;
  const raftConfig = asInput(landed ?? (await raftTarget(kube, config, release, store)));
  // The user is asked for the values right after that step, so no later step can change them.
  const isAsked = deliveryInfo(config).userAppliesValues && migration.step("trial-cutover").isDone;
  if (!copiesEntries || wantsRaft(release) || isAsked) return { raftConfig };
  return {
    raftConfig,
    async rereadRaftConfig() {
      const [now, history] = await Promise.all([readRelease(kube, config), readJournalOf(kube, config)]);
      return asInput(await raftTarget(kube, config, now, storeFacts(currentState(history))));
    },
  };
}

function asInput(config: ServerConfig): pulumi.Input<string | object> {
  return containsCredential(config) ? pulumi.secret(config) : config;
}
