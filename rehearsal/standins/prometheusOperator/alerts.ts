import type { KubeClient } from "../../../components/cluster/kubeClient";
import { installCrds } from "../crds/installCrds";

/** What the stack is told of them, as the config key `alerts`. */
export const ALERTS_CONFIG = { enabled: true, labels: { release: "prometheus" } } as const;

/** Makes the cluster one that takes PrometheusRules; nobody evaluates them. */
export async function acceptAlerts(kube: KubeClient): Promise<void> {
  await installCrds(kube.config, __dirname);
}
