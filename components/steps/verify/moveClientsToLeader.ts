// Moves the clients' open connections from the standbys to the leader, before the leader steps down. A Service steers
// only new connections, and OpenBao closes a connection only when it stops (see server/stepDown.ts).
import type { PodIdentities } from "../../cluster/stepFacts.ts";
import { standbyReadsSetting } from "../../openbao/config/standbyReads.ts";
import { useKeyHolders } from "../../openbao/keys/keySource.ts";
import type { StepContext } from "../../run/step.ts";
import { requireLeader } from "../../server/leader.ts";
import { isLeaderOnly } from "../../server/leaderOnly.ts";
import { serverConfig } from "../../server/renderedConfig.ts";
import { rollingRestart } from "../../server/restartInTurn.ts";
import { podUids } from "../../server/serverPods.ts";
import { assertProven, readUnsealMethod } from "../../server/unseal/unseal.ts";
import type { NextPodFields } from "../../run/stepInput.ts";

/**
 * Restarts the standbys in turn. Call it inside `withLeaderOnly`. It restarts nothing if their clients could connect to
 * a standby again, or if each restart would need the key holders. A migration that an earlier release took past the
 * cutover does not get more restarts than that release has announced.
 * @returns the pods that have been restarted
 */
export async function moveClientsToLeader(
  ctx: StepContext<NextPodFields | "standbyReads">,
): Promise<PodIdentities> {
  if (!(await isLeaderOnly(ctx)) || (await readUnsealMethod(ctx)) === "people") return {};
  // Today's cutover leaves the setting out only if the config key standbyReads says so.
  if (ctx.input.standbyReads !== true && standbyReadsSetting(await serverConfig(ctx)) === "not-set")
    return {};
  // Somebody with another copy of the key may have taken over since the last unseal.
  if (!ctx.input.method.startsEmpty) await assertProven(ctx, useKeyHolders(ctx.input));
  const [leader, before] = await Promise.all([requireLeader(ctx), podUids(ctx)]);
  await rollingRestart(ctx, (now) =>
    [...now].flatMap(([pod, identity]) => (pod !== leader && before.get(pod) === identity ? pod : [])),
  );
  return Object.fromEntries([...(await podUids(ctx))].filter(([pod]) => pod !== leader));
}
