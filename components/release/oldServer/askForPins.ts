import type { RemedyPart } from "../../config/remedy.ts";
import type { StepContext } from "../../run/step.ts";
import { readRelease } from "../releaseReader.ts";
import { planOldServer } from "./oldServerPlan.ts";
import { hasPins, pinsOf, showPins } from "./pins.ts";

/**
 * Tells a user whose Helm values cannot be read what those need for the old storage. Returns nothing if the chart's defaults
 * are known to be enough.
 * @param forAnyChart true if it is not known which chart will be applied
 */
export async function askForPins({ kube, input }: StepContext, forAnyChart = false): Promise<RemedyPart[]> {
  const release = await readRelease(kube, input);
  const plan = await planOldServer(kube, input, release, forAnyChart);
  // The values that this program has pinned are missing from the user's, too.
  const pins = { ...pinsOf(release), ...plan.pins };
  if (!hasPins(pins)) return [];
  return [
    `For ${plan.kind.name}, your Helm values must also set the following. Add what they lack, below the name of OpenBao's chart if it is a dependency of yours:`,
    ...showPins({ ...input, helmRelease: undefined }, pins, plan.kind),
  ];
}
