import { itemsOf, type KubeClient } from "../../cluster/kubeClient";
import type { KubeObject } from "../../cluster/kubeObject";
import { listAt, nameOf, textAt } from "../../cluster/fields";
import { clean } from "../../cluster/text";
import { deliveryOf } from "../../release/deliveryOf";
import type { MigrationConfig } from "../../config/configSchema";
import { APPLICATIONS, applies, syncOwner, syncsByItself } from "../../release/external/argoApplications";

/** An Argo CD Application that has objects in OpenBao's namespace. */
export interface ArgoView {
  /** namespace/name */
  readonly name: string;
  /** It syncs by itself: spec.syncPolicy.automated is there and not switched off. */
  readonly automated: boolean;
  /** The ApplicationSet that would put spec.syncPolicy back, if one made it. */
  readonly madeBy?: string;
  /** It applies the server itself; only looked at with delivery external. */
  readonly appliesServer: boolean;
  /** Of such a one: who would put its sync policy back in the cutover, and what helps. */
  readonly putBackBy?: { readonly name: string; readonly remedy: string };
}

/** The Applications that write into `namespace`; undefined where Argo CD is not installed. */
export async function readArgo(
  kube: KubeClient,
  { namespace, release, delivery }: Pick<MigrationConfig, "namespace" | "release" | "delivery">,
): Promise<ArgoView[] | undefined> {
  const answer = await kube.find<KubeObject>(APPLICATIONS);
  if (answer === undefined) return undefined;
  const all = itemsOf<KubeObject>(APPLICATIONS, answer).filter((one) => writesInto(one, namespace));
  return Promise.all(
    all.map(async (one) => {
      const isOurs = deliveryOf({ delivery }).asksPeople && applies(one, { namespace, release });
      if (!isOurs) return { ...argoView(one), appliesServer: false };
      const owner = await syncOwner(kube, one);
      const putBackBy = owner !== undefined && !owner.leavesIt && { name: owner.name, remedy: owner.remedy };
      return { ...argoView(one), appliesServer: true, ...(putBackBy && { putBackBy }) };
    }),
  );
}

/** By its destination, or by an object that it has there already: a chart can name namespaces of its own. */
function writesInto(application: unknown, namespace: string): boolean {
  return (
    textAt(application, "spec", "destination", "namespace") === namespace ||
    listAt(application, "status", "resources").some((one) => textAt(one, "namespace") === namespace)
  );
}

function argoView(application: unknown): Omit<ArgoView, "appliesServer"> {
  const owner = listAt(application, "metadata", "ownerReferences").find(
    (one) => textAt(one, "kind") === "ApplicationSet",
  );
  const madeBy = textAt(owner, "name");
  return {
    name: clean(`${textAt(application, "metadata", "namespace") ?? "?"}/${nameOf(application)}`),
    automated: syncsByItself(application),
    ...(madeBy !== undefined && { madeBy: clean(madeBy) }),
  };
}
