// Rehearses the loss of the operator's machine at the worst moment: directly after the request that begins the outage.
import type { V1Pod, V1StatefulSet } from "@kubernetes/client-node";
import { copyStateOf } from "../../components/cluster/copyContainer.ts";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { podsPath, statefulSetsPath } from "../../components/cluster/paths.ts";
import { isPodReady } from "../../components/server/endpoints.ts";
import { isServerRunning } from "../../components/server/serverPods.ts";
import { SOURCE_NAMESPACE } from "../objects/namespaces.ts";
import { failureCauses } from "./failureCause.ts";
import { killWhen, type PulumiStack } from "./pulumiStack.ts";

type Pod = V1Pod & KubeObject;

/**
 * Kills all processes of a cutover as soon as the old server is told to stop.
 * @returns false, without running anything, if the StatefulSet's update strategy makes the outage depend on the run
 * @throws unless the cluster then copies the data and starts the server by itself. With auto-unseal, the pod must become ready.
 */
export async function killAtTheStop(
  stack: PulumiStack,
  kube: KubeClient,
  { release, autoUnseals }: { readonly release: string; readonly autoUnseals: boolean },
  timeoutSeconds: number,
): Promise<boolean> {
  const { spec } = await kube.get<V1StatefulSet & KubeObject>(
    `${statefulSetsPath(SOURCE_NAMESPACE)}/${release}`,
  );
  if (spec?.updateStrategy?.type !== "OnDelete") return false;
  const [pods, name] = [podsPath(SOURCE_NAMESPACE), `${release}-0`];
  const { uid } = (await kube.get<Pod>(`${pods}/${name}`)).metadata ?? {};
  const isStopping = async (): Promise<boolean> => {
    const { metadata } = (await kube.find<Pod>(`${pods}/${name}`)) ?? {};
    return metadata?.uid !== uid || metadata?.deletionTimestamp !== undefined;
  };
  const { there, output } = await killWhen(stack, isStopping, timeoutSeconds);
  if (!there) throw new Error(["the cutover did not stop the server", ...failureCauses(output)].join("\n"));
  await kube.waitFor<Pod>(
    pods,
    name,
    (pod) => copyStateOf(pod) === "done" && (autoUnseals ? isPodReady(pod) : isServerRunning(pod)),
    {
      what: `${name} to copy the data and start without the program`,
      timeoutSeconds,
    },
  );
  return true;
}
