import type { V1EnvVar, V1Node, V1Pod, V1PodSpec, V1StatefulSet, V1Volume } from "@kubernetes/client-node";
import { fittingNodes } from "../cluster/nodeFit";
import { nodeView, statefulSetView } from "../cluster/readWorkload";
import { serverContainer } from "../cluster/serverContainer";
import { CONTAINER_SECURITY, podSecurity } from "./podSecurity";
import { meshWords, OUTSIDE_MESH, pastProxy, type MeshWords } from "./serviceMesh";
import { OUR_LABELS } from "../cluster/fieldOwners";

/** API port (join challenge) and cluster port (replication): a follower needs both, both ways (hazard H4). */
export const PROBE_PORTS = [8200, 8201] as const;

/** Label of every probe pod; its value is the pod's role. */
export const PROBE_LABEL = "openbao-raft-migration/probe";

/** The probe has ended when this container has: a proxy that a service mesh adds keeps running. */
export const PROBE_CONTAINER = "probe";

/**
 * Two plain API listeners of a server with an empty in-memory store: whoever connects gets "not initialised". Without a host
 * in their addresses, since a node may have no IPv6.
 */
const SERVER_CONFIG = `storage "inmem" {}
listener "tcp" {
  address = ":8200"
  tls_disable = true
}
listener "tcp" {
  address = ":8201"
  tls_disable = true
  cluster_address = "127.0.0.1:18201"
}
`;

const SERVER_SCRIPT = `printf '%s' "$PROBE_CONFIG" > /scratch/config.hcl; exec bao server -config=/scratch/config.hcl`;

/**
 * So long may a new pod's network take: kube-router, as in k3s, refuses addresses that are not in its rules yet, and a
 * service mesh's proxy starts beside the container. All addresses share this time; each has a last try after it.
 */
const NETWORK_SECONDS = 20;

/**
 * Exit 0 and 2 of \`bao status\` are a server's answer. The API server has no such path: that it answers shows in the
 * HTTP code that bao prints, whichever it is. No token is sent to anyone.
 */
const CLIENT_SCRIPT = `
end=$(($(date +%s) + PROBE_SECONDS))
in_time() { until "$@"; do [ "$(date +%s)" -lt "$end" ] || return 1; sleep 1; done; }
answers() {
  code=0
  said=$(bao status "$@" 2>&1) || code=$?
  [ "$code" -eq 2 ] || [ "$code" -eq 0 ]
}
api_answers() {
  if answers "$@"; then return 0; fi
  case "$said" in *"Code: "[1-5][0-9][0-9]*) return 0 ;; *) return 1 ;; esac
}
reason() { printf '%s' "$said" | tr -c '[:print:]' ' ' | tail -c 300; }
for address in $PROBE_TARGETS; do
  if in_time answers -address="http://$address"; then echo "open $address"; else echo "blocked $address"; fi
done
if [ -n "$PROBE_NAME" ]; then
  set -- -address="$PROBE_NAME"
  if [ -n "$PROBE_SERVER_NAME" ]; then set -- "$@" -ca-cert=/tls/ca.crt -tls-server-name="$PROBE_SERVER_NAME"; fi
  if in_time answers "$@"; then echo "named $PROBE_NAME"; else echo "unnamed $PROBE_NAME $(reason)"; fi
fi
if [ -f "$PROBE_API_CA" ]; then
  case "$KUBERNETES_SERVICE_HOST" in *:*) host="[$KUBERNETES_SERVICE_HOST]" ;; *) host=$KUBERNETES_SERVICE_HOST ;; esac
  api="https://$host:$KUBERNETES_SERVICE_PORT"
  if in_time api_answers -address="$api" -ca-cert="$PROBE_API_CA"; then echo "api-open $api"; else echo "api-closed $api $(reason)"; fi
fi
echo complete`;

export interface ProbePod {
  readonly name: string;
  readonly node: string;
  readonly pod: V1Pod;
}

/** The running server, as retry_join will name it. */
export interface NamedServer {
  /** Such as http://openbao-0.openbao-internal:8200. */
  readonly url: string;
  /** With TLS: the name in the certificate, and the Secret and key of its CA. */
  readonly tls?: { readonly serverName: string; readonly caSecret: string; readonly caKey: string };
}

/**
 * Pure: `count` server pods on the nodes that fit the StatefulSet's own, each on another node while there are enough. They carry
 * the labels that policies select the server by, but not `component`, which each Service also selects: with
 * publishNotReadyAddresses even an unready pod would become an endpoint and take clients' traffic.
 */
export function probePods(statefulSet: V1StatefulSet, nodes: readonly V1Node[], count: number): ProbePod[] {
  const fit = fittingNodes(statefulSetView(statefulSet), nodes.map(nodeView))
    .map((node) => node.hostname)
    .sort();
  return Array.from({ length: fit.length === 0 ? 0 : count }, (_, i) => {
    const [name, node] = [`openbao-raft-probe-${i}`, fit[i % fit.length]!];
    const pod = probePod(statefulSet, name, node, {
      role: "server",
      script: SERVER_SCRIPT,
      environment: { PROBE_CONFIG: SERVER_CONFIG },
      // Its address is in no Service, so a mesh sends it plain text, which a proxy with strict mTLS would refuse.
      mesh: OUTSIDE_MESH,
    });
    return { name, node, pod };
  });
}

/** Pure: the client on `node`, which tries the addresses, the name of the running server, and the API server. */
export function probeClient(
  statefulSet: V1StatefulSet,
  ordinal: number,
  node: string,
  { targets, server }: { readonly targets: readonly string[]; readonly server?: NamedServer | undefined },
): V1Pod {
  return probePod(statefulSet, `openbao-raft-probe-client-${ordinal}`, node, {
    role: "client",
    script: CLIENT_SCRIPT,
    mesh: pastProxy(
      meshWords(statefulSet.spec?.template),
      targets.map((target) => target.replace(/^\[|\]?:\d+$/g, "")),
    ),
    environment: {
      PROBE_TARGETS: targets.join(" "),
      PROBE_NAME: server?.url ?? "",
      PROBE_SERVER_NAME: server?.tls?.serverName ?? "",
      PROBE_API_CA: "/api/ca.crt",
      PROBE_SECONDS: String(NETWORK_SECONDS),
      // A webhook may give every pod a proxy. Check join-proxy sees to it that a join goes past that.
      NO_PROXY: "*",
      BAO_CLIENT_TIMEOUT: "4s",
      BAO_MAX_RETRIES: "1",
    },
    certificates: [
      // Every namespace has it: by it pods trust the API server.
      { path: "/api", volume: { configMap: { name: "kube-root-ca.crt", optional: true } } },
      ...(server?.tls === undefined
        ? []
        : [
            {
              path: "/tls",
              volume: {
                secret: {
                  secretName: server.tls.caSecret,
                  items: [{ key: server.tls.caKey, path: "ca.crt" }],
                },
              },
            },
          ]),
    ],
  });
}

interface Probe {
  readonly role: "server" | "client";
  readonly script: string;
  readonly mesh: MeshWords;
  readonly environment: Readonly<Record<string, string>>;
  /** Folders with a certificate each. */
  readonly certificates?: readonly { readonly path: string; readonly volume: Omit<V1Volume, "name"> }[];
}

function probePod(statefulSet: V1StatefulSet, name: string, node: string, probe: Probe): V1Pod {
  const template = statefulSet.spec?.template;
  const server = serverContainer(template?.spec?.containers);
  const { component: _component, ...labels } = template?.metadata?.labels ?? {};
  const { role, script, certificates = [] } = probe;
  const env: V1EnvVar[] = Object.entries(probe.environment).map(([key, value]) => ({ name: key, value }));
  const folder = (path: string) => path.slice(1);
  const account = template?.spec?.serviceAccountName;
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: {
      name,
      labels: {
        ...labels,
        ...probe.mesh.labels,
        [PROBE_LABEL]: role,
        ...OUR_LABELS,
      },
      annotations: probe.mesh.annotations,
    },
    spec: {
      restartPolicy: "Never",
      // As the Jobs of nodeJob.ts.
      ...(account !== undefined && { serviceAccountName: account }),
      automountServiceAccountToken: false,
      // Nobody sets this condition, so the pod is never ready, and gets no clients even from a Service of the user's
      // own that selects by fewer labels.
      readinessGates: [{ conditionType: PROBE_LABEL }],
      terminationGracePeriodSeconds: 0,
      nodeSelector: { "kubernetes.io/hostname": node },
      ...nameLookup(template?.spec),
      securityContext: podSecurity(template?.spec, server),
      ...(template?.spec?.tolerations && { tolerations: template.spec.tolerations }),
      ...(template?.spec?.imagePullSecrets && { imagePullSecrets: template.spec.imagePullSecrets }),
      containers: [
        {
          name: PROBE_CONTAINER,
          image: server?.image ?? "",
          imagePullPolicy: server?.imagePullPolicy ?? "IfNotPresent",
          command: ["/bin/sh", "-ec", script],
          env,
          ...(role === "server" && {
            readinessProbe: {
              httpGet: { path: "/v1/sys/health?uninitcode=200", port: PROBE_PORTS[1] },
              periodSeconds: 1,
            },
          }),
          securityContext: CONTAINER_SECURITY,
          volumeMounts: [
            { name: "work", mountPath: "/scratch" },
            ...certificates.map(({ path }) => ({ name: folder(path), mountPath: path, readOnly: true })),
          ],
        },
      ],
      volumes: [
        { name: "work", emptyDir: {} },
        ...certificates.map(({ path, volume }) => ({ name: folder(path), ...volume })),
      ],
    },
  };
}

/** A probe looks names up as the server does. On the host's network that is the node's DNS, unless the policy says otherwise. */
function nameLookup({
  hostNetwork,
  dnsPolicy = "ClusterFirst",
  dnsConfig,
  hostAliases,
}: Partial<V1PodSpec> = {}): Partial<V1PodSpec> {
  return {
    dnsPolicy: hostNetwork === true && dnsPolicy === "ClusterFirst" ? "Default" : dnsPolicy,
    ...(dnsConfig && { dnsConfig }),
    ...(hostAliases && { hostAliases }),
  };
}
