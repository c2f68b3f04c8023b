import { nameOf, at } from "./fields.ts";
import { selectorMatchesLabels } from "./selector.ts";

/** The fields of a PodDisruptionBudget that the checks read. */
export interface BudgetView {
  readonly name: string;
  readonly maxUnavailable?: string;
  readonly minAvailable?: string;
  /** True if the budget's selector matches the OpenBao server pods. */
  readonly selectsServer: boolean;
}

export function budgetView(object: unknown, podLabels: Readonly<Record<string, string>>): BudgetView {
  return {
    name: nameOf(object),
    maxUnavailable: intOrStringText(at(object, "spec", "maxUnavailable")),
    minAvailable: intOrStringText(at(object, "spec", "minAvailable")),
    selectsServer: selectorMatchesLabels(at(object, "spec", "selector"), podLabels),
  };
}

/**
 * Returns how many servers the budget allows to be down at once, or NaN if the budget sets no usable limit.
 */
export function allowedDisruptions(budget: BudgetView, replicas: number): number {
  if (budget.maxUnavailable !== undefined) return resolvePodCount(budget.maxUnavailable, replicas);
  return budget.minAvailable === undefined
    ? Number.NaN
    : replicas - resolvePodCount(budget.minAvailable, replicas);
}

/**
 * Converts a value such as "1" or "34%" to a number of pods. A percentage is rounded up, as Kubernetes does.
 */
export function resolvePodCount(text: string, replicas: number): number {
  const percent = /^(\d{1,3})%$/.exec(text)?.[1];
  if (percent !== undefined) return Math.ceil((Number(percent) / 100) * replicas);
  return /^\d{1,4}$/.test(text) ? Number(text) : Number.NaN;
}

function intOrStringText(value: unknown): string | undefined {
  return typeof value === "number" || typeof value === "string" ? String(value).slice(0, 20) : undefined;
}
