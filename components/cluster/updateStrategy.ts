import { textAt } from "./fields.ts";

/** The update strategies of a StatefulSet whose behaviour this program knows. */
const KNOWN_STRATEGIES = ["OnDelete", "RollingUpdate", "Recreate"];

/** Returns the update strategy of a StatefulSet, with the default of Kubernetes. */
export function updateStrategyOf(statefulSet: unknown): string {
  return textAt(statefulSet, "spec", "updateStrategy", "type") ?? "RollingUpdate";
}

/** Returns true if a change of the pod template may replace the running pods. Only OnDelete rules that out. */
export function mayReplacePods(statefulSet: unknown): boolean {
  return updateStrategyOf(statefulSet) !== "OnDelete";
}

export function hasKnownStrategy(statefulSet: unknown): boolean {
  return KNOWN_STRATEGIES.includes(updateStrategyOf(statefulSet));
}
