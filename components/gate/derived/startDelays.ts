import type { OutageDelays } from "../../run/expectedOutage.ts";
import type { ClusterState } from "../read/clusterState.ts";
import { valueOr } from "../read/observed.ts";

/** Returns what the user's own parts of the server's pod add to each start. */
export function startDelays({ statefulSet, pods }: ClusterState): OutageDelays {
  const set = valueOr(statefulSet, undefined);
  return { hook: set?.hookDelay, cpuLimit: set?.cpuLimit, init: valueOr(pods, [])[0]?.initSeconds };
}
