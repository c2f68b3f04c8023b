import type { DeliveryFacts } from "./deliveryFacts.ts";
import { externalFacts } from "./external/externalFacts.ts";
import { fluxFacts } from "./flux/fluxFacts.ts";
import { helmFacts } from "./helm/helmFacts.ts";
import type { ReleaseName } from "./release.ts";
import { argocdFacts } from "./argocd/argocdFacts.ts";
import { DEFAULT_DELIVERY } from "../config/deliveryConfig.ts";

const FACTS: Readonly<Record<NonNullable<ReleaseName["delivery"]>, DeliveryFacts>> = {
  flux: fluxFacts,
  helm: helmFacts,
  argocd: argocdFacts,
  external: externalFacts,
};

/**
 * Returns the read-only part of the configured delivery. It exists for the modules that implement a
 * `Delivery`, which would form a circle of imports with `deliveryOf`.
 */
export function deliveryInfo({ delivery = DEFAULT_DELIVERY }: Pick<ReleaseName, "delivery">): DeliveryFacts {
  return FACTS[delivery];
}
