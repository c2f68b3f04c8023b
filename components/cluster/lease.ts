import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { readFileSync, readlinkSync } from "node:fs";
import { hostname, userInfo } from "node:os";
import { setTimeout as delay } from "node:timers/promises";
import { ownersOf } from "./fieldOwners.ts";
import { serverTime } from "./link/serverTime.ts";
import { KubeError, type KubeClient } from "./kubeClient.ts";
import type { KubeObject } from "./kubeObject.ts";
import { linkWatch } from "./link/linkWatch.ts";

/**
 * The name of the Kubernetes Lease that prevents two runs from working at the same time, even if they use
 * different Pulumi backends (F8-F10).
 */
export const LEASE_NAME = "openbao-raft-migration";

const DURATION_SECONDS = 30;
const RENEW_EVERY_MS = 8_000;
/** How long the Lease stays valid between two steps of a run, while no process renews it. */
const IDLE_SECONDS = 20;

export interface LeaseObject extends KubeObject {
  spec?: {
    holderIdentity?: string | null;
    leaseDurationSeconds?: number;
    acquireTime?: string;
    renewTime?: string;
    leaseTransitions?: number;
  };
}

/** Thrown when another run owns the Lease. */
export class LeaseHeld extends Error {
  override readonly name = "LeaseHeld";
}

/** The Lease as owned by this run. A step's clients check it before each write (access/underLease.ts). */
export interface OwnedLease {
  readonly holder: string;
  /**
   * The Lease's `leaseTransitions` when this run acquired it. The number increases whenever the holder
   * changes.
   */
  readonly value: number;
  /** @throws LeaseHeld if this run no longer owns the Lease. */
  assertHeld(): Promise<void>;
  /** In a step that needs the Helm release paused, `assertHeld` checks the pause, too. This one checks only the Lease. */
  readonly withoutPause?: OwnedLease;
}

/**
 * Returns the name under which this run owns the Lease: user, machine, process id and process start time. By
 * default the process is the parent that starts the steps, Pulumi's provider plugin, which lives for exactly
 * one `pulumi up`. The start time keeps the name unique when a pid is reused.
 * @param pid the process that represents the run. A run that consists of a single process passes its own pid
 */
export function runIdentity(pid = process.ppid, proc = "/proc"): string {
  const machine = localMachineId(proc) ?? hostname();
  return `${userName()}@${machine}/${pid}-${startTime(pid, proc)}`;
}

/**
 * Returns true if the Lease holder `holder` was a process on this machine, and that process has ended.
 * @param proc the mount point of the proc file system
 */
export function isDeadLocalProcess(holder: string, proc = "/proc"): boolean {
  const match = /@([^/]+)\/(\d+)-(\w+)$/.exec(holder);
  const here = localMachineId(proc);
  if (match === null || here === undefined || match[1] !== here) return false;
  // Without a start time, as on macOS, a reused pid cannot be detected, so any process with this pid counts
  // as the holder.
  if (match[3] === "unknown") return !processExists(Number(match[2]));
  const now = startTime(Number(match[2]), proc);
  return now !== "unknown" && now !== match[3];
}

/**
 * Returns an id for this machine and its PID namespace. The host name is not enough, because two containers
 * can share it without seeing each other's processes. Returns undefined if the namespace cannot be read. A
 * dead holder is then only detected when its Lease expires.
 */
function localMachineId(proc = "/proc"): string | undefined {
  const space = linuxPidNamespace(proc) ?? macBootId();
  return space && `${hostname()}#${createHash("sha256").update(space).digest("hex").slice(0, 12)}`;
}

function linuxPidNamespace(proc: string): string | undefined {
  try {
    const boot = readFileSync(`${proc}/sys/kernel/random/boot_id`, "utf8").trim();
    return `${boot} ${readlinkSync(`${proc}/self/ns/pid`)}`;
  } catch {
    return undefined;
  }
}

/**
 * Returns the id of the current boot on macOS. macOS has no PID namespaces, so the boot identifies the set of
 * process ids.
 */
function macBootId(): string | undefined {
  try {
    const env = { PATH: `${process.env["PATH"]}:/usr/sbin` };
    const boot = execFileSync("sysctl", ["-n", "kern.bootsessionuuid"], {
      env,
      stdio: "pipe",
      timeout: 5_000,
    });
    return boot.toString("utf8").trim() || undefined;
  } catch {
    return undefined;
  }
}

/**
 * Returns the user's name, or the uid if the user has no name, as in a container started with `docker run
 * --user`.
 */
function userName(): string {
  try {
    return userInfo().username;
  } catch {
    return String(process.getuid?.() ?? "unknown");
  }
}

/** Runs `work` while holding the Lease, renewing it meanwhile. @throws LeaseHeld */
export async function withLease<T>(
  kube: KubeClient,
  namespace: string,
  holder: string,
  work: (lease: OwnedLease) => Promise<T>,
): Promise<T> {
  const lease = new HeldLease(kube, namespace, holder);
  await lease.acquire();
  const link = linkWatch();
  // The renewal comes first, so that a run that has seen the Lease expire can no longer take it after the check.
  if (link !== undefined)
    link.confirmLease = () => lease.renew(DURATION_SECONDS).then(() => lease.assertHeld());
  const timer = setInterval(() => void lease.renew(DURATION_SECONDS), RENEW_EVERY_MS);
  try {
    return await work(lease);
  } finally {
    clearInterval(timer);
    await lease.renew(IDLE_SECONDS);
  }
}

class HeldLease implements OwnedLease {
  value = 0;
  private readonly collection: string;
  /** The Lease as this run last wrote it. Its uid and resourceVersion make a write fail if it has changed since. */
  private written: LeaseObject | undefined;
  private readonly kube: KubeClient;
  private readonly namespace: string;
  readonly holder: string;

  constructor(kube: KubeClient, namespace: string, holder: string) {
    this.kube = kube;
    this.namespace = namespace;
    this.holder = holder;
    this.collection = leasesPath(namespace);
  }

  async acquire(): Promise<void> {
    for (let attempt = 0; attempt < 5; attempt++) {
      const existing = await this.kube.find<LeaseObject>(`${this.collection}/${LEASE_NAME}`);
      if (existing !== undefined) await this.waitUntilFree(existing);
      if (await this.take(existing)) return;
    }
    throw new LeaseHeld(
      `the Lease "${LEASE_NAME}" was taken by other runs five times in a row. Wait until those runs have ended`,
    );
  }

  async assertHeld(): Promise<void> {
    const lease = await this.kube.find<LeaseObject>(`${this.collection}/${LEASE_NAME}`);
    const holder = lease?.spec?.holderIdentity;
    if (holder === this.holder && lease?.spec?.leaseTransitions === this.value) return;
    throw new LeaseHeld(
      `this run (${this.holder}) lost the Lease "${LEASE_NAME}" to ${holder ?? "nobody, since it was deleted"}, and stops here. Wait until no other run is active`,
    );
  }

  /**
   * Renews the Lease if this run still owns it. It never throws: if the Lease was lost, the next
   * `assertHeld()` reports that.
   */
  async renew(seconds: number): Promise<void> {
    try {
      if (this.written !== undefined) return await this.put(this.written, this.value, seconds);
    } catch (error) {
      this.written = undefined;
      // After a conflict, the Lease may still be this run's, because another of its steps may have renewed it.
      if (!(error instanceof KubeError && error.status === 409)) return;
    }
    try {
      const lease = await this.kube.find<LeaseObject>(`${this.collection}/${LEASE_NAME}`);
      const mine = lease?.spec?.holderIdentity === this.holder && lease.spec.leaseTransitions === this.value;
      if (lease !== undefined && mine) await this.put(lease, this.value, seconds);
    } catch {
      // Ignore the error. This method runs from a timer, where an exception would end the process in the
      // middle of a change.
    }
  }

  private async take(existing: LeaseObject | undefined): Promise<boolean> {
    try {
      if (existing === undefined) {
        this.value = 1;
        this.written = await this.kube.create<LeaseObject>(this.collection, {
          apiVersion: "coordination.k8s.io/v1",
          kind: "Lease",
          metadata: { name: LEASE_NAME },
          spec: { holderIdentity: this.holder, ...renewalFields(DURATION_SECONDS), leaseTransitions: 1 },
        });
      } else {
        const before = existing.spec?.leaseTransitions ?? 0;
        this.value = existing.spec?.holderIdentity === this.holder ? before : before + 1;
        await this.put(existing, this.value, DURATION_SECONDS);
      }
      return true;
    } catch (error) {
      if (error instanceof KubeError && error.status === 409) return false;
      throw error;
    }
  }

  private async put(lease: LeaseObject, transitions: number, seconds: number): Promise<void> {
    this.written = await this.kube.replace<LeaseObject>(`${this.collection}/${LEASE_NAME}`, {
      ...lease,
      spec: {
        ...lease.spec,
        holderIdentity: this.holder,
        ...renewalFields(seconds),
        leaseTransitions: transitions,
      },
    });
  }

  /** Returns how many milliseconds ago the API server recorded the last renewal, or 0 if that is not known. */
  private async timeSinceRenewal(lease: LeaseObject): Promise<number> {
    const renewed = Date.parse(ownersOf(lease, ["spec", "renewTime"])[0]?.time ?? "");
    if (Number.isNaN(renewed)) return 0;
    const now = Date.parse(await serverTime(this.kube, this.namespace).catch(() => ""));
    return Math.max(0, now - renewed || 0);
  }

  /**
   * Waits until the Lease is free, and throws LeaseHeld if another run renews it. The timestamps in the Lease
   * are ignored, because the clocks of two machines may differ. The Lease counts as expired once it has not
   * changed for its whole duration, measured by the API server's clock and then on this machine (F60).
   */
  private async waitUntilFree(existing: LeaseObject): Promise<void> {
    const holder = existing.spec?.holderIdentity;
    if (holder === undefined || holder === null || holder === "" || holder === this.holder) return;
    if (isDeadLocalProcess(holder)) return;
    const seconds = existing.spec?.leaseDurationSeconds ?? DURATION_SECONDS;
    const silentMs = await this.timeSinceRenewal(existing);
    const end = performance.now() + (seconds + 1) * 1000 - silentMs;
    while (performance.now() < end) {
      await delay(1000);
      const now = await this.kube.find<LeaseObject>(`${this.collection}/${LEASE_NAME}`);
      if (now === undefined || isDeadLocalProcess(holder)) return;
      if (now.metadata?.resourceVersion !== existing.metadata?.resourceVersion) {
        throw new LeaseHeld(
          `another run is in progress: ${now.spec?.holderIdentity ?? holder} renewed the Lease "${LEASE_NAME}" at ${now.spec?.renewTime ?? "?"}. Wait until that run has ended`,
        );
      }
    }
  }
}

export function leasePath(namespace: string): string {
  return `${leasesPath(namespace)}/${LEASE_NAME}`;
}

function leasesPath(namespace: string): string {
  return `/apis/coordination.k8s.io/v1/namespaces/${namespace}/leases`;
}

function renewalFields(seconds: number) {
  return { leaseDurationSeconds: seconds, renewTime: new Date().toISOString().replace("Z", "000Z") };
}

/**
 * Returns the start time of a process in clock ticks, read from /proc. Returns "ended" if the process does
 * not exist, and "unknown" if /proc does not provide the time.
 */
function startTime(pid: number, proc = "/proc"): string {
  try {
    const stat = readFileSync(`${proc}/${pid}/stat`, "utf8");
    // The command name may contain spaces and parentheses, so count the fields from the last closing
    // parenthesis.
    return stat.slice(stat.lastIndexOf(")") + 2).split(" ")[19] ?? "unknown";
  } catch {
    return process.platform === "linux" && !processExists(pid) ? "ended" : "unknown";
  }
}

/**
 * Returns true if a process exists. It sends signal 0, because /proc may hide the processes of other users
 * (hidepid).
 */
export function processExists(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== "ESRCH";
  }
}
