import { Refused, type StepContext } from "../run/step";
import { activePod } from "./serverState";
import { podUids } from "./serverPods";

/** The pod that leads, once an election is over. @throws Refused F70 if none does */
export async function leaderOf(ctx: StepContext): Promise<string> {
  const leader = await activePod(ctx, [...(await podUids(ctx)).keys()]);
  if (leader !== undefined) return leader;
  throw new Refused("there is no leader, so nothing was done. Look at the logs of the servers", "F70");
}
