import { tlsSchema } from "../../components/config/platformConfig";
import type { KubeClient } from "../../components/cluster/kubeClient";
import type { StreamingOpenBao, OpenBao } from "../../components/openbao/openBaoClient";
import { openBaoInPod, health, sealStatus } from "../../components/openbao/openBaoStatus";
import { firstPod, type SourceNames, podsOf } from "../objects/names";
import { SOURCE_NAMESPACE } from "../objects/namespaces";

export const TLS_SECRET = "openbao-tls";
export const TLS_FOLDER = "/openbao/tls";
/** The CA in the server's pods, for retry_join and for `bao` in the hook. */
export const TLS_CA_FILE = `${TLS_FOLDER}/ca.crt`;
/** The config key `tls` of a source with TLS. */
export const TLS_CONFIG = tlsSchema.parse({ caSecret: TLS_SECRET, caFile: TLS_CA_FILE });

const LOG_BYTES = 16 * 1024 * 1024;

/** What it takes to talk to the source's servers. */
export interface Reach {
  readonly names: SourceNames;
  /** Whether their listener has TLS. @default false */
  readonly tls?: boolean | undefined;
}

/** One of the source's servers; the caller closes it. */
export function serverIn(kube: KubeClient, { names, tls }: Reach, pod = firstPod(names)): StreamingOpenBao {
  const server = { namespace: SOURCE_NAMESPACE, release: names.statefulSet };
  return openBaoInPod(kube, { ...server, ...(tls === true && { tls: TLS_CONFIG }) }, pod);
}

/** Gives `work` one server, by default the source's own, and closes the connection after it. */
export async function withServer<T>(
  kube: KubeClient,
  reach: Reach,
  work: (bao: StreamingOpenBao) => Promise<T>,
  pod?: string,
): Promise<T> {
  const bao = serverIn(kube, reach, pod);
  try {
    return await work(bao);
  } finally {
    bao.close();
  }
}

/** Gives `work` each server of the moved source by its pod's name, and closes the connections after it. */
export async function withServers<T>(
  kube: KubeClient,
  source: Reach & { readonly replicas: number },
  work: (servers: ReadonlyMap<string, OpenBao>) => Promise<T>,
): Promise<T> {
  const pods = podsOf(source.names, source.replicas);
  const servers = new Map(pods.map((pod) => [pod, serverIn(kube, source, pod)]));
  try {
    return await work(servers);
  } finally {
    for (const bao of servers.values()) bao.close();
  }
}

/** Log of the server's process that runs, from its start, at most 16 MiB. */
export function serverLog(kube: KubeClient, namespace: string, pod: string): Promise<string> {
  const path = `/api/v1/namespaces/${namespace}/pods/${encodeURIComponent(pod)}/log`;
  return kube.text(path, { limitBytes: String(LOG_BYTES) });
}

/** @throws Error when none of them is the active node */
export async function activeOf(nodes: readonly OpenBao[]): Promise<OpenBao> {
  const codes = await Promise.all(nodes.map((bao) => health(bao)));
  const active = nodes[codes.indexOf(200)];
  if (active === undefined) throw new Error(`no active node was found: sys/health ${codes.join(", ")}`);
  return active;
}

/** "none" for a server that reports none. */
export async function clusterIdOf(bao: OpenBao): Promise<string> {
  return (await sealStatus(bao)).clusterId ?? "none";
}
