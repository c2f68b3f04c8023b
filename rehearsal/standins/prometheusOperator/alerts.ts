import type { KubeClient } from "../../../components/cluster/kubeClient.ts";
import { installCrds } from "../crds/installCrds.ts";

/** The value of the migration's config key `alerts` in a rehearsal. */
export const ALERTS_CONFIG = { enabled: true, labels: { release: "prometheus" } } as const;

/**
 * Installs the PrometheusRule CustomResourceDefinition so that the cluster accepts alert rules. Nothing
 * evaluates the rules.
 */
export async function acceptAlerts(kube: KubeClient): Promise<void> {
  await installCrds(kube.config, import.meta.dirname);
}
