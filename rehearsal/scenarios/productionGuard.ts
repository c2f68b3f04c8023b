// A rehearsal that imitates a production stack (`--like STACK`) must never run on production's cluster. This
// file checks that before the rehearsal starts, repairs or deletes a cluster.
import { existsSync, readFileSync } from "node:fs";
import { isTransient, kubeClient, KubeError, loadKubeConfig } from "../../components/cluster/kubeClient.ts";
import { KubeConfig } from "../../components/cluster/kubernetesLibrary.ts";
import { kubeconfigPath } from "../cluster/layout.ts";
import type { Likeness } from "../like/likeness.ts";
import type { KindCluster } from "./kind.ts";

/**
 * Checks, without changing anything, that the rehearsal's cluster is not production's. That cluster is the
 * kind cluster left by an earlier run, the cluster of `context`, or the cluster that the rehearsal builds
 * itself.
 * @throws Error if production's server runs on that cluster
 */
export async function refuseProductionCluster(
  like: Pick<Likeness, "refuseSameCluster">,
  context: string | undefined,
  kind: Pick<KindCluster, "existingKubeconfig"> | undefined,
): Promise<void> {
  const isNamed = context !== undefined && kind === undefined;
  const config = isNamed ? loadKubeConfig(context) : existingClusterConfig(kind);
  if (config === undefined) return;
  const kube = kubeClient(config);
  try {
    await like.refuseSameCluster(kube);
  } catch (error) {
    // Production's cluster has just answered, so a throw-away cluster that is down must be a different
    // cluster. The built cluster is checked again after it is repaired, so any API error is tolerated for it.
    // A kind cluster is deleted next, so only a transient error is tolerated for it.
    const isDown = kind === undefined ? error instanceof KubeError : isTransient(error);
    if (isNamed || !isDown) throw error;
  } finally {
    kube.close();
  }
}

function existingClusterConfig(
  kind: Pick<KindCluster, "existingKubeconfig"> | undefined,
): KubeConfig | undefined {
  const readBuilt = () => (existsSync(kubeconfigPath()) ? readFileSync(kubeconfigPath(), "utf8") : undefined);
  const text = kind === undefined ? readBuilt() : kind.existingKubeconfig();
  if (text === undefined) return undefined;
  const config = new KubeConfig();
  config.loadFromString(text);
  return config;
}
