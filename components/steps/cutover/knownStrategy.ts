import { VALUES } from "../../chart/values.ts";
import { hasKnownStrategy, updateStrategyOf } from "../../cluster/updateStrategy.ts";
import { deliveryOf } from "../../release/deliveryOf.ts";
import { Refused, type StepContext } from "../../run/step.ts";
import { readStatefulSet } from "../../server/serverPods.ts";
import { clean } from "../../text/text.ts";

/**
 * Step stop acts differently if the Helm values for Raft replace the server's pod, so it has to know whether they do.
 * @throws Refused if the StatefulSet has an update strategy that this program does not know (F91)
 */
export async function refuseUnknownStrategy(ctx: StepContext): Promise<void> {
  const statefulSet = await readStatefulSet(ctx);
  if (!ctx.input.method.copiesEntries || hasKnownStrategy(statefulSet)) return;
  throw new Refused(
    `the StatefulSet has updateStrategy ${clean(updateStrategyOf(statefulSet))}, and this program does not know whether the Helm values for Raft would restart the server. The server keeps running`,
    "F91",
    [`Set ${VALUES.updateStrategyType} to OnDelete, the chart's default.`, deliveryOf(ctx.input).applyValues],
  );
}
