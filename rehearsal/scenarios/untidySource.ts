// Checks what an untidy source server has beside its storage entries: the user's files, and an audit device that was
// enabled through the API. A tidy source gets none of these claims.
import { apiAuditClaim } from "../claims/apiAuditClaim.ts";
import type { Claim } from "../claims/claim.ts";
import { userFilesClaim } from "../claims/userFilesClaim.ts";
import { findActiveServer, withServers } from "../cluster/servers.ts";
import { finalServers } from "../options/lastStage.ts";
import { apiAuditFile } from "../source/apiAuditDevice.ts";
import { baoSession } from "../source/baoSession.ts";
import { shellInPod } from "../source/podShell.ts";
import { readSourceRootToken } from "../source/tokens.ts";
import { firstDataVolume, readUserFiles } from "../source/userFiles.ts";
import type { Rehearsal } from "./setUp.ts";

/** @param when begins the claim, as in "after the rollback" */
export async function checkUserFiles(
  { kube, options, userFiles }: Rehearsal,
  when: string,
): Promise<Claim[]> {
  if (userFiles === undefined) return [];
  return [userFilesClaim(userFiles, await readUserFiles(await firstDataVolume(kube, options.names)), when)];
}

/** Checks the server that leads after the last stage. The failover test of stage verify has changed the leader. */
export async function checkApiAuditDevice({ kube, options, userFiles }: Rehearsal): Promise<Claim[]> {
  if (userFiles === undefined) return [];
  const token = await readSourceRootToken(kube);
  const file = await apiAuditFile(kube, options.names);
  return withServers(kube, { ...options, replicas: finalServers(options) }, async (servers) => {
    const leader = await findActiveServer([...servers.values()]);
    const [pod] = [...servers].find(([, bao]) => bao === leader)!;
    const shell = shellInPod(kube, options.names, pod);
    return [await apiAuditClaim({ pod, root: baoSession(leader, token), shell, file })];
  });
}
