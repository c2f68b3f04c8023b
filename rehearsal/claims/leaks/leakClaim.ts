import type { KubeClient } from "../../../components/cluster/kubeClient.ts";
import type { Claim } from "../claim.ts";
import type { KeysOutside } from "../../source/install.ts";
import { leakedPlaces } from "./leakedPlaces.ts";
import { secretsWith, spellingsOf } from "./outsideKeys.ts";

/**
 * The last check of every rehearsal: no secret appears in the run's folder, in Pulumi's logs, in the API
 * server's audit log, or in any object that can be read without permission to read Secrets.
 * @param throwAway true if the rehearsal built the cluster itself, and can therefore read its audit log
 * @param outside further keys to search for, which are not stored in any Secret. The key shares and the
 * token are searched for in the Secrets of OpenBao's namespace, too
 */
export async function leakClaim(
  kube: KubeClient,
  runDir: string,
  throwAway: boolean,
  { shares, recovery, token }: KeysOutside = { shares: [], recovery: [] },
): Promise<Claim> {
  const inNoSecret = [...spellingsOf(shares), ...(token === undefined ? [] : [token])];
  const places = [
    ...(await leakedPlaces({ kube, runDir, throwAway, outside: [...inNoSecret, ...recovery] })),
    ...(await secretsWith(kube, inNoSecret)),
  ];
  return {
    claim: `no key, token or value leaked (run folder, ${throwAway ? "audit log, " : ""}objects)`,
    holds: places.length === 0,
    seen: places.length === 0 ? "none found" : `found in ${places.join(", ")}`,
  };
}
