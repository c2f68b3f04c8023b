// Reads the listeners of a server's pod from Kubernetes, so that they are known before anything connects to them.
import type { V1Pod } from "@kubernetes/client-node";
import { CONFIG_KEY, configMapName } from "../chart/objects.ts";
import { at } from "../cluster/fields.ts";
import { KubeError, type KubeReader } from "../cluster/kubeClient.ts";
import type { KubeObject } from "../cluster/kubeObject.ts";
import { configMapsPath, podsPath } from "../cluster/paths.ts";
import type { ServerConfig } from "./config/configBlocks.ts";
import { readConfigFiles } from "./config/configFiles.ts";
import { forwardedListener } from "./config/forwardedListener.ts";
import { ServerConfigError } from "./config/hclTokens.ts";
import { mergedConfig } from "./config/mergedConfig.ts";
import { admittedPeers, deniesPeer, describeDenial } from "./config/proxyProtocol.ts";
import type { TrustedServer } from "./podTrust.ts";

export interface PodConfig {
  readonly pod: V1Pod | undefined;
  readonly configMap: KubeObject | undefined;
  /** False if the server has a config file that cannot be read. */
  readonly isComplete: boolean;
  /** Applies `read` to the merged config. Returns undefined if that cannot be parsed. */
  readonly view: <T>(read: (config: ServerConfig) => T) => T | undefined;
}

/** Reads the config with which a server's pod would start now. */
export async function readPodConfig(
  kube: KubeReader,
  { namespace, release }: TrustedServer,
  name: string,
): Promise<PodConfig> {
  const [pod, configMap] = await Promise.all([
    kube.find<V1Pod & KubeObject>(`${podsPath(namespace)}/${name}`),
    kube.find<KubeObject>(configMapsPath(namespace, configMapName(release))),
  ]);
  const files = await readConfigFiles(kube, namespace, pod?.spec).catch((error: unknown) => {
    if (error instanceof KubeError && error.status === 403) return undefined;
    throw error;
  });
  const texts = (files ?? []).flatMap(({ text }) => text ?? []);
  const own = at(configMap, "data", CONFIG_KEY);
  const view: PodConfig["view"] = (read) => {
    try {
      return read(mergedConfig([typeof own === "string" ? own : "", ...texts]));
    } catch (error) {
      if (error instanceof ServerConfigError) return undefined;
      throw error;
    }
  };
  return { pod, configMap, isComplete: texts.length === files?.length, view };
}

/** Thrown in place of opening a port-forward that would close the server's listener. */
export class LoopbackDenied extends Error {
  override readonly name = "LoopbackDenied";
  readonly peer: string;

  constructor(peer: string) {
    super(describeDenial(`${peer}, from which a port-forward connects`));
    this.peer = peer;
  }
}

/** @throws LoopbackDenied if the pod's config denies a port-forward to port 8200 */
export async function requireLoopbackAdmitted(
  kube: KubeReader,
  server: TrustedServer,
  name: string,
): Promise<void> {
  const { pod, view } = await readPodConfig(kube, server, name).catch((error: Error) => {
    throw new Error(`the pod or its server config cannot be read: ${error.message}`);
  });
  if (pod === undefined) throw new Error("the pod does not exist");
  const listener = view(forwardedListener);
  if (listener !== undefined && deniesPeer(admittedPeers(listener.block), listener.peer))
    throw new LoopbackDenied(listener.peer);
}
