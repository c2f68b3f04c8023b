// Reads what the journal records for a later upgrade of OpenBao. The command `status` and the report have no token, and so
// cannot ask the server themselves.
import { chartIn } from "../chart/chartVersion.ts";
import { sealStatusIfUp } from "../openbao/openBaoStatus.ts";
import { getsFixes } from "../openbao/upgrade/releases.ts";
import { readStoreUse } from "../openbao/upgrade/storeUse.ts";
import type { Facts, StepContext } from "../run/step.ts";
import { askLeader } from "../server/askLeader.ts";
import { readStatefulSet } from "../server/serverPods.ts";
import { podNames } from "../server/serverState.ts";
import { clean } from "../text/text.ts";

type UpgradeRecord = Pick<Facts<"ending">, "version" | "chart" | "storeUse">;

/** Never throws. A part that cannot be read is left out, and is later shown as not known. */
export async function readUpgradeRecord(ctx: StepContext): Promise<UpgradeRecord> {
  const set = await readStatefulSet(ctx).catch(() => undefined);
  if (set === undefined) return {};
  const ofServer = await askLeader(ctx, podNames(set), (leader) => readServer(ctx, leader)).catch(() => ({}));
  return { ...ofServer, chart: chartIn(set)?.version };
}

async function readServer(ctx: StepContext, leader: string): Promise<UpgradeRecord> {
  const bao = ctx.bao(leader);
  const version = (await sealStatusIfUp(bao))?.version;
  const read = async () => readStoreUse(bao, await ctx.token());
  const storeUse = getsFixes(version ?? "") ? undefined : await read().catch(() => undefined);
  return { version: version && clean(version), storeUse };
}
