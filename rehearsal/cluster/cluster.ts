import { existsSync } from "node:fs";
import { kubeClient } from "../../components/cluster/kubeClient.ts";
import { KubeConfig } from "../../components/cluster/kubernetesLibrary.ts";
import { cacheDir } from "../tools/cache.ts";
import { uncordonFaultNodes, healMachine, removeFullDisks } from "./healMachine.ts";
import { toolOf, type OpenBaoBuild } from "./openBaoBuild.ts";
import { takeLock } from "../tools/lock.ts";
import { ensureTools } from "../tools/tools.ts";
import { Api } from "./api.ts";
import { bringUp, clusterSpecs } from "./bringUp.ts";
import { apiIsReady, dnsAnswers, listPods, readyNodes, type PodStatus } from "./health.ts";
import { DEFAULT_BUILDS } from "./imageSpecs.ts";
import { clusterDir, HOST_ADDRESS, kubeconfigPath } from "./layout.ts";
import { isAlive } from "./processes.ts";
import type { Log } from "./run.ts";
import { nodesOf, readState, type ClusterState } from "./state.ts";
import { removeCluster } from "./teardown.ts";

export { auditLogPath, kubeconfigPath, volumesDir } from "./layout.ts";

/** The state of the rehearsal cluster, as reported by `status`. */
export interface ClusterStatus {
  /**
   * `up`: every component responds. `partial`: the cluster needs repair by the `up` command. `down`: no
   * cluster exists.
   */
  readonly state: "up" | "partial" | "down";
  readonly apiReady: boolean;
  readonly dnsAnswers: boolean;
  readonly nodes: readonly { readonly name: string; readonly address: string; readonly ready: boolean }[];
  readonly processes: readonly { readonly name: string; readonly pid: number; readonly alive: boolean }[];
  readonly pods: readonly PodStatus[];
}

/** Every binary that the cluster runs or calls, besides OpenBao. */
const TOOLS = [
  "kube-apiserver",
  "kubelet",
  "kube-controller-manager",
  "kube-scheduler",
  "kube-proxy",
  "coredns",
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
];

/** Lists the binaries that a cluster with these OpenBao builds needs. A build with its own binary needs no tool. */
export function clusterBinaries(builds: readonly OpenBaoBuild[]): string[] {
  return [
    ...TOOLS,
    ...builds.filter(({ binary }) => binary === undefined).map(toolOf),
    ...(builds.some(({ ubi }) => ubi === true) ? ["gawk"] : []),
  ];
}

/**
 * Starts the rehearsal cluster. A running cluster is left unchanged, and an incomplete or partly failed
 * cluster is repaired.
 * @param builds the OpenBao builds for which every node gets an image
 * @param nodes the number of nodes for a new cluster, three by default. An existing cluster with fewer nodes
 * is recreated.
 * @throws Error if this machine cannot run the cluster, or if a component does not start before its timeout
 */
export async function up(
  log: Log,
  builds: readonly OpenBaoBuild[] = DEFAULT_BUILDS,
  nodes?: ClusterState["nodes"],
): Promise<void> {
  requireRootOnLinux();
  // Bypass any HTTP proxy that this machine uses for packages, because the proxy cannot reach the cluster's
  // addresses.
  const { NO_PROXY, no_proxy: lower } = process.env;
  process.env["NO_PROXY"] = [NO_PROXY || lower, HOST_ADDRESS].filter(Boolean).join(",");
  await ensureTools(log, clusterBinaries(builds));
  await withClusterLock(log, async () => {
    // Undo any injected faults that a killed fault test left behind.
    await healMachine();
    await bringUp(log, builds, nodes);
    await healNodes();
  });
}

/**
 * Repairs the cluster with `up` if one of its processes has exited. If all processes are alive, nothing else
 * is checked.
 */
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
    await uncordonFaultNodes(kube);
  } finally {
    kube.close();
  }
}

/** Removes the cluster and everything that it left on the machine. Built images stay in the cache. */
export async function down(log: Log): Promise<void> {
  requireRootOnLinux();
  await withClusterLock(log, async () => {
    // A killed fault test may have left full file systems mounted. They are outside the cluster's folder, so
    // they are unmounted separately.
    await removeFullDisks();
    await removeCluster(log);
  });
}

/** Reports the state of the cluster without changing anything. */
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

async function withClusterLock(log: Log, work: () => Promise<void>): Promise<void> {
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
