import { proveTarget, type ProvenTarget } from "../access/provenTarget";
import type { KubeReader } from "../cluster/kubeClient";
import type { MigrationConfig } from "../config/configSchema";
import { lastNamespaceUid } from "./askPulumi";

/** Proves the target for a command. Pulumi is asked only if the config has no key namespaceUid. */
export async function proveStackTarget(
  kube: KubeReader,
  stack: string,
  config: MigrationConfig,
): Promise<ProvenTarget> {
  return proveTarget(kube, {
    ...config,
    namespaceUid: config.namespaceUid ?? (await lastNamespaceUid(stack)),
  });
}
