import type { V1Pod, V1StatefulSet } from "@kubernetes/client-node";
import { nameOf } from "../../cluster/fields.ts";
import type { KubeReader } from "../../cluster/kubeClient.ts";
import { ordinalOf } from "../../cluster/readWorkload.ts";
import { probeResources } from "../../jobs/start/podResources.ts";
import type { StepInput } from "../../run/stepInput.ts";
import { examineSuccessor, untriedContainers } from "./examine.ts";
import { combine, PROVEN, unproven, type Findings } from "./findings.ts";
import { whyTestCannotRun } from "./startTest.ts";
import { buildTestPod, testPlaces } from "./testPod.ts";

/**
 * Returns what the user must know about the successors of these pods before agreeing to a stop: the problems that can be
 * found without a test pod, and all that the proof will leave open. It changes nothing.
 * @param alsoStopped the servers that are stopped at the same time
 */
export async function previewSuccessors(
  kube: KubeReader,
  settings: Pick<StepInput, "namespace" | "release" | "jobResources">,
  set: V1StatefulSet,
  pods: readonly V1Pod[],
  alsoStopped: readonly string[] = [],
): Promise<Findings> {
  const { namespace, release } = settings;
  const [resources, ...successors] = await Promise.all([
    probeResources(kube, settings, set),
    ...pods.map((pod) =>
      examineSuccessor(kube, namespace, set, ordinalOf(nameOf(pod), release) ?? 0, pod, alsoStopped),
    ),
  ]);
  const [first] = successors;
  const place = first && testPlaces(first)[0];
  const untested =
    place &&
    (await whyTestCannotRun(kube, namespace, buildTestPod(first, place, resources), nameOf(first.pod)));
  return combine([...successors, untested ?? PROVEN, ...successors.flatMap(untriedContainers).map(unproven)]);
}
