import type { OutageDelays } from "../../run/expectedOutage";
import type { ClusterState } from "../read/clusterState";
import { valueOr } from "../read/observed";

/** Returns what the user's own parts of the server's pod add to each start. */
export function startDelays({ statefulSet, pods }: ClusterState): OutageDelays {
  const set = valueOr(statefulSet, undefined);
  return { hook: set?.hookDelay, cpuLimit: set?.cpuLimit, init: valueOr(pods, [])[0]?.initSeconds };
}
