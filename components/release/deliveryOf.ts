import type { Delivery } from "./delivery.ts";
import { externalDelivery } from "./external/externalDelivery.ts";
import { fluxDelivery } from "./flux/fluxDelivery.ts";
import { helmDelivery } from "./helm/helmDelivery.ts";
import type { ReleaseName } from "./release.ts";
import { argocdDelivery } from "./argocd/argocdDelivery.ts";
import { DEFAULT_DELIVERY } from "../config/deliveryConfig.ts";

const DELIVERIES: Readonly<Record<NonNullable<ReleaseName["delivery"]>, Delivery>> = {
  flux: fluxDelivery,
  helm: helmDelivery,
  argocd: argocdDelivery,
  external: externalDelivery,
};

/** Returns the implementation of the delivery that the config or a step's input names. */
export function deliveryOf({ delivery = DEFAULT_DELIVERY }: Pick<ReleaseName, "delivery">): Delivery {
  return DELIVERIES[delivery];
}
