import type { V1StatefulSet } from "@kubernetes/client-node";
import type { KubeObject } from "../../cluster/kubeObject";
import { statefulSetsPath } from "../../cluster/paths";
import { serverContainer } from "../../cluster/serverContainer";
import { docsPath, own } from "../../config/commands";
import type { Obstacle, StepContext } from "../../run/step";

/** The newest OpenBao release with which the test restore of a snapshot has been tested. */
const NEXT_VERSION = "2.7.3";

/**
 * Returns the advice to test a copy of the store on OpenBao 2.7, with a command that uses the image registry
 * of the running servers, and then to upgrade with the command `restart`.
 */
export async function tryNextVersion({ kube, input }: StepContext): Promise<Obstacle> {
  const set = await kube.get<V1StatefulSet & KubeObject>(
    `${statefulSetsPath(input.namespace)}/${input.release}`,
  );
  const image = serverContainer(set.spec?.template.spec?.containers)?.image ?? "";
  // OpenBao 2.7 has no separate image for hardware security modules.
  const repository = image.replace(/(?::[^:/@]+)?(?:@.*)?$/, "").replace(/-hsm(?=(?:-ubi)?$)/, "");
  return {
    why: `Before you upgrade to OpenBao 2.7, try it on a copy of your store, and read ${docsPath("day-after.md#upgrade-openbao")}.`,
    remedy: [
      "This saves a snapshot and starts that version on it, without changing the servers:",
      own("snapshot", "openbao-backup.upgrade.snap", "--image", `${repository}:${NEXT_VERSION}`),
      "To upgrade, set the new image in your Helm values, and apply them. Then replace the pods in turn:",
      own("restart"),
    ],
  };
}
