import { nameOf } from "../../components/cluster/fields.ts";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import { APPLICATIONS } from "../objects/gitOps.ts";
import { isCreatedByRehearsal } from "../objects/namespaces.ts";
import { ignoreStatus, listIfKnown } from "../objects/requests.ts";

/**
 * Removes the rehearsal's Argo CD Applications, and not the objects that they manage. If they remained, the
 * preflight checks of a later rehearsal with Flux or Helm would conclude that Argo CD reverts its changes.
 */
export async function removeApplications(kube: KubeClient): Promise<void> {
  for (const application of await listIfKnown(kube, APPLICATIONS))
    if (isCreatedByRehearsal(application))
      await ignoreStatus(404, kube.remove(`${APPLICATIONS}/${nameOf(application)}`));
}
