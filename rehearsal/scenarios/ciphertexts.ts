import { readJournal } from "../../components/cluster/journal";
import { ciphertextClaim } from "../claims/ciphertextClaim";
import type { Claim } from "../claims/claim";
import { findActiveServer, withServers } from "../cluster/servers";
import { loadLogs } from "../load/clientLoad";
import { onRaftBetween, sinceSnapshot } from "../load/lostByRollback";
import { SOURCE_NAMESPACE } from "../objects/namespaces";
import { finalServers, includesStage } from "../options/lastStage";
import { REHEARSED_METHODS } from "../options/rehearsedMethod";
import { baoSession } from "../source/baoSession";
import { readSourceRootToken } from "../source/tokens";
import type { Rehearsal } from "./setUp";

/** Checks the ciphertexts of all clients that the rehearsal has run so far, on the current leader. */
export async function checkCiphertexts({ kube, options, runDir }: Rehearsal, when: string): Promise<Claim> {
  const token = await readSourceRootToken(kube);
  const journal = await readJournal(kube, SOURCE_NAMESPACE);
  const discarded = (REHEARSED_METHODS[options.method].fromSnapshotFile ? sinceSnapshot : onRaftBetween)(
    journal,
  );
  const replicas = finalServers(options);
  const leastLeaders = replicas > 1 && includesStage(options, "verify") ? 2 : 1;
  return withServers(kube, { ...options, replicas }, async (servers) => {
    const root = baoSession(await findActiveServer([...servers.values()]), token);
    return ciphertextClaim(root, loadLogs(runDir), { when, discarded, leastLeaders });
  });
}
