import type { DeliveryFacts } from "./deliveryFacts";
import { externalFacts } from "./external/externalFacts";
import { fluxFacts } from "./flux/fluxFacts";
import { helmFacts } from "./helm/helmFacts";
import type { ReleaseName } from "./release";
import { argocdFacts } from "./argocd/argocdFacts";
import { DEFAULT_DELIVERY } from "../config/deliveryConfig";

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
