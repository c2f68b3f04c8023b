import type { OutageDelays } from "../run/expectedOutage";
import type { ClusterState } from "./read/clusterState";
import { valueOr } from "./read/observed";

/** Returns what the user's own parts of the server's pod add to each start. */
export function startDelays({ statefulSet, pods }: ClusterState): OutageDelays {
  return { hook: valueOr(statefulSet, undefined)?.hookDelay, init: valueOr(pods, [])[0]?.initSeconds };
}
