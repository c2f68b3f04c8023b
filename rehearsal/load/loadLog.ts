import type { ChangeAttempt } from "./client/changes.ts";
import type { TransitEvent } from "./client/encryption.ts";
import type { IdentityCheck } from "./client/identityToken.ts";

/** One HTTP attempt of the client load. Times are in milliseconds since the epoch. */
export interface Attempt {
  readonly op: "write" | "read";
  readonly sequence: number;
  /** Number of this try, starting at 1 (client/retries.ts). A Go client does not report its retries. */
  readonly try: number;
  readonly startMs: number;
  readonly endMs: number;
  readonly ok: boolean;
  /** HTTP status; 0 when no answer came. */
  readonly code: number;
  /**
   * The kind of failure: dns, refused, timeout, certificate, cut or status. A read that does not show the
   * acknowledged write has lost (no secret) or other-data (another value).
   */
  readonly why?: string;
  /** For a read, the sequence number of the acknowledged write that it must show. */
  readonly expects?: number;
  /** Set if the attempt used an open connection to a standby. */
  readonly onStandby?: true;
  /** The name of the Go client that made the request (objects/goClients.ts). */
  readonly client?: string;
}

/** The parsed log of a client load. The attempts are sorted by their end time. */
export interface LoadLog {
  /**
   * API path below which this load wrote, such as `secret/data/load/l7x2`. Empty if the log has no start
   * line.
   */
  readonly prefix: string;
  readonly attempts: readonly Attempt[];
  /** The attempts to write, delete and recreate items, in order. Absent for a client that only adds secrets. */
  readonly changes?: readonly ChangeAttempt[];
  /** What the client saw of the transit engine, in order. Absent for a client that does not encrypt. */
  readonly transit?: readonly TransitEvent[];
  /** The checks of the client's identity token, in order. Absent for a client that has none. */
  readonly identity?: readonly IdentityCheck[];
  /** The client's own count of acknowledged writes. Undefined if the log has no end line. */
  readonly counted?: number;
  /** Each Service that the Ingress has pointed to, in order. Empty if the client did not use an Ingress. */
  readonly roads?: readonly IngressBackend[];
  readonly pauses?: readonly Pause[];
}

/** A period in which the client's process did not run, for example because its virtual machine was paused. */
type Pause = Pick<Attempt, "startMs" | "endMs">;

/** The Service that the Ingress pointed to from the time `sinceMs`. */
export interface IngressBackend {
  readonly sinceMs: number;
  readonly service: string;
}

/**
 * A period without an acknowledged write, or without a successful read. It lasts from the end of one
 * successful attempt to the end of the next. Its length leaves out the client's own pauses (`pausedMs`).
 */
export interface Outage {
  readonly startMs: number;
  readonly endMs: number;
  readonly lengthMs: number;
}

/** The numbers of successful and failed write attempts in one time bucket. */
export interface Availability {
  /** Start of the bucket, milliseconds since 1970. */
  readonly atMs: number;
  readonly ok: number;
  readonly failed: number;
}

/** The totals of a client load, for the report. */
export interface LoadSummary {
  readonly acknowledged: number;
  /** Number of writes for which every try failed. */
  readonly failedWrites: number;
}

interface Line {
  o?: unknown;
  n?: unknown;
  t?: unknown;
  s?: unknown;
  e?: unknown;
  ok?: unknown;
  c?: unknown;
  why?: unknown;
  w?: unknown;
  onStandby?: unknown;
  client?: unknown;
  acknowledged?: unknown;
  prefix?: unknown;
  address?: unknown;
  attempt?: ChangeAttempt;
  event?: TransitEvent;
  check?: IdentityCheck;
}

/**
 * Parses the client's JSON lines. A duplicate line, from a reopened log stream, counts once. Lines that
 * cannot be parsed are skipped.
 */
export function parseLoadLog(lines: Iterable<string>): LoadLog {
  const attempts = new Map<string, Attempt>();
  const roads = new Map<number, IngressBackend>();
  const changes = new Map<number, ChangeAttempt>();
  const pauses = new Map<number, Pause>();
  const transit = new Map<string, TransitEvent>();
  const identity = new Map<string, IdentityCheck>();
  let counted: number | undefined;
  let prefix = "";
  for (const text of lines) {
    const line = parseLine(text);
    if (line?.o === "start" && typeof line.prefix === "string") prefix = line.prefix;
    if (line?.o === "end" && typeof line.acknowledged === "number") counted = line.acknowledged;
    if (line?.o === "road" && typeof line.s === "number" && typeof line.address === "string")
      roads.set(line.s, { sinceMs: line.s, service: line.address.replace(/\..*/, "") });
    if (line?.o === "pause" && typeof line.s === "number" && typeof line.e === "number")
      pauses.set(line.s, { startMs: line.s, endMs: line.e });
    if (line?.o === "change" && line.attempt !== undefined) changes.set(line.attempt.n, line.attempt);
    if (line?.o === "transit" && line.event !== undefined) transit.set(text, line.event);
    if (line?.o === "identity" && line.check !== undefined) identity.set(text, line.check);
    const attempt = line && attemptOf(line);
    if (attempt) attempts.set(`${attempt.op}/${attempt.sequence}/${attempt.try}/${attempt.startMs}`, attempt);
  }
  const ordered = [...attempts.values()].sort((a, b) => a.endMs - b.endMs || a.sequence - b.sequence);
  return {
    prefix,
    attempts: ordered,
    roads: [...roads.values()],
    ...(changes.size > 0 && { changes: [...changes.values()].sort((a, b) => a.n - b.n) }),
    ...(transit.size > 0 && { transit: [...transit.values()] }),
    ...(identity.size > 0 && { identity: [...identity.values()] }),
    ...(pauses.size > 0 && { pauses: [...pauses.values()] }),
    ...(counted !== undefined && { counted }),
  };
}

/** Sequence numbers of the acknowledged writes, in ascending order. */
export function acknowledgedSequences(log: LoadLog): number[] {
  const sequences = new Set(
    writes(log)
      .filter(({ ok }) => ok)
      .map(({ sequence }) => sequence),
  );
  return [...sequences].sort((a, b) => a - b);
}

/** Counts the writes that were acknowledged in a period. */
export function acknowledgedBetween(log: LoadLog, fromMs: number, toMs: number = Infinity): number {
  return writes(log).filter(({ ok, endMs }) => ok && endMs > fromMs && endMs < toMs).length;
}

/**
 * Returns every period of at least `minimumMs` without an acknowledged write or without a successful read,
 * longest first. A period at the end of the log lasts until the last attempt. Only periods that overlap
 * `fromMs` to `toMs` are returned; by default that is the whole log.
 */
export function outages(log: LoadLog, minimumMs: number, fromMs = -Infinity, toMs = Infinity): Outage[] {
  return [writes(log), log.attempts.filter(({ op }) => op === "read")]
    .flatMap(gapsOf)
    .map((gap) => ({ ...gap, lengthMs: gap.lengthMs - pausedMs(log, gap.startMs, gap.endMs) }))
    .filter((gap) => gap.lengthMs >= minimumMs && gap.endMs > fromMs && gap.startMs < toMs)
    .sort((a, b) => b.lengthMs - a.lengthMs);
}

function gapsOf(attempts: readonly Attempt[]): Outage[] {
  const first = attempts.reduce((earliest, { startMs }) => Math.min(earliest, startMs), Infinity);
  const last = attempts.at(-1)?.endMs;
  if (last === undefined) return [];
  const ends = [first, ...attempts.filter(({ ok }) => ok).map(({ endMs }) => endMs), last];
  return ends.slice(1).map((endMs, at) => ({ startMs: ends[at]!, endMs, lengthMs: endMs - ends[at]! }));
}

/**
 * Returns how much of a period the client itself stood still. That time says nothing about OpenBao. If a request
 * failed in the period, the result is 0, so that a pause cannot shorten a real outage.
 */
export function pausedMs({ attempts, pauses = [] }: LoadLog, fromMs: number, toMs: number): number {
  const overlap = ({ startMs, endMs }: Pause): number => Math.min(endMs, toMs) - Math.max(startMs, fromMs);
  const ms = pauses.reduce((sum, pause) => sum + Math.max(0, overlap(pause)), 0);
  return ms > 0 && attempts.every((attempt) => attempt.ok || overlap(attempt) < 0) ? ms : 0;
}

/** Returns the part of the log that these Go clients made. */
export function ofClients(log: LoadLog, names: readonly string[]): LoadLog {
  return { ...log, attempts: log.attempts.filter(({ client = "" }) => names.includes(client)) };
}

/** Returns the longest outage that overlaps `fromMs` to `toMs`. Its length is 0 if there is no attempt. */
export function longestOutage(log: LoadLog, fromMs = -Infinity, toMs = Infinity): Outage {
  return outages(log, 0, fromMs, toMs)[0] ?? { startMs: 0, endMs: 0, lengthMs: 0 };
}

/** Returns the first attempt of each request for which every try failed. */
export function failedRequests({ attempts }: LoadLog): Attempt[] {
  const idOf = ({ op, sequence }: Attempt) => `${op}/${sequence}`;
  const served = new Set(attempts.filter(({ ok }) => ok).map(idOf));
  return attempts.filter((attempt) => attempt.try === 1 && !served.has(idOf(attempt)));
}

/**
 * Counts the write attempts by their end time, in consecutive buckets of `bucketMs`. Empty buckets are
 * included.
 */
export function availability(log: LoadLog, bucketMs = 250): Availability[] {
  const all = writes(log);
  if (all.length === 0) return [];
  const bucketOf = (ms: number) => Math.floor(ms / bucketMs);
  const first = bucketOf(all[0]!.endMs);
  const counts = Array.from({ length: bucketOf(all.at(-1)!.endMs) - first + 1 }, () => ({
    ok: 0,
    failed: 0,
  }));
  for (const { endMs, ok } of all) counts[bucketOf(endMs) - first]![ok ? "ok" : "failed"]++;
  return counts.map((count, at) => ({ atMs: (first + at) * bucketMs, ...count }));
}

/** Counts the acknowledged and the failed writes of a client load. */
export function summarise(log: LoadLog): LoadSummary {
  const passed = acknowledgedSequences(log).length;
  const tried = new Set(writes(log).map(({ sequence }) => sequence)).size;
  return { acknowledged: passed, failedWrites: tried - passed };
}

function writes(log: LoadLog): Attempt[] {
  return log.attempts.filter(({ op }) => op === "write");
}

function parseLine(text: string): Line | undefined {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === "object" && value !== null ? value : undefined;
  } catch {
    // A broken stream can cut a line in the middle. The whole line appears again when the stream is reopened.
    return undefined;
  }
}

function attemptOf(line: Line): Attempt | undefined {
  const { o, n, t, s, e, ok, c, why, w, onStandby, client } = line;
  if ((o !== "W" && o !== "R") || typeof ok !== "boolean") return undefined;
  if (typeof n !== "number" || typeof t !== "number" || typeof s !== "number") return undefined;
  if (typeof e !== "number" || typeof c !== "number") return undefined;
  const op = o === "W" ? "write" : "read";
  const details = {
    ...(typeof why === "string" && { why }),
    ...(typeof w === "number" && { expects: w }),
    ...(onStandby === true && { onStandby: true as const }),
    ...(typeof client === "string" && { client }),
  };
  return { op, sequence: n, try: t, startMs: s, endMs: e, ok, code: c, ...details };
}
