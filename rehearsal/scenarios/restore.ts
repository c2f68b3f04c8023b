import { rmSync } from "node:fs";
import { join } from "node:path";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { saveSnapshot } from "../../components/openbao/snapshot/snapshotTransfer.ts";
import { podsPath } from "../../components/cluster/paths.ts";
import { volumeFolder } from "../cluster/claimVolume.ts";
import { dataClaim, firstPod } from "../objects/names.ts";
import { SOURCE_NAMESPACE } from "../objects/namespaces.ts";
import { type ConnectionSettings, withServer, clusterIdOf } from "../cluster/servers.ts";
import { waitForServerAnswer } from "../source/sourceServer.ts";
import { readSourceRootToken } from "../source/tokens.ts";
import { scale } from "../../components/server/podControl.ts";

const SNAPSHOT_MS = 600_000;
const POD_SECONDS = 120;
/**
 * Saves the snapshot file that the migration restores if the config key `carry` is restore and
 * `snapshot.from` is file. This happens before the client load starts, so everything that the client writes
 * to the source server is lost, and the report counts those writes.
 * @returns the source's cluster id, which the program does not read on this migration method
 */
export async function saveSourceSnapshot(
  kube: KubeClient,
  runDir: string,
  reach: ConnectionSettings,
): Promise<string> {
  const rootToken = await readSourceRootToken(kube);
  return await withServer(kube, reach, async (bao) => {
    await saveSnapshot(bao, rootToken, join(runDir, "source.snap"), SNAPSHOT_MS);
    return await clusterIdOf(bao);
  });
}

/**
 * Simulates the disaster for which snapshots are kept. It deletes the source server's Raft store and restarts
 * the server, which is then sealed and uninitialized.
 */
export async function loseStore(kube: KubeClient, reach: ConnectionSettings): Promise<void> {
  const { names } = reach;
  const folder = await volumeFolder(kube, dataClaim(names));
  await scale(kube, SOURCE_NAMESPACE, names.statefulSet, 0);
  await kube.waitFor<KubeObject>(podsPath(SOURCE_NAMESPACE), firstPod(names), (pod) => pod === undefined, {
    what: `${firstPod(names)} to be gone`,
    timeoutSeconds: POD_SECONDS,
  });
  for (const name of ["vault.db", "raft", "node-id"])
    rmSync(join(folder, name), { recursive: true, force: true });
  await scale(kube, SOURCE_NAMESPACE, names.statefulSet, 1);
  await waitForServerAnswer(kube, reach);
}
