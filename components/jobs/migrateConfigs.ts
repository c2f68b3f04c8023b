import { headlessService } from "../chart/objects.ts";

/**
 * Returns the two configs for `bao operator migrate`: forth.hcl copies the file storage to Raft, and back.hcl
 * copies Raft back into files, for the verification.
 */
export function migrateConfigs(release: string, maxEntryBytes: number): Record<string, string> {
  const raft = (kind: string) => `storage_${kind} "raft" {
  path = "/scratch/raft"
  node_id = "${release}-0"
  performance_multiplier = "1"
  max_entry_size = "${maxEntryBytes}"
}
`;
  const file = (kind: string, path: string) => `storage_${kind} "file" {
  path = "${path}"
}
`;
  const address = `cluster_addr = "https://${release}-0.${headlessService(release)}:8201"\n`;
  return {
    "forth.hcl": file("source", "/scratch/view") + raft("destination") + address,
    "back.hcl": raft("source") + file("destination", "/scratch/back") + address,
  };
}
