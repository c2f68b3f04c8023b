import type { V1EndpointSlice } from "@kubernetes/client-node";
import type { KubeObject } from "../cluster/kubeObject";
import type { StepContext } from "../run/step";

export function slicesOf(ctx: StepContext, service: string) {
  return ctx.kube.list<V1EndpointSlice & KubeObject>(
    `/apis/discovery.k8s.io/v1/namespaces/${ctx.input.namespace}/endpointslices`,
    { labelSelector: `kubernetes.io/service-name=${service}` },
  );
}

/** A Service of two IP families has a slice for each, with the same pod in both. */
export function podsBehind(slices: readonly V1EndpointSlice[]): string[] {
  const names = slices
    .flatMap((slice) => slice.endpoints ?? [])
    .map((endpoint) => endpoint.targetRef?.name ?? "?");
  return [...new Set(names)];
}
