import type { V1Pod, V1StatefulSet } from "@kubernetes/client-node";
import { nameOf } from "../../../cluster/fields.ts";
import type { KubeObject } from "../../../cluster/kubeObject.ts";
import { ordinalOf, type NodeView, type StatefulSetView } from "../../../cluster/readWorkload.ts";
import { podNames } from "../../../server/serverState.ts";
import { PROVEN, type Findings } from "../../../server/successor/findings.ts";
import { findUnplacedFollower, type UnplacedFollower } from "../../../server/successor/followerPlaces.ts";
import { previewSuccessors } from "../../../server/successor/preview.ts";
import { ADMISSION_TIMEOUT_FACTOR } from "../cluster/readAdmission.ts";
import { findNodeAutoscaler } from "../../../cluster/nodeAutoscaler.ts";
import { known, observe, valueOr, type Observed } from "../observed.ts";
import type { Reader } from "../reader.ts";

interface Raw {
  readonly set: Promise<Observed<KubeObject | undefined>>;
  readonly podObjects: Promise<Observed<readonly KubeObject[]>>;
}

/** Examines the next pod of each server. A rollback starts only the first server again. */
export async function readSuccessors(reader: Reader, raw: Raw): Promise<Observed<Findings>> {
  const { config } = reader;
  const [set, all] = await Promise.all([raw.set, raw.podObjects]);
  if (!set.known) return set;
  if (!all.known) return all;
  if (set.value === undefined) return known(PROVEN);
  const pods = all.value.filter((pod) => {
    const ordinal = ordinalOf(nameOf(pod), config.release);
    return config.rollback ? ordinal === 0 : ordinal !== undefined;
  });
  const alsoStopped = config.rollback ? podNames(set.value as V1StatefulSet) : [];
  return reader.read(
    "what the servers' next pods need",
    (kube) => previewSuccessors(kube, config, set.value as V1StatefulSet, pods as V1Pod[], alsoStopped),
    ADMISSION_TIMEOUT_FACTOR * reader.timeoutMs,
  );
}

/** Other checks report what could not be read. */
export async function readUnplacedFollower(
  { config, timeoutMs }: Reader,
  raw: Raw,
  pendingNodes: Promise<Observed<readonly NodeView[]>>,
): Promise<Observed<UnplacedFollower | undefined>> {
  const [set, pods, nodes] = await Promise.all([raw.set, raw.podObjects, pendingNodes]);
  if (!set.known || set.value === undefined || !pods.known || !nodes.known) return known(undefined);
  const around = { nodes: nodes.value, pods: pods.value as readonly V1Pod[] };
  return observe("the followers' nodes", timeoutMs, async () =>
    findUnplacedFollower(set.value as V1StatefulSet, config.replicas, around),
  );
}

export async function readNodeAutoscaler(
  reader: Reader,
  pendingSet: Promise<Observed<StatefulSetView | undefined>>,
  nodes: Promise<Observed<readonly NodeView[]>>,
): Promise<Observed<string | undefined>> {
  const [set, all] = [valueOr(await pendingSet, undefined), valueOr(await nodes, [])];
  return reader.read("the node autoscaler", (kube) => findNodeAutoscaler(kube, set, all));
}
