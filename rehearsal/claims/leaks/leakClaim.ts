import type { KubeClient } from "../../../components/cluster/kubeClient";
import type { Claim } from "../claim";
import type { KeysOutside } from "../../source/install";
import { leakedPlaces } from "./leakedPlaces";

/**
 * What every rehearsal ends with: no secret lies in the run's folder, in Pulumi's logs, in the API server's audit log, or in
 * what the cluster shows without rights on Secrets.
 * @param throwAway whether the cluster, and so its audit log, is this project's
 * @param outside keys that no Secret of the cluster has
 */
export async function leakClaim(
  kube: KubeClient,
  runDir: string,
  throwAway: boolean,
  { shares, recovery, token }: KeysOutside = { shares: [], recovery: [] },
): Promise<Claim> {
  const outside = [...shares, ...recovery, ...(token === undefined ? [] : [token])];
  const places = await leakedPlaces({ kube, runDir, throwAway, outside });
  return {
    claim: `no key, token or value leaked (run folder, ${throwAway ? "audit log, " : ""}objects)`,
    holds: places.length === 0,
    seen: places.length === 0 ? "none found" : `found in ${places.join(", ")}`,
  };
}
