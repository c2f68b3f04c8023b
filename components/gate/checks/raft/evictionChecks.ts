import { reaches } from "../../../config/configSchema.ts";
import {
  failIfAny,
  notApplicable,
  pass,
  judgeObserved,
  judgeExisting,
  shortList,
  fail,
  type Check,
} from "../check.ts";
import { isPastOldServer, isPastStage } from "../../derived/progress.ts";
import { ASKS_FOR_EVICTION } from "../../../jobs/podEviction.ts";
import type { NodeView, StatefulSetView } from "../../../cluster/readWorkload.ts";
import { isOfKarpenter } from "../../../cluster/nodeAutoscaler.ts";
import { kubectl } from "../../../config/commands.ts";
import { valueOr } from "../../read/observed.ts";
import { serverValues } from "../shared/valuesRemedy.ts";
import { keepRest, VALUES } from "../../../chart/values.ts";

/**
 * Pod annotations that encourage an eviction, each with the value that has that effect. `undefined` means any
 * value.
 */
const EVICTION_ANNOTATIONS: Readonly<Record<string, string | undefined>> = {
  [ASKS_FOR_EVICTION]: undefined,
  "cluster-autoscaler.kubernetes.io/safe-to-evict": "true",
};

/** Taints that mark a node which will be removed soon. */
const REMOVAL_TAINTS: readonly string[] = [
  "ToBeDeletedByClusterAutoscaler",
  "DeletionCandidateOfClusterAutoscaler",
  "karpenter.sh/disrupted",
  "karpenter.sh/disruption",
];

/** Checks for controllers that could restart, evict or add a server's pod during the cutover. */
export const evictionChecks: readonly Check[] = [
  // See github.com/stakater/Reloader; github.com/wave-k8s/wave.
  {
    id: "restart-controller",
    stage: "cutover",
    hazard: {
      ids: ["I4", "F40"],
      loss: "the controller reacts to the new server config or key Secret, and Kubernetes restarts the server at a moment that the program does not choose, for example just after it was unsealed",
    },
    severity: "block",
    waivable: true,
    explains: ["update-on-delete"],
    examines:
      "the annotations and variables of Reloader and Wave on the StatefulSet, and its update strategy",
    judge: (state) => {
      const expected = "updateStrategy OnDelete, with which a changed pod template restarts no pod";
      if (isPastOldServer(state)) return notApplicable("the cutover has begun");
      return judgeExisting(state.statefulSet, "the StatefulSet", expected, (set) => {
        if (set.restartControllers.length === 0) return pass("no such controller", expected);
        const found = `the StatefulSet is watched by ${set.restartControllers.join(" and ")}, and has updateStrategy ${set.updateStrategy}`;
        return set.updateStrategy === "OnDelete" ? pass(found, expected) : fail(found, expected);
      });
    },
    remedy: `Set the Helm value ${VALUES.updateStrategyType} to OnDelete, which is the chart's default, and apply it. That change restarts no pod, and you can undo it after stage land.`,
  },
  // See kubernetes/autoscaler vertical-pod-autoscaler, update modes.
  {
    id: "autoscalers",
    // This check applies to every stage, not only to stage cutover, because autoscalers are still a danger
    // while the followers join.
    stage: "every",
    hazard: {
      ids: ["I41", "F40", "F51"],
      loss: "a pod is evicted between two steps, or a second pod starts on an empty store",
    },
    severity: "block",
    waivable: true,
    examines:
      "VerticalPodAutoscalers, HorizontalPodAutoscalers and KEDA's ScaledObjects of the namespace that target the StatefulSet",
    judge: (state, { stage }) => {
      const expected = "no active autoscaler for the StatefulSet from stage cutover on";
      if (isPastStage(state, "verify")) return notApplicable("stage verify is done");
      return judgeObserved(state.autoscalers, expected, (all) => {
        const acting = all.filter((one) => one.does !== undefined);
        const found = acting.map(({ name, does }) => `${name} (${does ?? ""})`);
        if (found.length > 0 && !reaches(stage, "cutover"))
          return pass(`stage cutover will refuse ${shortList(found)}`, expected);
        return failIfAny(
          found,
          all.length === 0 ? "none" : "the autoscalers only make recommendations",
          expected,
        );
      });
    },
    remedy: (_config, _now, state) => [
      "Until stage verify is done, set each VerticalPodAutoscaler to updateMode Off, and delete each HorizontalPodAutoscaler and ScaledObject of the StatefulSet. If they come from Git, make the change there.",
      ...(state === undefined ? [] : valueOr(state.autoscalers, []))
        .filter(({ does }) => does !== undefined)
        .map(({ name }) => {
          const [kind = "", object = ""] = name.toLowerCase().split(" ");
          const off = JSON.stringify({ spec: { updatePolicy: { updateMode: "Off" } } });
          return kubectl(
            kind === "verticalpodautoscaler"
              ? ["patch", kind, object, "--type", "merge", "-p", off]
              : ["delete", kind, object],
          );
        }),
    ],
  },
  // See kubernetes-sigs/descheduler and karpenter.sh, annotations.
  {
    id: "evictable-pods",
    stage: "cutover",
    hazard: {
      ids: ["I41", "F40"],
      loss: "the server's pod may be evicted during the cutover and has to start again",
    },
    severity: "warn",
    waivable: true,
    examines:
      "annotations of the pod template that encourage eviction, and the taints, cordons and Karpenter label of the servers' nodes",
    judge: ({ statefulSet, nodes, pods }) => {
      const expected = "nothing that marks the pods or their nodes for eviction";
      return judgeExisting(statefulSet, "the StatefulSet", expected, (set) =>
        judgeObserved(nodes, expected, (all) =>
          judgeObserved(pods, expected, (servers) => {
            const used = all.filter((node) => servers.some((pod) => pod.node === node.name));
            return failIfAny(
              [...findEvictionAnnotations(set), ...used.flatMap((node) => findNodeRisks(node, set))],
              "none",
              expected,
            );
          }),
        ),
      );
    },
    remedy: (config) => [
      "During the migration, suspend the descheduler, uncordon the named nodes, and give the pods these annotations in the Helm values:",
      ...serverValues(config, {
        [VALUES.annotations]: [
          'cluster-autoscaler.kubernetes.io/safe-to-evict: "false"',
          'karpenter.sh/do-not-disrupt: "true"',
        ],
      }),
      keepRest(VALUES.annotations),
      `Remove the annotation ${ASKS_FOR_EVICTION} if the finding names it. If a node is about to be removed, exclude it from your autoscaler's scale-down, or wait until the server runs on another node.`,
    ],
  },
];

function findEvictionAnnotations({ evictionMarks }: StatefulSetView): string[] {
  return Object.entries(EVICTION_ANNOTATIONS)
    .filter(([key, value]) => {
      const mark = evictionMarks[key];
      return mark !== undefined && (value === undefined || mark === value);
    })
    .map(([key]) => `annotation ${key}`);
}

function findNodeRisks(node: NodeView, { evictionMarks }: StatefulSetView): string[] {
  const { name, taints, unschedulable } = node;
  const removalTaints = taints
    .filter((taint) => REMOVAL_TAINTS.includes(taint.key))
    .map((taint) => taint.key);
  const karpenter = isOfKarpenter(node) && evictionMarks["karpenter.sh/do-not-disrupt"] !== "true";
  return [
    ...removalTaints.map((key) => `node ${name} is about to be removed (taint ${key})`),
    ...(unschedulable ? [`node ${name} is cordoned`] : []),
    ...(karpenter
      ? [`node ${name} is managed by Karpenter, and the pods lack the annotation karpenter.sh/do-not-disrupt`]
      : []),
  ];
}
