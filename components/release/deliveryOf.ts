import type { Delivery } from "./delivery";
import { externalDelivery } from "./external/externalDelivery";
import { fluxDelivery } from "./flux/fluxDelivery";
import { helmDelivery } from "./helm/helmDelivery";
import type { ReleaseName } from "./release";
import { argocdDelivery } from "./argocd/argocdDelivery";
import { DEFAULT_DELIVERY } from "../config/deliveryConfig";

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
