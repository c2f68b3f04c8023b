import { readJournal } from "../../components/cluster/journal.ts";
import { ciphertextClaim } from "../claims/ciphertextClaim.ts";
import type { Claim } from "../claims/claim.ts";
import { findActiveServer, withServers } from "../cluster/servers.ts";
import { loadLogs } from "../load/clientLoad.ts";
import { onRaftBetween, sinceSnapshot } from "../load/lostByRollback.ts";
import { SOURCE_NAMESPACE } from "../objects/namespaces.ts";
import { finalServers, includesStage } from "../options/lastStage.ts";
import { REHEARSED_METHODS } from "../options/rehearsedMethod.ts";
import { baoSession } from "../source/baoSession.ts";
import { readSourceRootToken } from "../source/tokens.ts";
import type { Rehearsal } from "./setUp.ts";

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
