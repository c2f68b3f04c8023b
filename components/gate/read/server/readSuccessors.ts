import type { V1Pod, V1StatefulSet } from "@kubernetes/client-node";
import { nameOf } from "../../../cluster/fields";
import type { KubeObject } from "../../../cluster/kubeObject";
import { ordinalOf } from "../../../cluster/readWorkload";
import { PROVEN, type Findings } from "../../../server/successor/findings";
import { previewSuccessors } from "../../../server/successor/preview";
import { ADMISSION_TIMEOUT_FACTOR } from "../cluster/readAdmission";
import { known, type Observed } from "../observed";
import type { Reader } from "../reader";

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
  return reader.read(
    "what the servers' next pods need",
    (kube) => previewSuccessors(kube, config, set.value as V1StatefulSet, pods as V1Pod[]),
    ADMISSION_TIMEOUT_FACTOR * reader.timeoutMs,
  );
}
