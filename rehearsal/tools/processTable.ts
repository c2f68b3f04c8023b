// What runs on this machine: by /proc where there is one, and by `ps` elsewhere, as on macOS.
import { spawnSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync } from "node:fs";

/** True where /proc lists the processes. */
export function hasProc(proc = "/proc"): boolean {
  return existsSync(`${proc}/self/stat`);
}

/** The command line of a process. One that has ended has none of its own, also before its parent collects it. */
export function commandOf(pid: number, proc = "/proc"): string {
  return hasProc(proc) ? readIfThere(`${proc}/${pid}/cmdline`) : ps("-ww", "-o", "args=", "-p", String(pid));
}

/** The children of a process, their children, and so on. */
export function descendants(root: number, proc = "/proc"): number[] {
  const all = parents(proc);
  const below = (pid: number): number[] =>
    all.flatMap(([child, parent]) => (parent === pid && child !== pid ? [child, ...below(child)] : []));
  return below(root);
}

function parents(proc: string): (readonly [pid: number, parent: number])[] {
  if (!hasProc(proc)) {
    const lines = ps("-A", "-o", "pid=", "-o", "ppid=").matchAll(/(\d+) +(\d+)/g);
    return [...lines].map(([, pid, parent]) => [Number(pid), Number(parent)]);
  }
  return readdirSync(proc)
    .filter((entry) => /^\d+$/.test(entry))
    .map((pid) => {
      const stat = readIfThere(`${proc}/${pid}/stat`);
      return [Number(pid), Number(stat.slice(stat.lastIndexOf(")") + 2).split(" ")[1] ?? NaN)];
    });
}

function ps(...args: string[]): string {
  return spawnSync("ps", args, { encoding: "utf8", timeout: 10_000 }).stdout ?? "";
}

/** A process may end at any time. */
function readIfThere(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}
