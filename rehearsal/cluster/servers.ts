import { tlsSchema } from "../../components/config/platformConfig.ts";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import { type StreamingOpenBao, type OpenBao, openBaoOver } from "../../components/openbao/openBaoClient.ts";
import { health, sealStatus } from "../../components/openbao/openBaoStatus.ts";
import { firstPod, type SourceNames, podsOf } from "../objects/names.ts";
import { SOURCE_NAMESPACE } from "../objects/namespaces.ts";
import { podAgent } from "../../components/cluster/podSocket.ts";
import { podTrust, type TrustedServer } from "../../components/openbao/podTrust.ts";

export const TLS_SECRET = "openbao-tls";
export const TLS_FOLDER = "/openbao/tls";
/**
 * The path of the CA certificate in the server pods. It is used by retry_join, and by `bao` in the postStart
 * hook.
 */
export const TLS_CA_FILE = `${TLS_FOLDER}/ca.crt`;
/** The value of the migration's config key `tls` for a source server that uses TLS. */
export const TLS_CONFIG = tlsSchema.parse({ caSecret: TLS_SECRET, caFile: TLS_CA_FILE });

const LOG_BYTES = 16 * 1024 * 1024;

/** The settings needed to connect to the OpenBao servers of the rehearsal. */
export interface ConnectionSettings {
  readonly names: SourceNames;
  /** Whether the servers' listener uses TLS. @default false */
  readonly tls?: boolean | undefined;
}

/** Connects to a throw-away server by its pod's name. The migration itself uses components/access/. */
export function openBaoInPod(kube: KubeClient, server: TrustedServer, pod: string): StreamingOpenBao {
  return openBaoOver(podAgent(kube.config, server.namespace, pod, 8200, podTrust(kube, server, pod)), pod);
}

/** Returns a client for the OpenBao server in one pod. The caller must close the client. */
export function connectToServer(
  kube: KubeClient,
  { names, tls }: ConnectionSettings,
  pod = firstPod(names),
): StreamingOpenBao {
  const server = { namespace: SOURCE_NAMESPACE, release: names.statefulSet };
  return openBaoInPod(kube, { ...server, ...(tls === true && { tls: TLS_CONFIG }) }, pod);
}

/**
 * Calls `work` with a client for the OpenBao server in one pod, by default the first pod, and closes the
 * client afterwards.
 */
export async function withServer<T>(
  kube: KubeClient,
  reach: ConnectionSettings,
  work: (bao: StreamingOpenBao) => Promise<T>,
  pod?: string,
): Promise<T> {
  const bao = connectToServer(kube, reach, pod);
  try {
    return await work(bao);
  } finally {
    bao.close();
  }
}

/**
 * Calls `work` with a client for each server of the migrated cluster, keyed by pod name, and closes the
 * clients afterwards.
 */
export async function withServers<T>(
  kube: KubeClient,
  source: ConnectionSettings & { readonly replicas: number },
  work: (servers: ReadonlyMap<string, OpenBao>) => Promise<T>,
): Promise<T> {
  const pods = podsOf(source.names, source.replicas);
  const servers = new Map(pods.map((pod) => [pod, connectToServer(kube, source, pod)]));
  try {
    return await work(servers);
  } finally {
    for (const bao of servers.values()) bao.close();
  }
}

/** Returns up to 16 MiB of the log of the pod's current container, from its beginning. */
export function serverLog(kube: KubeClient, namespace: string, pod: string): Promise<string> {
  const path = `/api/v1/namespaces/${namespace}/pods/${encodeURIComponent(pod)}/log`;
  return kube.text(path, { limitBytes: String(LOG_BYTES) });
}

/**
 * Returns the active node among the given OpenBao servers.
 * @throws Error if no server is active
 */
export async function findActiveServer(nodes: readonly OpenBao[]): Promise<OpenBao> {
  const codes = await Promise.all(nodes.map((bao) => health(bao)));
  const active = nodes[codes.indexOf(200)];
  if (active === undefined) throw new Error(`no active node was found: sys/health ${codes.join(", ")}`);
  return active;
}

/** Returns the server's cluster ID, or "none" if the server does not report one. */
export async function clusterIdOf(bao: OpenBao): Promise<string> {
  return (await sealStatus(bao)).clusterId ?? "none";
}
