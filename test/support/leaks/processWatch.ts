import { closeSync, openSync, readdirSync, readSync } from "node:fs";
import { basename } from "node:path";
import type { ProcessText } from "../../../rehearsal/claims/leaks/leakedPlaces.ts";

export interface ProcessWatch {
  /** Scans the processes now, in addition to the periodic scans. */
  look(): void;
  /**
   * Ends the watch.
   * @returns every distinct argument list and environment entry, once for each host
   * @throws Error if they exceeded `maxLength`, so that some were not kept
   */
  stop(): Promise<readonly ProcessText[]>;
}

export interface ProcessWatchOptions {
  /** A cgroup whose processes are also watched, because a container is not a descendant of the test. */
  readonly cgroup?: string;
  /** The milliseconds between two scans. @default 20 */
  readonly everyMs?: number;
  /** The time in milliseconds. @default the machine's */
  readonly now?: () => number;
  /** The limit for the kept text, in characters. @default 64 million */
  readonly maxLength?: number;
}

/**
 * Between fork and exec, a process still shows its parent's arguments. So every scan checks a process of up
 * to this age.
 */
const YOUNG_MS = 3000;
/**
 * An older process is read once in this many scans. Reading all of them in every scan would take a tenth of a
 * core.
 */
const OLD_EVERY = 20;
const HOST = "HOSTNAME=";

/**
 * Scans a process and its descendants periodically, and keeps their arguments and environments. A descendant
 * stays watched after its parent has died. The watch can miss a process that lives shorter than one scan, and
 * an exec by a process older than 3 s that then ends within 20 scans.
 */
export function watchProcesses(root: number, options: ProcessWatchOptions = {}): ProcessWatch {
  const { cgroup, everyMs = 20, maxLength = 64_000_000, now = Date.now } = options;
  const kept = new Map<string, Map<string, string>>();
  const ours = new Map<number, Ours>([[root, { since: now() }]]);
  const others = new Set<number>();
  let length = 0;
  let full = false;
  let looks = 0;
  let newest = "";

  const keep = (host: string, text: string, where: () => string): void => {
    const here = kept.get(host) ?? new Map<string, string>();
    kept.set(host, here);
    if (text === "" || here.has(text)) return;
    if (length + text.length > maxLength) full = true;
    else {
      here.set(text, where());
      length += text.length;
    }
  };
  const look = (): void => {
    // A process can join the cgroup after it has started, so the unwatched processes are classified again
    // from time to time.
    const again = cgroup !== undefined && looks % OLD_EVERY === 0;
    if (again) others.clear();
    const last = lastNumber();
    if (again || last !== newest) sort(living(), { ours, others, cgroup }, now());
    newest = last;
    looks++;
    for (const [pid, one] of ours) {
      // The pid spreads the older processes over the scans.
      const turn = (looks + pid) % OLD_EVERY === 0;
      if (!turn && now() - one.since > YOUNG_MS) continue;
      const at = wordsAt(pid);
      if (!turn && at === one.wordsAt) continue;
      one.wordsAt = at;
      const words = read(`${pid}/cmdline`);
      const argv = words.replaceAll("\0", " ").trim();
      const name = basename(words.split("\0")[0] ?? "");
      const entries = read(`${pid}/environ`).split("\0");
      const host = entries.find((entry) => entry.startsWith(HOST))?.slice(HOST.length) ?? "";
      keep(host, argv, () => `arguments of ${name} (process ${pid})`);
      for (const entry of entries)
        keep(host, entry, () => `${entry.split("=")[0]} in the environment of ${name} (process ${pid})`);
    }
  };
  look();
  const timer = setInterval(look, everyMs);
  return {
    look,
    stop: async () => {
      clearInterval(timer);
      if (full)
        throw new Error(
          `what the processes showed did not fit into ${maxLength} characters, expected all of it; raise maxLength`,
        );
      const words = [...kept].flatMap(([host, here]) =>
        [...here].map(([text, where]) => ({ where, text, host })),
      );
      return await Promise.resolve(words);
    },
  };
}

interface Ours {
  /** The time in milliseconds at which it was first seen. */
  readonly since: number;
  /** The addresses of its arguments and environment when they were last read. */
  wordsAt?: string;
}

interface Known {
  readonly ours: Map<number, Ours>;
  readonly others: Set<number>;
  readonly cgroup: string | undefined;
}

/**
 * Classifies each new process by its parent and its cgroup, and forgets dead processes, whose pids can be
 * reused.
 */
function sort(alive: readonly number[], { ours, others, cgroup }: Known, time: number): void {
  const living = new Set(alive);
  for (const known of [ours, others]) for (const pid of known.keys()) if (!living.has(pid)) known.delete(pid);
  const isOurs = (pid: number, depth = 0): boolean => {
    if (ours.has(pid)) return true;
    if (others.has(pid) || !living.has(pid) || depth > 64) return false;
    const stat = read(`${pid}/stat`);
    const parent = Number(stat.slice(stat.lastIndexOf(")") + 2).split(" ")[1]);
    const found = isOurs(parent, depth + 1) || (cgroup !== undefined && isIn(cgroup, pid));
    if (found) ours.set(pid, { since: time });
    else others.add(pid);
    return found;
  };
  for (const pid of alive) isOurs(pid);
}

/** Returns true if the process is in the cgroup or below it, in any hierarchy. */
function isIn(cgroup: string, pid: number): boolean {
  return read(`${pid}/cgroup`)
    .split("\n")
    .some((line) => line.split(":").slice(2).join(":").split("/").includes(cgroup));
}

function living(): number[] {
  return readdirSync("/proc")
    .filter((name) => /^\d+$/.test(name))
    .map(Number);
}

/** Returns the newest pid. While it stays the same, no process has been started (proc(5), loadavg). */
function lastNumber(): string {
  return read("loadavg").split(" ")[4] ?? "";
}

/** The addresses of its arguments and environment, which each exec changes (proc(5), stat, fields 48 to 51). */
function wordsAt(pid: number): string {
  return read(`${pid}/stat`).split(" ").slice(-5, -1).join(" ");
}

/** All reads share one buffer, because a watch reads thousands of files a second. */
const buffer = Buffer.alloc(65_536);

function read(file: string): string {
  let descriptor: number | undefined;
  try {
    descriptor = openSync(`/proc/${file}`, "r");
    let text = "";
    for (let size; (size = readSync(descriptor, buffer)) > 0;) text += buffer.toString("latin1", 0, size);
    return text;
  } catch {
    // The process has ended in the meantime, or belongs to another user.
    return "";
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}
