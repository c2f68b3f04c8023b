import { createHash } from "node:crypto";
import { existsSync, lstatSync, readdirSync, readFileSync, type Dirent } from "node:fs";
import { join } from "node:path";
import type { Facts } from "../../components/cluster/stepFacts.ts";
import { readJournal } from "../../components/cluster/journal.ts";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import { volumeFolder } from "../cluster/claimVolume.ts";
import { setAsideAt } from "../load/lostByRollback.ts";
import type { Claim } from "./claim.ts";
import { dataClaim, type SourceNames } from "../objects/names.ts";
import { USER_NAMES } from "../source/userFiles.ts";
import { SOURCE_NAMESPACE } from "../objects/namespaces.ts";

/**
 * Names at the root of the volume that belong to Raft, to this program, to the file system or to the user, and not
 * to the file storage.
 */
const NOT_FILE_STORAGE = ["raft", "vault.db", ".openbao-raft-migration", "lost+found", ...USER_NAMES];
/**
 * Entries that `bao operator migrate` does not copy and that the program omits from its lists of file
 * checksums (manifests). Both programs also skip files whose names do not start with "_".
 */
const NOT_COPIED = /^core\/(_lock|leader\/.*)$/;
/**
 * The fence file, which is the only entry that a migration adds to the old file storage. OpenBao refuses to
 * start on a store that contains it.
 */
export const FENCE = "core/_migration";

/**
 * Checks that the fence file, which stops a server from starting on the old file storage, is a valid storage
 * entry. An empty file would not block the server, which treats it as absent and removes it.
 */
export function fenceClaim(folder: string): Claim {
  const file = join(folder, FENCE);
  const text = existsSync(file) ? readFileSync(file, "utf8") : undefined;
  const holds = /^\{"Value":"[\w+/]+=*"\}\s*$/.test(text ?? "");
  return {
    claim: "the old file storage is fenced",
    holds,
    seen: `${FENCE} ${text === undefined ? "is absent" : holds ? "is there" : "is not a valid file storage entry"}`,
  };
}

/**
 * Hashes the file storage in `folder`, and compares the result with the entry count and the digest that were
 * recorded when the data was copied to Raft (step carry).
 */
export function sameManifestClaim(folder: string, { entries, manifest }: Facts<"carry">): Claim {
  const lines = listStorageFiles(folder).map(
    (path) => `${sha256(readFileSync(join(folder, path)))}  ${path}\n`,
  );
  const sorted = lines.map((line) => Buffer.from(line)).sort((a, b) => Buffer.compare(a, b));
  const digest = sha256(Buffer.concat(sorted));
  return {
    claim:
      "the old file storage still equals what was copied to Raft, file by file (hashed by the rehearsal itself)",
    ofContent: true,
    holds: lines.length > 0 && lines.length === entries && digest === manifest,
    seen: `${lines.length} files, ${digest.slice(0, 12)}; copied ${String(entries)}, ${String(manifest).slice(0, 12)}`,
  };
}

/**
 * Checks that the old file storage is unchanged after the migration method reseed, which starts with an empty
 * Raft store instead of copying the data. That method records no checksums, so this check uses the
 * modification times of the files.
 */
export async function abandonedStorageClaims(kube: KubeClient, names: SourceNames): Promise<Claim[]> {
  const folder = await volumeFolder(kube, dataClaim(names));
  const journal = await readJournal(kube, SOURCE_NAMESPACE);
  return [unmodifiedClaim(folder, setAsideAt(journal)), fenceClaim(folder)];
}

/**
 * Checks that no file or folder was modified after `givenUpAt`, the time at which the migration stopped using
 * this file storage. Folders are included because their modification time reveals added and deleted files.
 */
export function unmodifiedClaim(folder: string, givenUpAt = ""): Claim {
  const all = listStorageTree(folder).map((entry) => join(entry.parentPath, entry.name));
  const givenUp = Date.parse(givenUpAt);
  const changed = all.filter((path) => !(lstatSync(path).mtimeMs <= givenUp));
  return {
    claim:
      "nothing has changed in the old file storage since its last server stopped (judged by the modification times of its files and folders)",
    ofContent: true,
    holds: all.includes(join(folder, "core", "_keyring")) && changed.length === 0,
    seen: `${all.length} files and folders, ${changed.length} changed since`,
  };
}

/** Lists the top-level folders of the file storage and everything below them. */
function listStorageTree(folder: string): Dirent[] {
  return readdirSync(folder, { withFileTypes: true })
    .filter((entry) => entry.isDirectory() && !NOT_FILE_STORAGE.includes(entry.name))
    .flatMap((entry) => [
      entry,
      ...readdirSync(join(folder, entry.name), { recursive: true, withFileTypes: true }),
    ]);
}

function listStorageFiles(folder: string): string[] {
  return listStorageTree(folder)
    .filter((entry) => entry.isFile() && entry.name.startsWith("_"))
    .map((entry) => join(entry.parentPath, entry.name).slice(folder.length + 1))
    .filter((path) => path !== FENCE && !NOT_COPIED.test(path));
}

function sha256(data: Buffer): string {
  return createHash("sha256").update(data).digest("hex");
}
