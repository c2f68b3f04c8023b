import type { V1Pod } from "@kubernetes/client-node";
import { podUse } from "../cluster/claimUse.ts";
import type { KubeObject } from "../cluster/kubeObject.ts";
import type { Refusal, StepContext } from "../run/step.ts";
import { podsPath } from "../cluster/paths.ts";

/**
 * Returns a refusal if a pod other than the server can write to the data volume of openbao-0, such as a
 * debugging pod. Nothing would verify what such a pod writes during the migration. This program's own Jobs
 * are ignored here, because other code waits for them to end.
 */
export async function otherWriters({ kube, input }: StepContext): Promise<Refusal | undefined> {
  const server = `${input.release}-0`;
  const pods = await kube.list<V1Pod & KubeObject>(podsPath(input.namespace));
  const names = pods
    .filter((pod) => pod.metadata?.name !== server && podUse(pod, `data-${server}`) === "writes")
    .map(({ metadata }) => metadata?.name);
  if (names.length === 0) return undefined;
  return {
    state: "refuse",
    hazard: "F22",
    why: `${names.join(", ")} can also write to the data volume of ${server}, which would damage the store during the migration. Stop each of these pods`,
  };
}
