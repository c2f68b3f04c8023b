// When a remedy may delete a server's pod.
import type { PodView } from "../../cluster/readWorkload";
import { kubectl } from "../../config/commands";
import type { RemedyPart } from "../../config/remedy";
import { valueOr } from "../read/observed";
import type { StatusFacts } from "../read/readStatusFacts";
import { nextStartOf } from "./nextStart";

export function isOutdated({ statefulSet }: StatusFacts, { revision }: PodView): boolean {
  const wanted = valueOr(statefulSet, undefined)?.updateRevision ?? "";
  return wanted !== "" && revision !== wanted;
}

/** True if the next pod is known to open the store, and the store cannot end with this pod. */
export function mayReplace(facts: StatusFacts, { name, claims }: PodView): boolean {
  return nextStartOf(facts).opensStore === true && claims.includes(`data-${name}`);
}

export function replace({ name }: PodView): RemedyPart[] {
  return [
    "The StatefulSet and the server config fit the data now. Replace the pod, and check the status again to see whether it has to be unsealed:",
    kubectl(["delete", "pod", name]),
  ];
}
