import type { V1Pod } from "@kubernetes/client-node";
import { KubeError, type KubeClient } from "../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { MARK } from "./healMachine.ts";

const CORDON = { metadata: { annotations: { [MARK]: "true" } }, spec: { unschedulable: true } };

/** As `kubectl drain` does: no new pods, and each of the namespace's pods is asked to go, as far as budgets let it. */
export async function cordonAndEvict(kube: KubeClient, node: string, namespace: string): Promise<void> {
  await kube.mergePatch(`/api/v1/nodes/${node}`, CORDON);
  const path = `/api/v1/namespaces/${namespace}/pods`;
  const pods = await kube.list<V1Pod & KubeObject>(path, { fieldSelector: `spec.nodeName=${node}` });
  for (const { metadata } of pods) {
    const name = metadata?.name ?? "";
    const eviction = { apiVersion: "policy/v1", kind: "Eviction", metadata: { name, namespace } };
    await kube.create(`${path}/${name}/eviction`, eviction).catch((error: unknown) => {
      // Gone already, or held by its budget.
      if (!(error instanceof KubeError) || ![404, 429].includes(error.status)) throw error;
    });
  }
}
