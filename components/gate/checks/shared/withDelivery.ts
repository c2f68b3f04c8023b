import { usesDelivery, type Delivery } from "../../../config/deliveryConfig.ts";
import { deliveryOf } from "../../../release/deliveryOf.ts";
import { notApplicable, type Check } from "../check.ts";

/** Wraps a check that exists for one delivery, so that it is reported as not applicable with any other. */
export function withDelivery(delivery: Delivery, judge: Check["judge"]): Check["judge"] {
  return (state, config) =>
    usesDelivery(delivery, config)
      ? judge(state, config)
      : notApplicable(`the chart is applied by ${deliveryOf(config).who}`);
}

/** Wraps a check of Flux objects. */
export function withFlux(judge: Check["judge"]): Check["judge"] {
  return withDelivery("flux", judge);
}
