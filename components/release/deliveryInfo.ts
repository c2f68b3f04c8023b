import type { DeliveryFacts } from "./deliveryFacts";
import { externalFacts } from "./external/externalFacts";
import { fluxFacts } from "./flux/fluxFacts";
import { helmFacts } from "./helm/helmFacts";
import type { ReleaseName } from "./release";
import { argocdFacts } from "./argocd/argocdFacts";

const FACTS: Readonly<Record<NonNullable<ReleaseName["delivery"]>, DeliveryFacts>> = {
  flux: fluxFacts,
  helm: helmFacts,
  argocd: argocdFacts,
  external: externalFacts,
};

/**
 * Returns the read-only part of the configured delivery. It is meant for the modules that implement a
 * `Delivery`, and for the rehearsal. Steps and checks use `deliveryOf`.
 */
export function deliveryInfo({ delivery = "flux" }: Pick<ReleaseName, "delivery">): DeliveryFacts {
  return FACTS[delivery];
}
