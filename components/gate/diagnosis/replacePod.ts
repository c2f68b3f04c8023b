// Decides when it is safe for a remedy to tell the user to delete a server's pod, and words those remedies.
import type { PodView } from "../../cluster/readWorkload.ts";
import { kubectl } from "../../config/commands.ts";
import type { RemedyPart } from "../../config/remedy.ts";
import { valueOr } from "../read/observed.ts";
import type { StatusFacts } from "../read/readStatusFacts.ts";
import { nextStartOf } from "./nextStart.ts";

export function isOutdated({ statefulSet }: StatusFacts, { revision }: PodView): boolean {
  const wanted = valueOr(statefulSet, undefined)?.updateRevision ?? "";
  return wanted !== "" && revision !== wanted;
}

/**
 * Returns true if the next pod is known to open the store, and the store is on a volume that outlives this
 * pod.
 */
export function mayReplace(facts: StatusFacts, { lastingVolumes }: PodView): boolean {
  const storeIsKept = lastingVolumes.includes(valueOr(facts.nextPod, undefined)?.storeVolume ?? "");
  return nextStartOf(facts).opensStore === true && storeIsKept;
}

/**
 * Returns the advice to replace an outdated pod, if that is safe. It follows remedies that change the Helm
 * values, because with updateStrategy OnDelete such a change does not reach an existing pod.
 */
export function replaceOnceChanged(facts: StatusFacts, pod: PodView): RemedyPart[] {
  if (!isOutdated(facts, pod) || !mayReplace(facts, pod)) return [];
  return [
    "The StatefulSet has changes that this pod does not have yet. If they fix this, replace the pod, which applies all of them:",
    kubectl(["delete", "pod", pod.name]),
  ];
}

export function replace(...pods: readonly PodView[]): RemedyPart[] {
  return [
    "The StatefulSet and the server config now match the stored data. Replace the pod, and check the status again to see whether it has to be unsealed:",
    kubectl(["delete", "pod", ...pods.map(({ name }) => name)]),
  ];
}
