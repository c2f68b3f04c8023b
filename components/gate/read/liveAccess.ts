// Connects to the cluster that a stack's config names, for the preflight gate and for the commands. Nothing
// here depends on the Pulumi SDK.
import { awaitCredentials } from "../../cluster/credentialPlugin.ts";
import { loadKubeConfig, kubeReader, type KubeReader } from "../../cluster/kubeClient.ts";
import { clean } from "../../text/text.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import type { OpenBao, StatusClient } from "../../openbao/openBaoClient.ts";
import { locateRelease, renderedName } from "../../release/locateRelease.ts";
import { fileSizes } from "../../server/reviewerTokens.ts";
import { readJournalOf } from "../../run/state/releaseJournal.ts";
import { withNamedRollbackMode } from "../../run/state/rollbackProgress.ts";
import { volumeSearch } from "../../server/volumeStores.ts";
import type { ClusterAccess } from "./clusterState.ts";
import { observe } from "./observed.ts";
import { proveTarget } from "../../access/provenTarget.ts";
import { serverClient, statusClient } from "../../access/serverClients.ts";
import { readOnlyServer } from "../../access/underLease.ts";

/**
 * Runs `read` against the cluster of the kubeconfig, and then closes all connections, because an open
 * connection would keep the process alive.
 * @param recordedUid finds the uid of the stack's namespace for a config without the key namespaceUid
 */
export async function withLiveAccess<T>(
  config: MigrationConfig,
  read: (access: ClusterAccess) => Promise<T>,
  recordedUid?: (kube: KubeReader) => Promise<string | undefined>,
): Promise<T> {
  let kube: ReturnType<typeof kubeReader>;
  try {
    kube = kubeReader(loadKubeConfig(config.context));
  } catch (error) {
    const openBao = (): never => {
      throw new Error("there is no kubeconfig; this is a bug");
    };
    return read({ why: clean((error as Error).message, 300), openBao, provenServer: openBao });
  }
  // The config may name the Helm release. The pods that are asked for have the name of its StatefulSet.
  const serverOf = (pod: string): MigrationConfig => ({ ...config, release: pod.replace(/-\d+$/, "") });
  const servers = new Map<string, StatusClient>();
  const proven: OpenBao[] = [];
  const openBao = (pod: string): StatusClient => {
    const bao = servers.get(pod) ?? statusClient(kube, serverOf(pod), pod);
    servers.set(pod, bao);
    return bao;
  };
  const provenServer = async (pod: string): Promise<OpenBao> => {
    const namespaceUid = config.namespaceUid ?? (await recordedUid?.(kube));
    const bao = serverClient(await proveTarget(kube, { ...serverOf(pod), namespaceUid }), pod);
    proven.push(bao);
    return readOnlyServer(bao);
  };
  try {
    await awaitCredentials(kube.config);
    return await read({
      kube,
      openBao,
      provenServer,
      searchVolume: volumeSearch(kube),
      fileSizes: fileSizes(kube),
    });
  } finally {
    for (const one of [kube, ...servers.values(), ...proven]) one.close();
  }
}

export const NO_CONTEXT = "no context";

/** The name of the context in use. */
export function contextOf(config: MigrationConfig, { kube }: Pick<ClusterAccess, "kube">): string {
  return config.context ?? (kube?.config.getCurrentContext() || NO_CONTEXT);
}

/**
 * Returns the config with the actual names of the StatefulSet and of the Helm release that installs it, and with the
 * name of the rollback's mode. If they cannot be read, returns the config unchanged, and the checks report the problem.
 */
export async function located(
  config: MigrationConfig,
  { kube, groupTimeoutMs }: Pick<ClusterAccess, "kube" | "groupTimeoutMs">,
): Promise<MigrationConfig> {
  if (kube === undefined) return config;
  const timeoutMs = groupTimeoutMs ?? config.readTimeoutSeconds * 1000;
  const seen = await observe("the release", timeoutMs, async () => {
    const named = await renderedName(kube, config);
    const history = config.rollback === true ? await readJournalOf(kube, named) : [];
    return { named: withNamedRollbackMode(named, history), found: await locateRelease(kube, named) };
  });
  if (!seen.known) return config;
  const { helmRelease: _asked, ...rest } = seen.value.named;
  const { found } = seen.value;
  return { ...rest, ...(found !== undefined && { helmRelease: found }) };
}
