import * as pulumi from "@pulumi/pulumi";
import type { MigrationConfig } from "../config/configSchema";
import { migrationMethod } from "../config/migrationMethod";
import { type JournalEntry, isEntryOf } from "../cluster/journal";
import type { KubeReader } from "../cluster/kubeClient";
import { containsCredential } from "../openbao/config/targetValues";
import { existingRaftConfig, raftTarget } from "../release/values/raftTarget";
import { readRelease } from "../release/releaseReader";
import { DEFAULT_MAX_ENTRY_BYTES, largestFile, maxEntryBytes } from "../run/entrySize";
import { wantsRaft } from "../release/release";
import { phaseOf } from "../run/phase";

/** The settings from which stage cutover builds its Helm values. They are read from the live release. */
export interface LiveConfig {
  /**
   * The Helm value `server.ha.raft.config`. It is a Pulumi secret if the server config contains a credential.
   * Absent if the old server already runs on Raft, because its values then need no change.
   */
  readonly raftConfig?: pulumi.Input<string | object>;
  /**
   * The `max_entry_size` in bytes. It is OpenBao's default, unless the copy of the file storage found a
   * larger entry.
   */
  readonly maxEntryBytes: number;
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
  journal: readonly JournalEntry[],
): Promise<LiveConfig> {
  const release = await readRelease(kube, config);
  const hasRaftLayer =
    release.hasRaftLayer ||
    journal.filter(isEntryOf("hand-back", "act")).some(({ observed }) => observed.hadRaftLayer);
  if (!migrationMethod(config).fromFileStorage && wantsRaft(release) && !hasRaftLayer) {
    return { maxEntryBytes: DEFAULT_MAX_ENTRY_BYTES };
  }
  const largest = largestFile(journal);
  // Once the migration is permanent (stage land), the Raft config may have been changed in Git. Use the live
  // one, so that a stack with a new Pulumi state does not overwrite it with the config of the cutover.
  const landed = phaseOf(journal).name === "landed" ? existingRaftConfig(release) : undefined;
  const target = landed ?? (await raftTarget(kube, config, release, largest));
  return {
    raftConfig: containsCredential(target) ? pulumi.secret(target) : target,
    maxEntryBytes: maxEntryBytes(largest),
  };
}
