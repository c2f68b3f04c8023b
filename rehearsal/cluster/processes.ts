import { spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { closeSync, mkdirSync, openSync, readFileSync } from "node:fs";
import { systemCgroupFile } from "./cgroups.ts";
import { clusterDir } from "./layout.ts";
import { plainEnvironment } from "./run.ts";
import type { ClusterState, ProcessRecord } from "./state.ts";
import { waitFor } from "./waitFor.ts";

/** Kubernetes shares its cores with the migration, so it may use more memory to collect its garbage less often. */
const FEWER_COLLECTIONS = { GOGC: "300" };

/** A long-running program of the cluster. */
export interface ProcessSpec {
  readonly name: string;
  readonly argv: readonly string[];
  /** Network namespace to run in. @default the host's */
  readonly netns?: string;
  readonly environment?: Record<string, string>;
  readonly cwd?: string;
  /**
   * The content of the configuration and source files that the process reads. If any of it changes, the
   * process is restarted.
   */
  readonly inputs?: readonly string[];
}

/**
 * Returns the start time of a process in clock ticks since boot, or undefined if the process has exited or is
 * a zombie.
 */
export function processStartTime(pid: number): string | undefined {
  try {
    return parseStartTime(readFileSync(`/proc/${pid}/stat`, "utf8"));
  } catch {
    return undefined;
  }
}

/**
 * Reads the start time, field 22, from the text of /proc/PID/stat. The command name in field 2 may contain
 * spaces and parentheses.
 */
export function parseStartTime(stat: string): string | undefined {
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return fields[0] === "Z" || fields[0] === "X" ? undefined : fields[19];
}

export function isAlive(record: ProcessRecord | undefined): boolean {
  return record !== undefined && processStartTime(record.pid) === record.startTime;
}

/**
 * Returns a digest of a process's command, network namespace, environment, working directory and input files.
 */
export function commandDigest(spec: ProcessSpec): string {
  const parts = [spec.argv, spec.netns ?? "", spec.environment ?? {}, spec.cwd ?? "", spec.inputs ?? []];
  return createHash("sha256").update(JSON.stringify(parts)).digest("hex").slice(0, 16);
}

/** Returns true if the recorded process with this name is alive and was started from an identical spec. */
export function isRunning(state: ClusterState, spec: ProcessSpec): boolean {
  const record = state.processes[spec.name];
  return isAlive(record) && record?.command === commandDigest(spec);
}

export function processLog(name: string): string {
  return clusterDir("logs", `${name}.log`);
}

/**
 * Wraps a command in a shell that joins the cluster's cgroup and then executes the program, so the program
 * never runs outside that cgroup. nsenter also replaces itself with the program.
 * `ip netns exec` is not used because it also creates a mount namespace, in which containerd would not see
 * the kubelet's mounts.
 */
function wrapCommand(spec: ProcessSpec): readonly string[] {
  const enterNetns = spec.netns ? ["nsenter", `--net=/run/netns/${spec.netns}`, "--"] : [];
  return ["/bin/sh", "-c", 'echo $$ > "$0" && exec "$@"', systemCgroupFile(), ...enterNetns, ...spec.argv];
}

/**
 * Starts a detached process that keeps running after this one exits. Its output goes to a log file named
 * after the spec.
 */
export function startProcess(spec: ProcessSpec): ProcessRecord {
  mkdirSync(clusterDir("logs"), { recursive: true });
  const log = openSync(processLog(spec.name), "a", 0o600);
  try {
    const [file = "", ...args] = wrapCommand(spec);
    const child = spawn(file, args, {
      cwd: spec.cwd ?? "/",
      env: plainEnvironment({ ...FEWER_COLLECTIONS, ...spec.environment }),
      detached: true,
      stdio: ["ignore", log, log],
    });
    child.on("error", () => undefined);
    child.unref();
    const startTime = child.pid === undefined ? undefined : processStartTime(child.pid);
    if (child.pid === undefined || startTime === undefined) {
      throw new Error(`${spec.name} could not be started (${spec.argv[0]}). See ${processLog(spec.name)}.`);
    }
    return { pid: child.pid, startTime, command: commandDigest(spec) };
  } finally {
    closeSync(log);
  }
}

/** Stops a recorded process with SIGTERM, and with SIGKILL if it is still running after the grace period. */
export async function stopProcess(record: ProcessRecord | undefined, graceSeconds = 5): Promise<void> {
  if (!record || !isAlive(record)) return;
  signal(record.pid, "SIGTERM");
  const hasExited = () => Promise.resolve(!isAlive(record));
  await waitFor("process to end", graceSeconds, hasExited, 50).catch(() => signal(record.pid, "SIGKILL"));
  await waitFor(`process ${record.pid} to end after SIGKILL`, 10, hasExited, 50);
}

/** Returns the last lines of a process's log, for use in an error message. */
export function logTail(name: string, lines = 5): string {
  try {
    return readFileSync(processLog(name), "utf8").trim().split("\n").slice(-lines).join("\n");
  } catch {
    return "";
  }
}

/** Sends a signal to a process. It is not an error if the process has already exited. */
export function signal(pid: number, name: NodeJS.Signals): void {
  try {
    process.kill(pid, name);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
  }
}
