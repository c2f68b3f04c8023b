// Proves that OpenBao accepts the config that the chart has rendered for Raft, while the old server still runs.
// The trial migration has tried the config that the chart was expected to render. A Job is only needed if the chart has
// rendered something else.
import { isEntryOf } from "../../cluster/journal.ts";
import { planConfigTrial } from "../../server/configTrial.ts";
import type { StepContext } from "../../run/step.ts";
import { renderedText } from "../../server/renderedConfig.ts";
import { runConfigTrial } from "../../server/testServer.ts";

/** @throws Refused with OpenBao's reason if it does not accept the config in the server's ConfigMap (F114) */
export async function refuseUntriedConfig(ctx: StepContext): Promise<void> {
  const [rendered, entries] = await Promise.all([renderedText(ctx), ctx.journal.entries()]);
  const planned = await planConfigTrial(ctx, rendered);
  const trials = entries.filter(isEntryOf(["trial", "trial-cutover"], "done"));
  if (trials.some(({ observed }) => observed.raftConfig === planned.digest)) return;
  ctx.log(
    "the trial migration has not tried the config that the chart has rendered, so OpenBao checks it now",
  );
  await runConfigTrial(ctx, planned);
}
