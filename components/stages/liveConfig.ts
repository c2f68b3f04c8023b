import * as pulumi from "@pulumi/pulumi";
import type { MigrationConfig } from "../config/configSchema";
import { dataPath } from "../config/dataPath";
import { OUR_MANAGERS } from "../cluster/fieldOwners";
import type { JournalEntry } from "../cluster/journal";
import type { KubeClient } from "../cluster/kubeClient";
import { holdsCredential } from "../openbao/config/targetValues";
import { madeConfig, raftTarget } from "../release/values/raftTarget";
import { readRelease } from "../release/releaseReader";
import { DEFAULT_MAX_ENTRY_BYTES, largestFile, maxEntryBytes } from "../run/entrySize";
import { rollbackState } from "../run/rollbackState";
import { type HelmRelease, wantsRaft } from "../release/helmRelease";

/** What the cutover's values layer is made from, read from the live release. */
export interface LiveConfig {
  /**
   * `server.ha.raft.config`; a Pulumi secret when the server config itself holds a credential. Absent for
   * a source on Raft: its values say so already.
   */
  readonly raftConfig?: pulumi.Input<string | object>;
  /** Bytes; the server's own limit unless the file copy saw a larger entry. */
  readonly maxEntryBytes: number;
}

/**
 * Makes the Raft config from the live standalone config, which stays in the release beside it.
 * @throws ServerConfigError when the config is absent or not understood; KubeError when it cannot be read.
 */
export async function readLiveConfig(
  kube: KubeClient,
  config: MigrationConfig,
  journal: readonly JournalEntry[],
): Promise<LiveConfig> {
  const release = await readRelease(kube, config);
  if (!dataPath(config).fromFileStorage && wantsRaft(release) && !hasOurLayer(release)) {
    return { maxEntryBytes: DEFAULT_MAX_ENTRY_BYTES };
  }
  const largest = largestFile(journal);
  // From stage land on Git may have changed it: another Pulumi state must not write what the cutover made.
  const landed = rollbackState(journal).landedAt !== undefined ? madeConfig(release) : undefined;
  const target = landed ?? (await raftTarget(kube, config, release, largest));
  return {
    raftConfig: holdsCredential(target) ? pulumi.secret(target) : target,
    maxEntryBytes: maxEntryBytes(largest),
  };
}

/** True when the values say Raft because this program wrote so. */
function hasOurLayer(release: HelmRelease): boolean {
  return release.metadata?.managedFields?.some(({ manager }) => manager === OUR_MANAGERS.values) ?? false;
}
