// Decides whether the lock that has stopped `pulumi up` belongs to a process that is known to be dead.
// A lock names only a host and a process id. That proves nothing, because containers can share a host name without
// seeing each other's processes. So there must also be a trace of that run which names this machine's PID namespace.
import { appendFileSync, existsSync, readFileSync } from "node:fs";
import { hostname, uptime } from "node:os";
import { join } from "node:path";
import type { JournalEntry } from "../../cluster/journal.ts";
import { isDeadLocalProcess, processExists, runIdentity } from "../../cluster/lease.ts";
import { clean } from "../../text/text.ts";
import { pulumi, stackCommandLine } from "../../config/commands.ts";
import { prose } from "../../text/prose.ts";
import { createIgnoredFolder } from "../../local/gitIgnore.ts";

export interface StackLock {
  readonly url: string;
  readonly host: string;
  readonly pid: number;
  /** RFC 3339. */
  readonly time: string;
}

/** A process, as `runIdentity` names it, and a time at which it was running. */
type Trace = Pick<JournalEntry, "holder" | "time">;

const UPDATES_FILE = "updates";
/** How long after its start Pulumi is expected to have locked the stack. */
const LOCKING_MS = 60_000;

/**
 * Returns the locks that Pulumi's error lists, or undefined for any other error. The list is empty if not every
 * owner is known, as with Pulumi Cloud.
 */
export function parseLocks(error: string): StackLock[] | undefined {
  if (/^error: .*Another update is currently in progress/m.test(error)) return [];
  const count = /^error: .*the stack is currently locked by (\d+) lock/m.exec(error)?.[1];
  if (count === undefined) return undefined;
  const locks = [...error.matchAll(/^ +(\S+): created by .*@(\S+) \(pid (\d+)\) at ([\dTZ:+-]+)/gm)].map(
    ([, url = "", host = "", pid, time = ""]) => ({ url, host, pid: Number(pid), time }),
  );
  return locks.length === Number(count) ? locks : [];
}

/** Notes in `folder` that this command has started `pulumi up` as process `pid`. */
export function recordUpdate(folder: string, pid: number): void {
  try {
    createIgnoredFolder(folder);
    appendFileSync(join(folder, UPDATES_FILE), `${new Date().toISOString()} ${runIdentity(pid)}\n`);
  } catch {
    // Pulumi is running already. Without the note, its lock may have to be removed by hand.
  }
}

export function recordedUpdates(folder: string): Trace[] {
  const file = join(folder, UPDATES_FILE);
  const lines = (existsSync(file) ? readFileSync(file, "utf8") : "").matchAll(/^(\S+) (.+)$/gm);
  return [...lines].map(([, time = "", holder = ""]) => ({ time, holder }));
}

/** @param journal has the traces of plain `pulumi up`, which `updates` lacks */
export function isDeadLock(lock: StackLock, updates: readonly Trace[], journal: readonly Trace[]): boolean {
  if (lock.host !== hostname()) return false;
  const lockedAt = Date.parse(lock.time);
  const own = updates.findLast(
    ({ holder, time }) =>
      holder.includes(`/${lock.pid}-`) && Math.abs(Date.parse(time) - lockedAt) < LOCKING_MS,
  );
  if (own !== undefined && isDeadLocalProcess(own.holder)) return true;
  if (processExists(lock.pid)) return false;
  if (lock.url.startsWith("file:") && lockedAt < Date.now() - uptime() * 1000) return true;
  // The lock's time is rounded down to a second, in which the run before it may have written its last entry.
  const since = journal.filter(({ time }) => Date.parse(time) >= lockedAt + 1000);
  return since.length > 0 && since.every(({ holder }) => isDeadLocalProcess(holder));
}

/** Says what to do about locks that were not removed. */
export function lockAdvice(locks: readonly StackLock[], stack: string): string[] {
  const owners = locks
    .map(({ pid, host, time }) => `process ${pid} on ${clean(host)} at ${time}`)
    .join(" and ");
  const locked = `No stage and no rollback can run yet, because Pulumi's stack was locked by ${owners || "another run"}.`;
  const advice =
    "That run may still be active. Let it finish. If you are sure that it has ended, remove its lock first:";
  return [...prose(`${locked} ${advice}`), `  ${stackCommandLine(pulumi("cancel"), stack)}`];
}
