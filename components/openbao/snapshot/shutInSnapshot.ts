// A server that opens a whole snapshot revokes expired leases at real databases, changes passwords, writes the audit log and
// calls the real leader. So the drill's server gets the snapshot without what would make it do so, as jobs/trial.sh leaves the
// same out of its copy. The names of a snapshot's entries are plain; their values stay encrypted.
import { createHash } from "node:crypto";
import { once } from "node:events";
import { pipeline, Readable } from "node:stream";
import { createGzip } from "node:zlib";
import { pack } from "tar-stream";
import { tarEntries } from "../../cluster/tarFile";
import { SnapshotProblem } from "./readSnapshot";
import { KEY_TAG, varint } from "./snapshotEntries";

/** The audit devices, and who leads the real cluster. */
const OF_THE_CLUSTER = /^core\/(?:audit|local-audit|lock|leader)(?:\/|$)/;
/** A token goes by its lease, so those of logins stay. */
const LEASE = /^(?:namespaces\/[^/]+\/)?sys\/expire\/id\/(?!auth\/)/;
const MOUNT = /^(?:namespaces\/[^/]+\/)?(?:logical|auth)\/[^/]+/;

/** Pure: whether a copy may have this entry. @param quiet storage paths of the mounts whose data it may have */
export function isQuietEntry(key: string, quiet: ReadonlySet<string>): boolean {
  const mount = MOUNT.exec(key)?.[0];
  return mount === undefined ? !OF_THE_CLUSTER.test(key) && !LEASE.test(key) : quiet.has(mount);
}

/**
 * The snapshot in `file` with its quiet entries alone, for `forceSnapshot`. Memory grows with the largest entry, not with the
 * file, which is read twice: a tar has the size before the content.
 */
export async function shutInSnapshot(file: string, quiet: readonly string[]): Promise<Readable> {
  const mounts = new Set(quiet);
  let meta = "";
  const state = async function* (): AsyncGenerator<Buffer> {
    meta = "";
    for await (const entry of tarEntries(file)) {
      if (entry.header.name === "state.bin") yield* keptRecords(entry, (key) => isQuietEntry(key, mounts));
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
  // Ciphertext does not shrink.
  return pipeline(Readable.from(tar as AsyncIterable<unknown>), createGzip({ level: 0 }), () => undefined);
}

/** state.bin is a row of protobuf messages, each behind its length; field 1 is the entry's name. */
async function* keptRecords(
  state: AsyncIterable<Buffer>,
  isKept: (key: string) => boolean,
): AsyncGenerator<Buffer> {
  let pieces: Buffer[] = [];
  let bytes = 0;
  let needed = 1;
  for await (const piece of state) {
    pieces.push(piece);
    bytes += piece.length;
    if (bytes < needed) continue;
    let rest = Buffer.concat(pieces);
    const kept: Buffer[] = [];
    for (;;) {
      const record = fieldAt(rest, 0);
      needed = record?.end ?? rest.length + 1;
      if (record === undefined || needed > rest.length) break;
      const key = rest[record.start] === KEY_TAG ? fieldAt(rest, record.start + 1) : undefined;
      if (key === undefined) throw new SnapshotProblem("it has an entry without a name", "F28");
      if (isKept(rest.toString("latin1", key.start, key.end))) kept.push(rest.subarray(0, needed));
      rest = rest.subarray(needed);
    }
    [pieces, bytes] = [[rest], rest.length];
    if (kept.length > 0) yield Buffer.concat(kept);
  }
  if (bytes > 0) throw new SnapshotProblem("its last entry is cut off", "F28");
}

/** Where the bytes lie whose length stands at `at`; undefined if that length is not all there. */
function fieldAt(buffer: Buffer, at: number): { start: number; end: number } | undefined {
  const length = varint(buffer, at);
  return length && { start: length.end, end: length.end + length.value };
}
