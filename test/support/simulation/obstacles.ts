// What makes a cutover give up after it has begun to apply the Helm values for Raft.
import { textAt } from "../../../components/cluster/fields.ts";
import { SCRIPTS_SECRET } from "../../../components/jobs/copyTemplate.ts";
import { STATEFUL_SET } from "../fixtures/gateFixture.ts";
import { CONFIG_MAP } from "./serverPods.ts";
import type { Setup, SimulatedCluster } from "./simulatedCluster.ts";
import { CONFIG_KEY } from "../../../components/chart/objects.ts";

export interface Obstacle {
  /** @default all set-ups */
  appliesTo?(setup: Setup): boolean;
  /** True if it also keeps the tool from applying the old values. */
  readonly hindersUndo?: boolean;
  /** @returns the function with which the user removes the cause */
  place(cluster: SimulatedCluster): () => void;
}

/** With RollingUpdate, the values replace the pod, so no proof follows them. */
const keepsPod = ({ statefulSet }: Setup) => statefulSet !== "RollingUpdate";
/** A tool of the user's own does not tell the run that it has failed. */
const isAppliedByRun = ({ delivery }: Setup) => delivery !== "external";

function refusedObject(kind: string, onlyForRaft = true): Obstacle {
  return {
    hindersUndo: !onlyForRaft,
    // The Ingress comes after the StatefulSet, and is none of the objects that the run waits for.
    appliesTo: (setup) => kind !== "Ingress" || (keepsPod(setup) && isAppliedByRun(setup)),
    place(cluster) {
      cluster.refused = { kind, onlyForRaft };
      return () => (cluster.refused = undefined);
    },
  };
}

function afterValues(
  change: (cluster: SimulatedCluster) => void,
  undo = change,
  appliesTo = keepsPod,
): Obstacle {
  return {
    appliesTo,
    place(cluster) {
      cluster.onRaftValues = () => change(cluster);
      return () => {
        cluster.onRaftValues = () => undefined;
        undo(cluster);
      };
    },
  };
}

const cordon = (unschedulable: boolean) => (cluster: SimulatedCluster) => {
  for (const n of [0, 1, 2]) cluster.kube.patch(`/api/v1/nodes/node-${n}`, { spec: { unschedulable } });
};

const setPriority = (priorityClassName: string | null) => (cluster: SimulatedCluster) =>
  void cluster.kube.patch(STATEFUL_SET, { spec: { template: { spec: { priorityClassName } } } });

function editConfig({ kube }: SimulatedCluster, edit: (config: string) => string): void {
  kube.patch(CONFIG_MAP, {
    data: { [CONFIG_KEY]: edit(textAt(kube.peek(CONFIG_MAP), "data", CONFIG_KEY)!) },
  });
}

export const OBSTACLES = {
  "the ConfigMap is refused": refusedObject("ConfigMap"),
  "a Service is refused": refusedObject("Service"),
  "the StatefulSet is refused": refusedObject("StatefulSet"),
  "every change of the StatefulSet is refused": refusedObject("StatefulSet", false),
  "the Ingress is refused": refusedObject("Ingress"),
  "the apply changes more than was planned": afterValues(
    setPriority("other"),
    setPriority(null),
    (setup) => keepsPod(setup) && ["argocd", "external"].includes(setup.delivery),
  ),
  "the next pod has no node": afterValues(cordon(true), cordon(false)),
  "the next pod loses its node at the last moment": {
    appliesTo: ({ statefulSet }) => statefulSet === "OnDelete",
    place(cluster) {
      let isPlaced = true;
      cluster.kube.onWrite(({ verb, body }) => {
        if (isPlaced && verb === "create" && textAt(body, "metadata", "name") === SCRIPTS_SECRET)
          cordon(true)(cluster);
      });
      return () => cordon((isPlaced = false))(cluster);
    },
  },
  "OpenBao rejects the rendered config": afterValues(
    (cluster) => {
      editConfig(cluster, (config) => `disable_mlock = true\n${config}`);
      cluster.servers.rejectsConfig = true;
    },
    ({ servers }) => (servers.rejectsConfig = false),
  ),
  "the chart drops a setting that the store needs": {
    appliesTo: (setup) => keepsPod(setup) && isAppliedByRun(setup),
    place(cluster) {
      cluster.volume.largestFile = 5_000_000;
      const drop = () => editConfig(cluster, (config) => config.replace(/ *max_entry_size.*\n/, ""));
      return afterValues(drop, () => undefined).place(cluster);
    },
  },
} satisfies Record<string, Obstacle>;
