import type { V1Deployment } from "@kubernetes/client-node";
import type { KubeClient } from "../../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../../components/cluster/kubeObject.ts";

const SYSTEM = "kube-system";
const DEPLOYMENTS = `/apis/apps/v1/namespaces/${SYSTEM}/deployments`;
const NAME = "coredns";
const SECONDS = 60;

/**
 * Stops the throw-away cluster's DNS, and waits until its pods are gone, because a terminating pod still
 * answers.
 */
export async function stopDns(kube: KubeClient): Promise<void> {
  await kube.mergePatch(`${DEPLOYMENTS}/${NAME}`, { spec: { replicas: 0 } });
  await kube.waitFor<KubeObject>(
    `/api/v1/namespaces/${SYSTEM}/pods`,
    { labelSelector: "k8s-app=kube-dns" },
    (pod) => pod === undefined,
    { what: "the cluster's DNS to end", timeoutSeconds: SECONDS },
  );
}

/** Starts the DNS again if it was stopped, and waits until it is ready. */
export async function startDns(kube: KubeClient): Promise<void> {
  const deployment = await kube.find<V1Deployment & KubeObject>(`${DEPLOYMENTS}/${NAME}`);
  if (deployment?.spec?.replicas !== 0) return;
  await kube.mergePatch(`${DEPLOYMENTS}/${NAME}`, { spec: { replicas: 1 } });
  await kube.waitFor<V1Deployment & KubeObject>(
    DEPLOYMENTS,
    NAME,
    (now) => (now?.status?.readyReplicas ?? 0) > 0,
    { what: "the cluster's DNS to answer again", timeoutSeconds: SECONDS },
  );
}
