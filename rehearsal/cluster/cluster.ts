import { existsSync } from "node:fs";
import { kubeClient } from "../../components/cluster/kubeClient";
import { KubeConfig } from "../../components/cluster/kubernetesLibrary";
import { cacheDir } from "../tools/cache";
import { uncordonOurs, healMachine, removeFullDisks } from "./healMachine";
import type { OpenBaoBuild } from "./openBaoBuild";
import { takeLock } from "../tools/lock";
import { ensureTools } from "../tools/tools";
import { Api } from "./api";
import { bringUp, clusterSpecs } from "./bringUp";
import { apiIsReady, dnsAnswers, listPods, readyNodes, type PodStatus } from "./health";
import { DEFAULT_BUILDS } from "./imageSpecs";
import { clusterDir, HOST_ADDRESS, kubeconfigPath } from "./layout";
import { isAlive } from "./processes";
import type { Log } from "./run";
import { nodesOf, readState, type ClusterState } from "./state";
import { removeCluster } from "./teardown";

export { auditLogPath, kubeconfigPath, volumesDir } from "./layout";

/** What `status` finds out. */
export interface ClusterStatus {
  /** `up`: everything answers. `partial`: `up` would repair it. `down`: there is none. */
  readonly state: "up" | "partial" | "down";
  readonly apiReady: boolean;
  readonly dnsAnswers: boolean;
  readonly nodes: readonly { readonly name: string; readonly address: string; readonly ready: boolean }[];
  readonly processes: readonly { readonly name: string; readonly pid: number; readonly alive: boolean }[];
  readonly pods: readonly PodStatus[];
}

/** Every binary that the cluster runs or calls, besides OpenBao. */
const TOOLS = [
  ...["kube-apiserver", "kubelet", "kube-controller-manager", "kube-scheduler", "kube-proxy", "coredns"],
  ...[
    "etcd",
    "containerd",
    "ctr",
    "runc",
    "bridge",
    "busybox",
    "conntrack",
    "ipset",
    "iptables",
    "nft",
    "ip",
    "socat",
    "openssl",
  ],
];

/** What has to be there for a cluster with these builds of OpenBao; one that brings its binary needs none built. */
export function clusterBinaries(builds: readonly OpenBaoBuild[]): string[] {
  return [
    ...TOOLS,
    ...(builds.every(({ binary }) => binary !== undefined) ? [] : ["bao"]),
    ...(builds.some(({ ubi }) => ubi === true) ? ["bash-static"] : []),
  ];
}

/**
 * Brings the cluster up; one that is up already is left as it is, a half-made or partly dead one is repaired.
 * @param builds its nodes have an image of each
 * @param nodes of a new cluster; one that has fewer is made anew. @default three
 * @throws when the machine cannot run it, or a part does not come up in its time.
 */
export async function up(
  log: Log,
  builds: readonly OpenBaoBuild[] = DEFAULT_BUILDS,
  nodes?: ClusterState["nodes"],
): Promise<void> {
  requireRootOnLinux();
  // A proxy that this machine needs for packages reaches no address of the cluster.
  const { NO_PROXY, no_proxy: lower } = process.env;
  process.env["NO_PROXY"] = [NO_PROXY || lower, HOST_ADDRESS].filter(Boolean).join(",");
  await ensureTools(log, clusterBinaries(builds));
  await locked(log, async () => {
    // Of a campaign that was killed.
    await healMachine();
    await bringUp(log, builds, nodes);
    await healNodes();
  });
}

/** Repairs a cluster of which a program has ended, as `up` does; where all run, nothing is looked at. */
export async function startDeadPrograms(): Promise<void> {
  const state = readState();
  if (state === undefined || clusterSpecs(state).every(({ name }) => isAlive(state.processes[name]))) return;
  await up(() => undefined, undefined, state.nodes);
}

async function healNodes(): Promise<void> {
  const config = new KubeConfig();
  config.loadFromFile(kubeconfigPath());
  const kube = kubeClient(config);
  try {
    await uncordonOurs(kube);
  } finally {
    kube.close();
  }
}

/** Removes the cluster and everything that it left on the machine. Built images stay in the cache. */
export async function down(log: Log): Promise<void> {
  requireRootOnLinux();
  await locked(log, async () => {
    // Of a campaign that was killed: they lie outside the cluster's folder.
    await removeFullDisks();
    await removeCluster(log);
  });
}

/** Looks at the cluster and changes nothing. */
export async function status(): Promise<ClusterStatus> {
  const recorded = readState();
  const none = { apiReady: false, dnsAnswers: false, nodes: [], processes: [], pods: [] };
  if (!recorded) return { state: existsSync(clusterDir()) ? "partial" : "down", ...none };
  const processes = clusterSpecs(recorded).map(({ name }) => {
    const record = recorded.processes[name];
    return { name, pid: record?.pid ?? 0, alive: isAlive(record) };
  });
  if (!existsSync(kubeconfigPath())) return { state: "partial", ...none, processes };
  const api = new Api();
  try {
    const apiReady = await apiIsReady(api).catch(() => false);
    const ready = await readyNodes(api).catch((): string[] => []);
    const nodes = nodesOf(recorded).map(({ name, address }) => ({
      name,
      address,
      ready: ready.includes(name),
    }));
    const dns = await dnsAnswers();
    const pods = await listPods(api).catch((): PodStatus[] => []);
    const good =
      recorded.phase === "up" &&
      apiReady &&
      dns &&
      [...nodes.map((n) => n.ready), ...processes.map((p) => p.alive)].every(Boolean);
    return { state: good ? "up" : "partial", apiReady, dnsAnswers: dns, nodes, processes, pods };
  } finally {
    api.close();
  }
}

function requireRootOnLinux(): void {
  if (process.platform === "linux" && process.getuid?.() === 0) return;
  throw new Error(
    `The rehearsal cluster needs root on Linux (found: ${process.platform}, user id ${process.getuid?.() ?? "none"}). ` +
      `Run it as root, or rehearse on a cluster of your own with --context.`,
  );
}

async function locked(log: Log, work: () => Promise<void>): Promise<void> {
  const release = await takeLock(cacheDir("cluster.lock"), {
    onWait: (holder) => log(`Process ${holder.pid} is working on the cluster; waiting for it ...`),
    timeoutMs: 600_000,
  });
  try {
    await work();
  } finally {
    release();
  }
}
