import type { KubeClient } from "../../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../../components/cluster/kubeObject.ts";
import { KubeTransport } from "../../../components/cluster/kubeTransport.ts";
import { differs } from "../helmController/detectDrift.ts";

/** An object as an Application names it in its status and in a selective sync. */
export interface ResourceRef {
  readonly group?: string;
  readonly kind: string;
  readonly namespace?: string;
  readonly name: string;
}

/** A rendered object with Argo CD's tracking annotation. */
export interface ManagedObject {
  readonly ref: ResourceRef;
  /** The object's API path. */
  readonly path: string;
  readonly body: KubeObject;
}

type Discovery = KubeObject & { resources: { name: string; kind: string; namespaced: boolean }[] };

export function resourceKey({ group = "", kind, namespace = "", name }: ResourceRef): string {
  return `${group}/${kind}:${namespace}/${name}`;
}

/** Applies and compares the objects of Applications by server-side apply, under Argo CD's field manager. */
export class ManagedObjects {
  private readonly transport: KubeTransport;
  private readonly kube: KubeClient;

  constructor(kube: KubeClient) {
    this.kube = kube;
    this.transport = new KubeTransport(kube.config);
  }

  /** Places a rendered object in the destination's namespace, and marks it as the Application's. */
  async track(object: KubeObject, application: string, destination: string): Promise<ManagedObject> {
    const { apiVersion = "", kind = "", metadata = {} } = object;
    const group = apiVersion.includes("/") ? apiVersion.split("/")[0]! : "";
    const api = `/${group === "" ? "api" : "apis"}/${apiVersion}`;
    const resource = (await this.kube.get<Discovery>(api)).resources.find((one) => one.kind === kind);
    if (resource === undefined)
      throw new Error(`the cluster does not know the kind ${kind} of ${apiVersion}`);
    const { name = "", namespace = destination } = metadata;
    const ref = { ...(group !== "" && { group }), kind, ...(resource.namespaced && { namespace }), name };
    const id = `${application}:${resourceKey({ ...ref, namespace })}`;
    const annotations = { ...metadata.annotations, "argocd.argoproj.io/tracking-id": id };
    return {
      ref,
      path: `${api}${resource.namespaced ? `/namespaces/${namespace}` : ""}/${resource.name}/${name}`,
      body: { ...object, metadata: { ...metadata, namespace: ref.namespace, annotations } },
    };
  }

  async apply({ path, body }: ManagedObject, dryRun: boolean): Promise<KubeObject> {
    const query = { fieldManager: "argocd-controller", force: "true", ...(dryRun && { dryRun: "All" }) };
    const contentType = "application/apply-patch+yaml";
    return JSON.parse(
      await this.transport.send({ method: "PATCH", path, query, body, contentType }),
    ) as object;
  }

  /** Returns true if the object exists, and applying it would change nothing. */
  async isSynced(object: ManagedObject): Promise<boolean> {
    const live = await this.kube.find(object.path);
    return live !== undefined && !differs(live as object, (await this.apply(object, true)) as object, []);
  }

  close(): void {
    this.transport.close();
  }
}
