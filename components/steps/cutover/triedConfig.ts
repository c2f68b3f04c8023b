// Proves that OpenBao accepts the config that the chart has rendered for Raft, while the old server still runs.
// The trial migration has tried the config that the chart was expected to render. A Job is only needed if the chart has
// rendered something else.
import { planConfigTrial } from "../../server/configTrial.ts";
import type { StepContext } from "../../run/step.ts";
import { renderedText } from "../../server/renderedConfig.ts";
import { runConfigTrial } from "../../server/testServer.ts";
import { readState } from "../../run/state/readState.ts";

/** @throws Refused with OpenBao's reason if it does not accept the config in the server's ConfigMap (F114) */
export async function refuseUntriedConfig(ctx: StepContext): Promise<void> {
  const [rendered, migration] = await Promise.all([renderedText(ctx), readState(ctx)]);
  const planned = await planConfigTrial(ctx, rendered);
  const trials = migration.step(["trial", "trial-cutover"]).results;
  if (trials.some(({ observed }) => observed.raftConfig === planned.digest)) return;
  ctx.log(
    "the trial migration has not tried the config that the chart has rendered, so OpenBao checks it now",
  );
  await runConfigTrial(ctx, planned);
}
