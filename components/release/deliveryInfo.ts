import type { DeliveryFacts } from "./deliveryFacts";
import { externalFacts } from "./external/externalFacts";
import { fluxFacts } from "./flux/fluxFacts";
import { helmFacts } from "./helm/helmFacts";
import type { ReleaseName } from "./helmRelease";

const FACTS: Readonly<Record<NonNullable<ReleaseName["delivery"]>, DeliveryFacts>> = {
  flux: fluxFacts,
  helm: helmFacts,
  external: externalFacts,
};

/** For the files that a `Delivery` is made of, and for the rehearsal; steps and gate ask `deliveryOf`. */
export function deliveryInfo({ delivery = "flux" }: Pick<ReleaseName, "delivery">): DeliveryFacts {
  return FACTS[delivery];
}
