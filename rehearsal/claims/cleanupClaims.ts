import { readdirSync } from "node:fs";
import { join } from "node:path";
import type { Facts } from "../../components/cluster/stepFacts.ts";
import { readJournal, isEntryOf } from "../../components/cluster/journal.ts";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import { volumeFolder } from "../cluster/claimVolume.ts";
import { FENCE, fenceClaim } from "./fileStorageClaim.ts";
import type { Claim } from "./claim.ts";
import { dataClaim } from "../objects/names.ts";
import { SOURCE_NAMESPACE } from "../objects/namespaces.ts";
import { recordsOf } from "../../components/cluster/stepRecords.ts";
import type { RehearsalOptions } from "../options/options.ts";
import { listPebbleDbFiles, pebbleDbFenceClaim } from "./pebbleDbClaims.ts";

/** Folders that file storage always has at its root. */
const FILE_STORAGE = ["core", "logical", "sys"];
/** Names that the Raft store has at the root of the volume. */
const RAFT = ["raft", "vault.db"];

/**
 * Checks what is left on the data volume after the optional cleanup has removed the old store, by
 * reading the volume's folder and the journal.
 */
export async function cleanupClaims(
  kube: KubeClient,
  { names, storage }: Pick<RehearsalOptions, "names" | "storage">,
): Promise<Claim[]> {
  const folder = await volumeFolder(kube, dataClaim(names));
  const journal = await readJournal(kube, SOURCE_NAMESPACE);
  const done = recordsOf(journal).step("cleanup-file-data").result;
  const begun = journal.filter(isEntryOf("cleanup-file-data", "act")).length;
  const facts = done?.observed ?? {};
  return storage === "pebbledb"
    ? [
        ...judgeCleanup(readdirSync(folder), facts, begun, listPebbleDbFiles(folder)),
        pebbleDbFenceClaim(folder),
      ]
    : [...judgeCleanup(namesExceptFence(folder), facts, begun), fenceClaim(folder)];
}

/**
 * Lists the names at the root of the volume, leaving out a folder that contains only the fence file
 * (core/_migration, which stops a server from starting on the old file storage).
 */
export function namesExceptFence(folder: string): string[] {
  const isFence = (name: string) =>
    FENCE.startsWith(`${name}/`) && `${name}/${readdirSync(join(folder, name)).join()}` === FENCE;
  return readdirSync(folder).filter((name) => !isFence(name));
}

/**
 * Checks that the old store was removed, using the names at the root of the volume and by what step
 * cleanup-file-data reported.
 * @param begun how many times the step started its work. If a killed run already removed the files, the next
 * run reports 0 removed.
 * @param left what is left of the old store
 */
export function judgeCleanup(
  names: readonly string[],
  facts: Facts<"cleanup-file-data">,
  begun = 1,
  left: readonly string[] = FILE_STORAGE.filter((name) => names.includes(name)),
): Claim[] {
  const lost = RAFT.filter((name) => !names.includes(name));
  const { removed, kept } = facts;
  return [
    {
      claim: "cleanup removed the old store that it was asked to, and left Raft's own files",
      holds: left.length === 0 && lost.length === 0,
      seen: `left of the old store: ${left.join(", ") || "nothing"}; Raft's files: ${lost.length === 0 ? "all present" : `missing ${lost.join(", ")}`}`,
    },
    {
      claim: "cleanup reports that it removed every file that was copied to Raft",
      holds: typeof removed === "number" && (removed > 0 || begun > 1) && kept === 0,
      seen: `${String(removed)} removed, ${String(kept)} kept`,
    },
  ];
}
