// With --like, the rehearsal must refuse production's cluster before it starts, repairs or deletes that cluster.
import { existsSync, readFileSync } from "node:fs";
import { isTransient, kubeClient, KubeError, loadKubeConfig } from "../../components/cluster/kubeClient";
import { KubeConfig } from "../../components/cluster/kubernetesLibrary";
import { kubeconfigPath } from "../cluster/layout";
import type { Likeness } from "../like/likeness";
import type { KindCluster } from "./kind";

/**
 * Only reads. The cluster is the kind cluster that an earlier run has left, that of `context`, or the built one.
 * @throws Error if production's server runs on it
 */
export async function refuseProductionCluster(
  like: Pick<Likeness, "refuseSameCluster">,
  context: string | undefined,
  kind: Pick<KindCluster, "existingKubeconfig"> | undefined,
): Promise<void> {
  const isNamed = context !== undefined && kind === undefined;
  const config = isNamed ? loadKubeConfig(context) : leftConfig(kind);
  if (config === undefined) return;
  const kube = kubeClient(config);
  try {
    await like.refuseSameCluster(kube);
  } catch (error) {
    // Production's cluster has just answered, so a throw-away cluster that is down is another one.
    // The built one is checked again once it is repaired; a kind cluster is deleted, so any other error stops the run.
    const isDown = kind === undefined ? error instanceof KubeError : isTransient(error);
    if (isNamed || !isDown) throw error;
  } finally {
    kube.close();
  }
}

function leftConfig(kind: Pick<KindCluster, "existingKubeconfig"> | undefined): KubeConfig | undefined {
  const readBuilt = () => (existsSync(kubeconfigPath()) ? readFileSync(kubeconfigPath(), "utf8") : undefined);
  const text = kind === undefined ? readBuilt() : kind.existingKubeconfig();
  if (text === undefined) return undefined;
  const config = new KubeConfig();
  config.loadFromString(text);
  return config;
}
