import { createHash, type Hash } from "node:crypto";
import { createReadStream } from "node:fs";
import { Transform } from "node:stream";
import { pipeline } from "node:stream/promises";
import { createGunzip } from "node:zlib";
import { TarProblem, TarReader, type TarMember } from "./tarMembers.ts";

/** The files in the archive that `bao operator raft snapshot save` writes. No other file is allowed. */
const MEMBERS = ["meta.json", "state.bin", "SHA256SUMS", "SHA256SUMS.sealed"] as const;
/**
 * The size limit for the archive's files that are read into memory, which is all but state.bin. In a real
 * snapshot they have a few hundred bytes.
 */
const SMALL_BYTES = 64 * 1024;
/** The tolerated difference between this machine's clock and the server's clock (hazard F60). */
const CLOCK_TOLERANCE_MS = 600_000;
const HOUR_MS = 3_600_000;

/**
 * Thrown when a snapshot is damaged, does not fit this cluster, or cannot be saved. The message never
 * contains snapshot data.
 */
export class SnapshotProblem extends Error {
  override readonly name = "SnapshotFault";
  readonly hazard: "F28" | "F29" | "F30" | "F60" | "F65" | "F86";
  constructor(message: string, hazard: "F28" | "F29" | "F30" | "F60" | "F65" | "F86") {
    super(message);
    this.hazard = hazard;
  }
}

/** The metadata of a snapshot that has passed the integrity checks. It contains no decrypted data. */
export interface SnapshotFacts {
  /** The SHA-256 of the snapshot file on disk, in hex. */
  readonly sha256: string;
  readonly bytes: number;
  /** The size of state.bin, which is the stored data inside the snapshot. */
  readonly stateBytes: number;
  readonly index: number;
  readonly term: number;
  /** When the snapshot was taken, in RFC 3339 format and by the server's clock. */
  readonly createdAt: string;
  /** The Raft node ids of the cluster that wrote the snapshot. */
  readonly nodes: readonly string[];
  /**
   * The content of SHA256SUMS. `sealedSums` is the same content encrypted with the cluster's seal, so the
   * pair can be used to test an unseal key.
   */
  readonly sums: Buffer;
  readonly sealedSums: Buffer;
}

/**
 * Reads a snapshot in one pass, and checks everything that needs no key: the gzip CRC, that exactly the four
 * expected files exist, SHA256SUMS, and the size in meta.json. Memory use does not grow with the file size.
 * @throws SnapshotProblem if a check fails (hazard F28); Error if the file cannot be read
 */
export async function readSnapshot(file: string): Promise<SnapshotFacts> {
  const members = new Members();
  const tar = new TarReader(members);
  const whole = createHash("sha256");
  let bytes = 0;
  const hashed = new Transform({
    transform(chunk: Buffer, _encoding, done) {
      bytes += chunk.length;
      whole.update(chunk);
      done(null, chunk);
    },
  });
  try {
    await pipeline(createReadStream(file), hashed, createGunzip(), tar.sink());
    tar.end();
  } catch (error) {
    throw toSnapshotProblem(error);
  }
  return { ...members.facts(), sha256: whole.digest("hex"), bytes };
}

/**
 * Throws SnapshotProblem if the snapshot is older than `maxAgeHours`, or is dated in the future (hazard F30).
 */
export function assertFresh(facts: SnapshotFacts, maxAgeHours: number, nowMs = Date.now()): void {
  const age = nowMs - Date.parse(facts.createdAt);
  if (age > maxAgeHours * HOUR_MS) {
    throw new SnapshotProblem(
      `the snapshot was taken at ${facts.createdAt}, ${(age / HOUR_MS).toFixed(1)} h ago; expected at most ${maxAgeHours} h, because everything written since would be lost`,
      "F30",
    );
  }
  if (age < -CLOCK_TOLERANCE_MS) {
    throw new SnapshotProblem(
      `the snapshot was taken at ${facts.createdAt}, which is in the future; check the clocks of this machine and of the server`,
      "F60",
    );
  }
}

class Members {
  private readonly byName = new Map<string, { parts: Buffer[]; hash: Hash; member: TarMember }>();
  private current: { parts: Buffer[]; hash: Hash; member: TarMember } | undefined;

  member(member: TarMember): void {
    const known = (MEMBERS as readonly string[]).includes(member.name);
    if (!known) throw new TarProblem("the archive contains a file that does not belong in a snapshot");
    if (this.byName.has(member.name)) throw new TarProblem(`the archive has ${member.name} twice`);
    if (member.name !== "state.bin" && member.bytes > SMALL_BYTES)
      throw new TarProblem(`${member.name} has ${member.bytes} bytes, expected a few hundred`);
    this.current = { parts: [], hash: createHash("sha256"), member };
    this.byName.set(member.name, this.current);
  }

  content(piece: Buffer): void {
    const { parts, hash, member } = this.current!;
    hash.update(piece);
    if (member.name !== "state.bin") parts.push(Buffer.from(piece));
  }

  facts(): Omit<SnapshotFacts, "sha256" | "bytes"> {
    const missing = MEMBERS.filter((name) => !this.byName.has(name));
    if (missing.length > 0) throw new SnapshotProblem(`the archive lacks ${missing.join(", ")}`, "F28");
    const [meta, state, sums, sealed] = MEMBERS.map((name) => this.byName.get(name)!) as [
      NonNullable<typeof this.current>,
      NonNullable<typeof this.current>,
      NonNullable<typeof this.current>,
      NonNullable<typeof this.current>,
    ];
    const text = Buffer.concat(sums.parts);
    assertSums(text.toString("utf8"), { "meta.json": meta.hash, "state.bin": state.hash });
    const declared = parseMeta(Buffer.concat(meta.parts).toString("utf8"));
    if (declared.size !== state.member.bytes || state.member.bytes === 0) {
      throw new SnapshotProblem(
        `meta.json declares ${declared.size} bytes of state, but state.bin has ${state.member.bytes}`,
        "F28",
      );
    }
    return {
      stateBytes: state.member.bytes,
      index: declared.index,
      term: declared.term,
      createdAt: new Date(state.member.modified * 1000).toISOString(),
      nodes: declared.nodes,
      sums: text,
      sealedSums: Buffer.concat(sealed.parts),
    };
  }
}

function assertSums(text: string, hashes: Readonly<Record<string, Hash>>): void {
  const lines = text.split("\n").filter((line) => line !== "");
  const declared = new Map(lines.map((line) => [line.slice(66), line.slice(0, 64)]));
  const wrong = Object.entries(hashes).filter(([name, hash]) => declared.get(name) !== hash.digest("hex"));
  if (wrong.length > 0 || declared.size !== Object.keys(hashes).length || lines.length !== declared.size) {
    throw new SnapshotProblem(
      `SHA256SUMS does not match ${wrong.map(([name]) => name).join(", ") || "the files in the archive"}`,
      "F28",
    );
  }
}

interface Meta {
  readonly size: number;
  readonly index: number;
  readonly term: number;
  readonly nodes: string[];
}

function parseMeta(text: string): Meta {
  let meta: Record<string, unknown>;
  try {
    meta = JSON.parse(text) as Record<string, unknown>;
  } catch {
    throw new SnapshotProblem("meta.json is not JSON", "F28");
  }
  const number = (key: string): number => {
    const value = meta[key];
    if (typeof value !== "number" || !Number.isSafeInteger(value) || value < 0)
      throw new SnapshotProblem(`meta.json has no number "${key}"`, "F28");
    return value;
  };
  const servers = (meta["Configuration"] as { Servers?: unknown } | null | undefined)?.Servers;
  const nodes = Array.isArray(servers)
    ? servers.slice(0, 100).map((one: { ID?: unknown }) => String(one?.ID ?? "?").slice(0, 100))
    : [];
  return { size: number("Size"), index: number("Index"), term: number("Term"), nodes };
}

function toSnapshotProblem(error: unknown): Error {
  if (error instanceof SnapshotProblem) return error;
  if (error instanceof TarProblem) return new SnapshotProblem(error.message, "F28");
  const code = (error as { code?: unknown }).code;
  // zlib error codes, such as Z_DATA_ERROR and Z_BUF_ERROR, mean that the file is not gzip, is damaged, or is
  // truncated.
  if (typeof code === "string" && code.startsWith("Z_"))
    return new SnapshotProblem(`the snapshot is not a complete, valid gzip file (${code})`, "F28");
  return error as Error;
}
