import type { V1StatefulSet } from "@kubernetes/client-node";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { sealStatus } from "../../components/openbao/openBaoStatus.ts";
import { baoSession } from "./baoSession.ts";
import type { SourceContent } from "./content.ts";
import { loadLate } from "./loadEngines.ts";
import { unsealAndWait } from "./initialise.ts";
import { firstPod, openBaoImage } from "../objects/names.ts";
import type { SourceVariant } from "./platformFiles.ts";
import { SOURCE_NAMESPACE } from "../objects/namespaces.ts";
import { type ApplyChart, HELM_RELEASE, PODS, waitForServerAnswer } from "./sourceServer.ts";
import { type ConnectionSettings, withServer } from "../cluster/servers.ts";
import { readSourceRootToken } from "./tokens.ts";
import { usesDelivery } from "../../components/config/deliveryConfig.ts";

const SETS = `/apis/apps/v1/namespaces/${SOURCE_NAMESPACE}/statefulsets`;
const APPLIED_SECONDS = 120;

interface Upgrade {
  readonly reach: ConnectionSettings;
  readonly apply: ApplyChart;
  readonly variant: SourceVariant;
  readonly content: SourceContent;
  /**
   * The key shares with which to unseal the upgraded server. The list is empty if a hook or auto-unseal
   * unseals it.
   */
  readonly shares: readonly string[];
  readonly log: (line: string) => void;
}

/**
 * Upgrades the source server from the older OpenBao that created its storage to the version in `variant`. As
 * a user would, it changes the image tag in the Helm values and then deletes the pod. Afterwards it adds a
 * mount and an auth method in the root namespace and in a child namespace.
 */
export async function upgradeSource(kube: KubeClient, upgrade: Upgrade): Promise<void> {
  const { reach, apply, variant, content, shares, log } = upgrade;
  const { statefulSet } = reach.names;
  const pod = `${PODS}/${firstPod(reach.names)}`;
  const image = openBaoImage(variant.openbao);
  const former = (await kube.get<KubeObject>(pod)).metadata?.uid;
  if (!usesDelivery("flux", variant)) await apply(variant);
  else {
    const tag = image.split(":").at(-1);
    await kube.mergePatch(
      HELM_RELEASE,
      { spec: { values: { server: { image: { tag } } } } },
      { fieldManager: "kubectl-patch" },
    );
  }
  const usesNewImage = (set: V1StatefulSet | undefined) =>
    set?.spec?.template.spec?.containers.some((one) => one.image === image) ?? false;
  await kube.waitFor<V1StatefulSet & KubeObject>(SETS, statefulSet, usesNewImage, {
    what: `StatefulSet ${statefulSet} to use the image ${image}`,
    timeoutSeconds: APPLIED_SECONDS,
  });
  // The StatefulSet's update strategy is OnDelete, so the pod must be deleted to get the new image.
  await kube.remove(pod);
  await waitForServerAnswer(kube, reach, former);
  await withServer(kube, reach, async (bao) => {
    await unsealAndWait(bao, shares);
    await loadLate(baoSession(bao, await readSourceRootToken(kube)), content);
    log(
      `upgraded the source server to OpenBao ${(await sealStatus(bao)).version}, and added mounts and auth methods`,
    );
  });
}
