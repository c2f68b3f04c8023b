import type { V1StatefulSet } from "@kubernetes/client-node";
import type { KubeClient } from "../../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../../components/cluster/kubeObject.ts";
import { podsPath } from "../../../components/cluster/paths.ts";
import { KEY_SERVER } from "../../../rehearsal/objects/names.ts";
import { isReady, type Pod } from "../../../rehearsal/source/sourceServer.ts";
import { scale } from "../../../components/server/podControl.ts";

const { namespace, release } = KEY_SERVER;
const POD = `${release}-0`;
const SECONDS = 120;

/** Stops the server that has the transit seal's key, and waits until its pod is gone. */
export async function stopKeyServer(kube: KubeClient): Promise<void> {
  await scale(kube, namespace, release, 0);
  await kube.waitFor<Pod>(podsPath(namespace), POD, (pod) => pod === undefined, {
    what: "the key server to end",
    timeoutSeconds: SECONDS,
  });
}

/** Starts the key server again if it was stopped, and waits until it has unsealed itself. */
export async function startKeyServer(kube: KubeClient): Promise<void> {
  const sets = `/apis/apps/v1/namespaces/${namespace}/statefulsets`;
  const set = await kube.find<V1StatefulSet & KubeObject>(`${sets}/${release}`);
  if (set?.spec?.replicas !== 0) return;
  await scale(kube, namespace, release, 1);
  await kube.waitFor<Pod>(podsPath(namespace), POD, isReady, {
    what: "the key server to answer again",
    timeoutSeconds: SECONDS,
  });
}
