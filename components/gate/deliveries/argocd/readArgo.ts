import { itemsOf, type KubeReader } from "../../../cluster/kubeClient.ts";
import type { KubeObject } from "../../../cluster/kubeObject.ts";
import { listAt, nameOf, textAt } from "../../../cluster/fields.ts";
import { clean } from "../../../text/text.ts";
import { deliveryOf } from "../../../release/deliveryOf.ts";
import type { MigrationConfig } from "../../../config/configSchema.ts";
import {
  APPLICATIONS,
  applicationSetOf,
  applies,
  syncRestorer,
  type SyncOwner,
  hasAutoSync,
} from "../../../release/argocd/argoApplications.ts";

/** An Argo CD Application that has objects in OpenBao's namespace. */
export interface ArgoView {
  /** The Application's namespace and name, as namespace/name. */
  readonly name: string;
  /**
   * True if the Application syncs automatically, which means that spec.syncPolicy.automated is set and not
   * disabled.
   */
  readonly automated: boolean;
  /** The ApplicationSet that created the Application, if any. It would revert a change of spec.syncPolicy. */
  readonly madeBy?: string;
  /**
   * True if the Application deploys the OpenBao server itself. This is determined only if a tool other than
   * Flux or Helm deploys the chart (`delivery: external`).
   */
  readonly appliesServer: boolean;
  /**
   * For an Application that deploys the server: the owner that would restore its sync policy during the
   * cutover, and how to prevent that.
   */
  readonly putBackBy?: SyncOwner | undefined;
}

/**
 * Returns the Argo CD Applications that deploy into `namespace`, or undefined if Argo CD is not installed.
 */
export async function readArgo(
  kube: KubeReader,
  { namespace, release, delivery }: Pick<MigrationConfig, "namespace" | "release" | "delivery">,
): Promise<ArgoView[] | undefined> {
  const answer = await kube.find<KubeObject>(APPLICATIONS);
  if (answer === undefined) return undefined;
  const all = itemsOf<KubeObject>(APPLICATIONS, answer).filter((one) => writesInto(one, namespace));
  return Promise.all(
    all.map(async (one) => {
      const isOurs = deliveryOf({ delivery }).userAppliesValues && applies(one, { namespace, release });
      if (!isOurs) return { ...argoView(one), appliesServer: false };
      return { ...argoView(one), appliesServer: true, putBackBy: await syncRestorer(kube, one) };
    }),
  );
}

/**
 * Returns true if the namespace is the Application's destination, or if the Application already has an object
 * there. A chart can put objects into namespaces other than the destination.
 */
function writesInto(application: unknown, namespace: string): boolean {
  return (
    textAt(application, "spec", "destination", "namespace") === namespace ||
    listAt(application, "status", "resources").some((one) => textAt(one, "namespace") === namespace)
  );
}

function argoView(application: unknown): Omit<ArgoView, "appliesServer"> {
  const madeBy = applicationSetOf(application);
  return {
    name: clean(`${textAt(application, "metadata", "namespace") ?? "?"}/${nameOf(application)}`),
    automated: hasAutoSync(application),
    ...(madeBy !== undefined && { madeBy: clean(madeBy) }),
  };
}
