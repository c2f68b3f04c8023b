import { itemsOf, type KubeReader } from "../../../cluster/kubeClient.ts";
import type { KubeObject } from "../../../cluster/kubeObject.ts";
import { nameOf, textAt } from "../../../cluster/fields.ts";
import { clean } from "../../../text/text.ts";

/** An autoscaler that targets the StatefulSet, and so may evict its pods or change their number. */
export interface AutoscalerView {
  /** Kind and name. */
  readonly name: string;
  /** A description of what the autoscaler may do to the pods. Absent if it leaves running pods alone. */
  readonly does?: string;
}

interface Kind {
  readonly kind: string;
  readonly path: (namespace: string) => string;
  readonly target: "targetRef" | "scaleTargetRef";
  readonly does: (object: unknown) => string | undefined;
}

/**
 * The update modes in which a VerticalPodAutoscaler leaves running pods alone. If no mode is set, the mode is
 * Auto.
 */
const QUIET_MODES: readonly string[] = ["Off", "Initial"];

const KINDS: readonly Kind[] = [
  {
    kind: "VerticalPodAutoscaler",
    path: (namespace) => `/apis/autoscaling.k8s.io/v1/namespaces/${namespace}/verticalpodautoscalers`,
    target: "targetRef",
    does: (object) => {
      const mode = textAt(object, "spec", "updatePolicy", "updateMode") ?? "Auto";
      return QUIET_MODES.includes(mode) ? undefined : `updateMode ${mode}: the autoscaler may evict the pods`;
    },
  },
  {
    kind: "HorizontalPodAutoscaler",
    path: (namespace) => `/apis/autoscaling/v2/namespaces/${namespace}/horizontalpodautoscalers`,
    target: "scaleTargetRef",
    does: () => "the autoscaler sets the replica count",
  },
  {
    kind: "ScaledObject",
    path: (namespace) => `/apis/keda.sh/v1alpha1/namespaces/${namespace}/scaledobjects`,
    target: "scaleTargetRef",
    does: () => "the autoscaler sets the replica count",
  },
];

/**
 * Returns the autoscalers that target the StatefulSet `release`. A kind of autoscaler that is not installed
 * is skipped.
 */
export async function readAutoscalers(
  kube: KubeReader,
  { namespace, release }: { readonly namespace: string; readonly release: string },
): Promise<AutoscalerView[]> {
  const lists = await Promise.all(
    KINDS.map(async ({ kind, path, target, does }) => {
      const answer = await kube.find<KubeObject>(path(namespace));
      return itemsOf(path(namespace), answer)
        .slice(0, 1000)
        .filter(
          (one) =>
            textAt(one, "spec", target, "kind") === "StatefulSet" &&
            textAt(one, "spec", target, "name") === release,
        )
        .map((one) => {
          const acts = does(one);
          return { name: clean(`${kind} ${nameOf(one)}`), ...(acts !== undefined && { does: clean(acts) }) };
        });
    }),
  );
  return lists.flat();
}
