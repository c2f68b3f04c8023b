import { existsSync } from "node:fs";
import { Api } from "./api.ts";
import { bootstrapObjects } from "./bootstrapObjects.ts";
import { clusterPids, makeCgroups } from "./cgroups.ts";
import {
  apiServerSpec,
  controllerManagerSpec,
  etcdSpec,
  schedulerSpec,
  writeControlPlaneFiles,
} from "./controlPlane.ts";
import { listensForDevicePlugins } from "./devicePluginSocket.ts";
import { allNodesReady, apiIsReady, dnsAnswers } from "./health.ts";
import { buildImages, importImage, type BuiltImage } from "./images.ts";
import { COREDNS_IMAGE, imageSpecs, PAUSE_IMAGE, workloadImages } from "./imageSpecs.ts";
import { recordMachine } from "./kernelSettings.ts";
import { componentKubeconfig, writeKubeconfigs } from "./kubeconfigs.ts";
import { nodeLayouts, type NodeLayout } from "./layout.ts";
import { makeNetwork, networkExists, networkLeftovers } from "./network.ts";
import { containerdSocket, writeNodeFiles, containerdSpec, kubeletSpec, kubeProxySpec } from "./nodeFiles.ts";
import { makePki, RUNNER } from "./pki.ts";
import { isAlive, isRunning, logTail, startProcess, stopProcess, type ProcessSpec } from "./processes.ts";
import { run, type Log } from "./run.ts";
import { clearReady, isReady, standInSpecs } from "./standIns.ts";
import { currentBootId, emptyState, nodesOf, readState, writeState, type ClusterState } from "./state.ts";
import { removeCluster } from "./teardown.ts";
import type { OpenBaoBuild } from "./openBaoBuild.ts";
import { toolPath } from "../tools/tools.ts";
import { GiveUp, waitFor } from "./waitFor.ts";

/** The images that the cluster's own pods need. They are imported before the kubelet starts. */
const FIRST_IMAGES = [PAUSE_IMAGE, COREDNS_IMAGE];

/** Lists every long-running process of the cluster. */
export function clusterSpecs(state: Pick<ClusterState, "nodes">): ProcessSpec[] {
  return [
    etcdSpec(),
    apiServerSpec(),
    controllerManagerSpec(),
    schedulerSpec(),
    ...nodeSpecs(state),
    ...standInSpecs(),
  ];
}

/**
 * Starts the cluster, or repairs a partly running cluster, and imports an image of each OpenBao build. The
 * caller must own the cluster lock.
 * @param nodes the number of nodes for a new cluster, three by default. An existing cluster with fewer nodes
 * is recreated.
 */
export async function bringUp(
  log: Log,
  builds: readonly OpenBaoBuild[],
  nodes?: ClusterState["nodes"],
): Promise<void> {
  const started = Date.now();
  const state = await usableState(log, nodes);
  const isUp = state.phase === "up" && clusterSpecs(state).every((spec) => isRunning(state, spec));
  if (isUp && (await isClusterHealthy(state))) {
    // A cluster created by an earlier version of this project lacks the runner's kubeconfig. Only in that
    // case are the files rewritten, because a concurrent run may be reading them.
    if (!existsSync(componentKubeconfig(RUNNER))) {
      await makePki();
      writeKubeconfigs();
    }
    // An earlier run may have imported a different OpenBao binary, even under the same version number.
    const images = await buildImages(workloadImages(builds));
    await Promise.all(nodesOf(state).map((node) => ensureAllImported(state, node, images)));
    log("The rehearsal cluster is already up.");
    return;
  }
  state.phase = "starting";
  recordMachine(state);
  writeState(state);
  log("Creating certificates, network and cgroups ...");
  makeCgroups();
  await Promise.all([makePki(), makeNetwork()]);
  writeKubeconfigs();
  writeControlPlaneFiles();
  for (const node of nodeLayouts()) writeNodeFiles(node);
  await startAll(state, log, builds);
  state.phase = "up";
  writeState(state);
  log(`The rehearsal cluster is up (${((Date.now() - started) / 1000).toFixed(1)} s).`);
}

/**
 * Returns the recorded cluster state. If the cluster cannot be repaired, removes it and returns an empty
 * state.
 */
async function usableState(log: Log, nodes: ClusterState["nodes"]): Promise<ClusterState> {
  const state = readState();
  const why = reasonToRecreate(state, nodes);
  if (why) {
    log(`Recreating the cluster, because ${why}.`);
    await removeCluster(log);
  }
  return (why ? undefined : state) ?? { ...emptyState(currentBootId()), ...(nodes && { nodes }) };
}

function reasonToRecreate(state: ClusterState | undefined, nodes: ClusterState["nodes"]): string | undefined {
  if (!state) {
    const found = clusterPids().length > 0 || networkLeftovers().length > 0;
    return found ? "parts of an earlier cluster exist, but its state file does not" : undefined;
  }
  if (state.bootId !== currentBootId()) return "the machine was restarted";
  if (state.phase === "stopping") return "an earlier removal did not finish";
  if (state.nodes === 1 && nodes !== 1) return "it has one node, and three are needed";
  const alive = Object.values(state.processes).some(isAlive);
  if (!networkExists() && (alive || state.phase === "up")) return "its network is gone";
  return undefined;
}

async function isClusterHealthy(state: ClusterState): Promise<boolean> {
  const api = new Api();
  try {
    if (!standInSpecs().every(({ name }) => isReady(name))) return false;
    const all = await Promise.all([allNodesReady(api, nodesOf(state)), dnsAnswers()]);
    return all.every(Boolean);
  } catch {
    return false;
  } finally {
    api.close();
  }
}

async function startAll(state: ClusterState, log: Log, builds: readonly OpenBaoBuild[]): Promise<void> {
  log("Starting etcd, the API server and containerd ...");
  await ensureRunning(state, etcdSpec());
  await ensureRunning(state, apiServerSpec());
  for (const node of nodesOf(state)) await ensureRunning(state, containerdSpec(node));
  const api = new Api();
  try {
    const controlPlane = startControlPlane(state, api, log);
    // A failure is reported below, and must not count as unhandled while the images are built.
    controlPlane.catch(() => undefined);
    const images = await buildImages(imageSpecs(builds));
    let kubelets = controlPlane;
    const startInTurn = (node: NodeLayout) => (kubelets = kubelets.then(() => startKubelet(state, node)));
    await Promise.all([
      controlPlane,
      ...nodesOf(state).map((node) => startNode(state, node, images, startInTurn)),
    ]);
    log("Waiting for nodes, DNS and stand-ins ...");
    const specs = nodeSpecs(state);
    await waitRunning(state, "the nodes to be Ready", 60, specs, () => allNodesReady(api, nodesOf(state)));
    await waitRunning(state, "the cluster's DNS to answer", 60, specs, () => dnsAnswers());
    for (const spec of standInSpecs()) {
      await waitRunning(state, `the stand-in ${spec.name} to be ready`, 30, [spec], () =>
        Promise.resolve(isReady(spec.name)),
      );
    }
  } finally {
    api.close();
  }
}

function nodeSpecs(state: Pick<ClusterState, "nodes">): ProcessSpec[] {
  return nodesOf(state).flatMap((node) => [containerdSpec(node), kubeletSpec(node), kubeProxySpec(node)]);
}

async function startControlPlane(state: ClusterState, api: Api, log: Log): Promise<void> {
  const specs = [etcdSpec(), apiServerSpec()];
  await waitRunning(state, "the API server to be ready", 60, specs, () => apiIsReady(api));
  await ensureRunning(state, controllerManagerSpec());
  await ensureRunning(state, schedulerSpec());
  for (const { path, object } of bootstrapObjects()) await api.apply(path, object);
  for (const spec of standInSpecs()) {
    if (!isRunning(state, spec)) clearReady(spec.name);
    await ensureRunning(state, spec);
  }
  log("The API server is ready.");
}

async function startNode(
  state: ClusterState,
  node: NodeLayout,
  images: BuiltImage[],
  startKubeletInTurn: (node: NodeLayout) => Promise<void>,
): Promise<void> {
  const ctr = [toolPath("ctr"), "--address", containerdSocket(node), "version"];
  await waitRunning(state, `containerd of ${node.name}`, 30, [containerdSpec(node)], async () =>
    Boolean(await run(ctr)),
  );
  const isFirst = (image: BuiltImage) => FIRST_IMAGES.includes(image.name);
  await ensureAllImported(state, node, images.filter(isFirst));
  await startKubeletInTurn(node);
  await ensureRunning(state, kubeProxySpec(node));
  await ensureAllImported(
    state,
    node,
    images.filter((image) => !isFirst(image)),
  );
}

/**
 * Starts a kubelet and waits until it listens on the device plugin socket. Starting the next kubelet any
 * sooner could make the two conflict (see devicePluginSocket.ts).
 */
async function startKubelet(state: ClusterState, node: NodeLayout): Promise<void> {
  const spec = kubeletSpec(node);
  await ensureRunning(state, spec);
  const pid = state.processes[spec.name]?.pid ?? 0;
  await waitRunning(state, `${spec.name} to listen for device plugins`, 60, [spec], () =>
    Promise.resolve(listensForDevicePlugins(pid)),
  );
}

async function ensureAllImported(
  state: ClusterState,
  node: NodeLayout,
  images: readonly BuiltImage[],
): Promise<void> {
  const imported = (state.images[node.name] ??= {});
  for (const image of images) {
    if (imported[image.name] === image.key) continue;
    await importImage(node, image);
    imported[image.name] = image.key;
    writeState(state);
  }
}

async function ensureRunning(state: ClusterState, spec: ProcessSpec): Promise<void> {
  if (isRunning(state, spec)) return;
  await stopProcess(state.processes[spec.name]);
  state.processes[spec.name] = startProcess(spec);
  writeState(state);
}

/** Waits for a condition, but fails immediately if one of the processes in `specs` has exited. */
function waitRunning(
  state: ClusterState,
  what: string,
  seconds: number,
  specs: ProcessSpec[],
  ask: () => Promise<boolean>,
) {
  return waitFor(what, seconds, async () => {
    const dead = specs.find((spec) => !isAlive(state.processes[spec.name]));
    if (dead)
      throw new GiveUp(
        `${dead.name} exited while the rehearsal was waiting for ${what}. Its last output:\n${logTail(dead.name)}`,
      );
    return ask();
  });
}
