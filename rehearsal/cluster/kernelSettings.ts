import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ClusterState } from "./state.ts";

/** The kernel settings that a kubelet changes when it starts (pkg/kubelet/cm, setupKernelTunables). */
const CHANGED_BY_KUBELET = [
  "vm/overcommit_memory",
  "vm/panic_on_oom",
  "kernel/panic",
  "kernel/panic_on_oops",
  "kernel/keys/root_maxkeys",
  "kernel/keys/root_maxbytes",
];

/** Folders that containerd and the kubelet use regardless of their configuration. */
const FIXED_FOLDERS = ["/run/containerd", "/var/lib/kubelet", "/var/log/containers", "/var/lib/cni"];

/**
 * Records the kernel settings, and which folders do not exist yet, before the cluster changes them. Values
 * that are already recorded are kept.
 */
export function recordMachine(state: ClusterState): void {
  for (const name of CHANGED_BY_KUBELET) {
    if (name in state.kernelSettings || !existsSync(`/proc/sys/${name}`)) continue;
    state.kernelSettings[name] = readFileSync(`/proc/sys/${name}`, "utf8").trim();
  }
  for (const folder of [...FIXED_FOLDERS, "/run/netns"]) {
    if (!existsSync(folder) && !state.madeFolders.includes(folder)) state.madeFolders.push(folder);
  }
}

/** Restores the recorded kernel settings and removes the folders that the cluster created. */
export function restoreMachine(state: ClusterState): void {
  for (const [name, value] of Object.entries(state.kernelSettings)) {
    if (readFileSync(`/proc/sys/${name}`, "utf8").trim() !== value) writeFileSync(`/proc/sys/${name}`, value);
  }
  for (const folder of state.madeFolders.filter((name) => FIXED_FOLDERS.includes(name))) {
    // The user's own containerd may have started in the meantime. In that case its folder must not be
    // removed.
    if (!existsSync(join(folder, "containerd.sock"))) rmSync(folder, { recursive: true, force: true });
  }
}
