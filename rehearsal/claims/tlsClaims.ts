import { OpenBaoUnreachable } from "../../components/openbao/openBaoClient.ts";
import { health } from "../../components/openbao/openBaoStatus.ts";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import type { Claim } from "./claim.ts";
import type { SourceNames } from "../objects/names.ts";
import { SOURCE_NAMESPACE } from "../objects/namespaces.ts";
import { type ConnectionSettings, TLS_CA_FILE, withServer } from "../cluster/servers.ts";

const CONFIG_MAPS = `/api/v1/namespaces/${SOURCE_NAMESPACE}/configmaps`;

/** What the rehearsal observes after migrating a source server with TLS. */
export interface TlsView {
  /** The server config that the chart rendered for all nodes. */
  readonly config: string;
  /**
   * The HTTP status of each node over TLS under its own name (`secured`) and over plain HTTP (`plain`). 0
   * means no answer.
   */
  readonly nodes: readonly { readonly pod: string; readonly secured: number; readonly plain: number }[];
}

/** Reads the server config, and requests each node's health both with and without TLS. */
export async function readTls(
  kube: KubeClient,
  names: SourceNames,
  pods: readonly string[],
): Promise<TlsView> {
  type ConfigMap = KubeObject & { data?: Record<string, string> };
  const { data } = await kube.get<ConfigMap>(`${CONFIG_MAPS}/${names.statefulSet}-config`);
  const nodes = pods.map(async (pod) => ({
    pod,
    secured: await statusOf(kube, { names, tls: true }, pod),
    plain: await statusOf(kube, { names }, pod),
  }));
  return { config: data?.["extraconfig-from-values.hcl"] ?? "", nodes: await Promise.all(nodes) };
}

async function statusOf(kube: KubeClient, reach: ConnectionSettings, pod: string): Promise<number> {
  try {
    return await withServer(kube, reach, (bao) => health(bao), pod);
  } catch (error) {
    if (error instanceof OpenBaoUnreachable) return 0;
    throw error;
  }
}

/** Returns the assertions that TLS is still in use, both for clients and between the nodes. */
export function tlsClaims({ config, nodes }: TlsView, replicas = 3, running = replicas): Claim[] {
  const leaders = [...config.matchAll(/leader_api_addr\s*=\s*"([^"]*)"/g)].map((match) => match[1]!);
  const trusted = [...config.matchAll(/leader_ca_cert_file\s*=\s*"([^"]*)"/g)].map((match) => match[1]!);
  const listener = /tls_cert_file\s*=/.test(config) && !/tls_disable\s*=\s*("?true"?|"?1"?)/.test(config);
  return [
    {
      claim: "the listener still has TLS, and every node joins over HTTPS and trusts the CA",
      holds:
        listener &&
        leaders.length === replicas &&
        leaders.every((address) => address.startsWith("https://")) &&
        trusted.length === replicas &&
        trusted.every((file) => file === TLS_CA_FILE),
      seen: `${listener ? "TLS" : "no TLS"} on the listener; ${leaders.join(", ") || "no leader"}; ${trusted.length} with a CA`,
    },
    {
      claim: "each node answers over TLS under its own name, and none without TLS",
      // Go's server answers 400 to plain HTTP on a TLS port.
      holds:
        nodes.length === running &&
        nodes.every(({ secured, plain }) => [200, 429].includes(secured) && [0, 400].includes(plain)),
      seen: nodes.map(({ pod, secured, plain }) => `${pod} ${secured}, plain ${plain}`).join("; "),
    },
  ];
}
