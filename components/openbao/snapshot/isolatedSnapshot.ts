// Filters a snapshot so that it is safe to restore on a test server. A server that unseals a complete
// snapshot would revoke expired leases in real databases, rotate passwords, write the audit log and contact
// the real leader. The entries that cause this are removed, as jobs/trial.sh does for its copy. No key is
// needed, because entry names in a snapshot are not encrypted. The values stay encrypted.
import { createHash } from "node:crypto";
import { once } from "node:events";
import { pipeline, Readable } from "node:stream";
import { createGzip } from "node:zlib";
import { pack } from "tar-stream";
import { tarEntries } from "../../local/tarFile.ts";
import { StateReader } from "./snapshotEntries.ts";

/** Matches the entries for the audit devices and for the real cluster's leader. */
const AUDIT_OR_LEADER = /^core\/(?:audit|local-audit|lock|leader)(?:\/|$)/;
/**
 * Matches the leases of secrets. Leases under auth/ are kept, because a token is only valid while its lease
 * exists.
 */
const LEASE = /^(?:namespaces\/[^/]+\/)?sys\/expire\/id\/(?!auth\/)/;
/** Matches the rate limit quotas. They would only slow down this program, which is the copy's only client. */
const QUOTA = /^sys\/quotas\//;
const MOUNT = /^(?:namespaces\/[^/]+\/)?(?:logical|auth)\/[^/]+/;

/**
 * Returns true if an isolated copy may contain the storage entry with this key.
 * @param quiet the storage paths of the mounts whose data the copy may contain
 */
function isQuietEntry(key: string, quiet: ReadonlySet<string>): boolean {
  const mount = MOUNT.exec(key)?.[0];
  return mount === undefined
    ? ![AUDIT_OR_LEADER, LEASE, QUOTA].some((one) => one.test(key))
    : quiet.has(mount);
}

/**
 * Returns the snapshot in `file` as a stream for `forceSnapshot`, with only the entries that an isolated copy
 * may contain. The file is read twice, because a tar header must state the size before the content. Memory
 * use depends on the largest entry, not on the file size.
 */
export async function isolatedSnapshot(file: string, quiet: readonly string[]): Promise<Readable> {
  const mounts = new Set(quiet);
  let meta = "";
  const state = async function* (): AsyncGenerator<Buffer> {
    meta = "";
    for await (const entry of tarEntries(file)) {
      if (entry.header.name === "state.bin") yield* filterRecords(entry, (key) => isQuietEntry(key, mounts));
      else for await (const piece of entry) if (entry.header.name === "meta.json") meta += piece.toString();
    }
  };
  const hash = createHash("sha256");
  let size = 0;
  for await (const piece of state()) {
    hash.update(piece);
    size += piece.length;
  }
  const ownMeta = JSON.stringify({ ...(JSON.parse(meta) as object), Size: size });
  const sums = `${createHash("sha256").update(ownMeta).digest("hex")}  meta.json\n${hash.digest("hex")}  state.bin\n`;
  const tar = pack();
  const fill = async () => {
    tar.entry({ name: "meta.json" }, ownMeta);
    const sink = tar.entry({ name: "state.bin", size });
    for await (const piece of state())
      if (!sink.write(piece)) await once(sink as unknown as Readable, "drain");
    sink.end(undefined);
    tar.entry({ name: "SHA256SUMS" }, sums);
    tar.finalize();
  };
  fill().catch((error: Error) => tar.destroy(error));
  // Use gzip level 0, because encrypted data does not compress.
  return pipeline(Readable.from(tar as AsyncIterable<unknown>), createGzip({ level: 0 }), () => undefined);
}

/** Yields the records of state.bin whose key `isKept` accepts. */
async function* filterRecords(
  state: AsyncIterable<Buffer>,
  isKept: (key: string) => boolean,
): AsyncGenerator<Buffer> {
  const reader = new StateReader();
  for await (const piece of state) {
    const kept = reader.write(piece).filter(({ key }) => isKept(key.toString("latin1")));
    if (kept.length > 0) yield Buffer.concat(kept.map(({ record }) => record));
  }
  reader.end();
}
