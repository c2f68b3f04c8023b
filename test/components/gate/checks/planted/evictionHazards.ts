import { STATEFUL_SET, type GateFixture } from "../../../../support/fixtures/gateFixture.ts";
import type { PlantedHazard } from "./plantedHazard.ts";

export const VPAS = "/apis/autoscaling.k8s.io/v1/namespaces/openbao/verticalpodautoscalers";
const HPAS = "/apis/autoscaling/v2/namespaces/openbao/horizontalpodautoscalers";
const SCALED = "/apis/keda.sh/v1alpha1/namespaces/openbao/scaledobjects";
const NODE = "/api/v1/nodes/node-0";
const target = { apiVersion: "apps/v1", kind: "StatefulSet", name: "openbao" };
/** Returns a VerticalPodAutoscaler for the StatefulSet. */
export function vpa(updateMode?: string, targetRef: object = target): Record<string, unknown> {
  return { spec: { targetRef, ...(updateMode !== undefined && { updatePolicy: { updateMode } }) } };
}
function annotated(fixture: GateFixture, annotations: Record<string, string>): GateFixture {
  return fixture.patch(STATEFUL_SET, { spec: { template: { metadata: { annotations } } } });
}

export const evictionHazards: readonly PlantedHazard[] = [
  ...["Auto", "Recreate", "InPlaceOrRecreate", undefined].map((mode) => ({
    check: "autoscalers",
    title: `a VerticalPodAutoscaler that may evict the servers, with updateMode ${mode ?? "unset"} (I41)`,
    plant: ({ kube }: GateFixture) => kube.put(`${VPAS}/bao`, vpa(mode)),
    found: new RegExp(
      `^VerticalPodAutoscaler bao \\(updateMode ${mode ?? "Auto"}: the autoscaler may evict the pods\\)$`,
    ),
  })),
  {
    check: "autoscalers",
    title: "a HorizontalPodAutoscaler that scales the StatefulSet (F51)",
    plant: ({ kube }) => kube.put(`${HPAS}/bao`, { spec: { scaleTargetRef: target, minReplicas: 2 } }),
    found: /^HorizontalPodAutoscaler bao \(the autoscaler sets the replica count\)$/,
  },
  {
    check: "autoscalers",
    title: "a KEDA ScaledObject that scales the StatefulSet (F51)",
    plant: ({ kube }) => kube.put(`${SCALED}/bao`, { spec: { scaleTargetRef: target } }),
    found: /^ScaledObject bao/,
  },
  {
    check: "evictable-pods",
    title: "an annotation that lets the descheduler evict the servers (I41)",
    plant: (fixture) => annotated(fixture, { "descheduler.alpha.kubernetes.io/evict": "" }),
    found: /^annotation descheduler\.alpha\.kubernetes\.io\/evict$/,
    remedy: /Remove the annotation descheduler/,
  },
  {
    check: "evictable-pods",
    title: "an annotation that lets the cluster autoscaler evict the servers (I41)",
    plant: (fixture) => annotated(fixture, { "cluster-autoscaler.kubernetes.io/safe-to-evict": "true" }),
    found: /safe-to-evict$/,
  },
  {
    check: "evictable-pods",
    title: "that the cluster autoscaler is about to remove a server's node (I41)",
    plant: (fixture) =>
      fixture.patch(NODE, {
        spec: { taints: [{ key: "DeletionCandidateOfClusterAutoscaler", effect: "PreferNoSchedule" }] },
      }),
    found: /^node node-0 is about to be removed \(taint DeletionCandidateOfClusterAutoscaler\)$/,
    remedy: /exclude it from your autoscaler/,
  },
  {
    check: "evictable-pods",
    title: "that Karpenter manages a server's node (I41)",
    plant: (fixture) => fixture.patch(NODE, { metadata: { labels: { "karpenter.sh/nodepool": "default" } } }),
    found: /^node node-0 is managed by Karpenter/,
  },
  {
    check: "restart-controller",
    title: "that Reloader watches a StatefulSet with rolling updates (I4)",
    plant: (fixture) =>
      fixture.patch(STATEFUL_SET, {
        metadata: { annotations: { "reloader.stakater.com/auto": "true" } },
        spec: { updateStrategy: { type: "RollingUpdate" } },
      }),
    found: /watched by Reloader, and has updateStrategy RollingUpdate$/,
    beside: ["update-on-delete"],
  },
];
