import type { V1EnvVar, V1Node, V1Pod, V1PodSpec, V1StatefulSet, V1Volume } from "@kubernetes/client-node";
import { fittingNodes } from "../cluster/nodeFit.ts";
import { nodeView, statefulSetView } from "../cluster/readWorkload.ts";
import { serverContainer } from "../cluster/serverContainer.ts";
import { CONTAINER_SECURITY, podSecurity } from "./podSecurity.ts";
import { meshMetadata, OUTSIDE_MESH, bypassProxyFor, type MeshMetadata } from "./serviceMesh.ts";
import { OUR_LABELS } from "../cluster/fieldOwners.ts";
import { PROBE_LABEL, type Direction } from "../cluster/networkPolicies.ts";
import type { StepInput } from "../run/stepInput.ts";

export type Resources = StepInput["jobResources"];

/**
 * The API port (for the join challenge) and the cluster port (for replication). Raft needs both to be open in
 * both directions (hazard H4).
 */
export const PROBE_PORTS = [8200, 8201] as const;

/**
 * Further ports of a probe server, which no policy of the user is likely to name. kube-router, as used by k3s, lets a
 * new pod's traffic pass for some seconds. Once such a port is closed, the policies of its direction are in force.
 */
export const CANARY_PORTS: Readonly<Record<Direction, number>> = { ingress: 18210, egress: 18220 };

/**
 * Name of the container of a probe pod, which tests network connections. A probe is finished when this
 * container ends, because a proxy that a service mesh adds keeps running.
 */
export const PROBE_CONTAINER = "probe";

/**
 * Config of a probe server: an empty in-memory store, and a listener without TLS on each of its ports,
 * which answers "not initialised". The addresses have no host part, because a node may lack IPv6.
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
listener "tcp" {
  address = ":${CANARY_PORTS.ingress}"
  tls_disable = true
}
listener "tcp" {
  address = ":${CANARY_PORTS.egress}"
  tls_disable = true
}
`;

const SERVER_SCRIPT = `printf '%s' "$PROBE_CONFIG" > /scratch/config.hcl; exec bao server -config=/scratch/config.hcl`;

/**
 * Seconds that a probe client retries while its network comes up. kube-router, as used by k3s, rejects pod
 * addresses that are not in its rules yet, and a service mesh's proxy starts in parallel with the container.
 * All targets share this time, and each target is tried at least once.
 *
 * Before that, the client waits at most as long for the canary ports to close. It then goes on, because they stay open
 * if a policy allows all ports, or if the CNI enforces no policies.
 */
const NETWORK_SECONDS = 20;

/**
 * The script of a probe client. It runs `bao status` against each target, and prints whether the target
 * answered. Exit codes 0 and 2 mean that an OpenBao server answered. The Kubernetes API server does not have
 * that path, so any HTTP status code in bao's error counts as its answer. No token is sent. If no server can be
 * reached by its name, the API server's name tests DNS. BusyBox's tr may lack character classes, so it gets a range.
 * A closed canary port usually drops the packets, so each takes the whole timeout. Three are tried at once, which fits
 * into a probe's memory limit, because each `bao status` has about 13 MiB of its own.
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
reason() { printf '%s' "$said" | tr -c ' -~' ' ' | tail -c 300; }
is_closed() (
  export BAO_CLIENT_TIMEOUT=2s BAO_MAX_RETRIES=0
  ! answers "$@"
)
running=0
for address in $PROBE_CANARIES; do
  if in_time is_closed -address="http://$address"; then echo "enforced $address"; fi &
  running=$(((running + 1) % 3))
  [ "$running" -ne 0 ] || wait
done
wait
end=$(($(date +%s) + PROBE_SECONDS))
for address in $PROBE_TARGETS; do
  if in_time answers -address="http://$address"; then echo "open $address"; else echo "blocked $address"; fi
done
if [ -n "$PROBE_NAME" ]; then
  set -- -address="$PROBE_NAME"
  if [ -n "$PROBE_SERVER_NAME" ]; then set -- "$@" -ca-cert=/tls/ca.crt -tls-server-name="$PROBE_SERVER_NAME"; fi
  if in_time answers "$@"; then echo "named $PROBE_NAME"; else echo "unnamed $PROBE_NAME $(reason)"; fi
fi
if [ -n "$PROBE_API_NAME" ]; then
  api="https://$PROBE_API_NAME:$KUBERNETES_SERVICE_PORT"
  if in_time api_answers -address="$api" -ca-cert="$PROBE_API_CA"; then echo "named $api"; else echo "unnamed $api $(reason)"; fi
fi
case "$KUBERNETES_SERVICE_HOST" in *:*) host="[$KUBERNETES_SERVICE_HOST]" ;; *) host=$KUBERNETES_SERVICE_HOST ;; esac
api="https://$host:$KUBERNETES_SERVICE_PORT"
if in_time api_answers -address="$api" -ca-cert="$PROBE_API_CA"; then echo "api-open $api"; else echo "api-closed $api $(reason)"; fi
echo complete`;

interface ProbeTargets {
  readonly targets: readonly string[];
  /** The addresses that are closed once the policies are in force. */
  readonly canaries?: readonly string[];
  readonly server?: NamedServer | undefined;
  /** True if DNS must be tested even without `server`. */
  readonly needsDns?: boolean;
}

export interface ProbePod {
  readonly name: string;
  readonly node: string;
  readonly pod: V1Pod;
}

/** The running server, under the DNS name that the followers' retry_join will use. */
export interface NamedServer {
  /** Such as http://openbao-0.openbao-internal:8200. */
  readonly url: string;
  /** With TLS: the name in the certificate, and the Secret and key of its CA. */
  readonly tls?: { readonly serverName: string; readonly caSecret: string; readonly caKey: string };
}

/**
 * Builds `count` probe server pods for the nodes on which the StatefulSet's pods can run, each on a different
 * node as long as there are enough. They have the server's labels, so that most network policies treat them like
 * the server, and probePolicies.ts covers the others. Only `component` is omitted, because every Service selects it: with publishNotReadyAddresses,
 * even an unready pod would become an endpoint and receive client traffic.
 */
export function probePods(
  statefulSet: V1StatefulSet,
  nodes: readonly V1Node[],
  count: number,
  resources?: Resources,
): ProbePod[] {
  const fit = fittingNodes(statefulSetView(statefulSet), nodes.map(nodeView))
    .map((node) => node.hostname)
    .sort();
  return Array.from({ length: fit.length === 0 ? 0 : count }, (_, i) => {
    const [name, node] = [`openbao-raft-probe-${i}`, fit[i % fit.length]!];
    const pod = probePod(statefulSet, name, node, {
      role: "server",
      resources,
      script: SERVER_SCRIPT,
      environment: { PROBE_CONFIG: SERVER_CONFIG },
      // A probe server runs outside the service mesh. No Service lists its address, so the mesh sends it
      // plain text, which a proxy with strict mTLS would reject.
      mesh: OUTSIDE_MESH,
    });
    return { name, node, pod };
  });
}

/**
 * Builds a probe client pod for `node`. It tries to reach the target addresses, the running server by its DNS
 * name, and the Kubernetes API server.
 */
export function probeClient(
  statefulSet: V1StatefulSet,
  ordinal: number,
  node: string,
  { targets, canaries = [], server, needsDns }: ProbeTargets,
  resources?: Resources,
): V1Pod {
  return probePod(statefulSet, `openbao-raft-probe-client-${ordinal}`, node, {
    role: "client",
    resources,
    script: CLIENT_SCRIPT,
    awaitsStatus: canaries.length > 0,
    mesh: bypassProxyFor(
      meshMetadata(statefulSet.spec?.template),
      [...targets, ...canaries].map((target) => target.replace(/^\[|\]?:\d+$/g, "")),
    ),
    environment: {
      PROBE_TARGETS: targets.join(" "),
      PROBE_CANARIES: canaries.join(" "),
      PROBE_NAME: server?.url ?? "",
      PROBE_SERVER_NAME: server?.tls?.serverName ?? "",
      PROBE_API_NAME: server === undefined && needsDns === true ? "kubernetes.default.svc" : "",
      PROBE_API_CA: "/api/ca.crt",
      PROBE_SECONDS: String(NETWORK_SECONDS),
      // Bypass any HTTP proxy that a webhook configures for all pods. The check join-proxy makes sure that a
      // real Raft join bypasses it, too.
      NO_PROXY: "*",
      BAO_CLIENT_TIMEOUT: "4s",
      BAO_MAX_RETRIES: "1",
    },
    certificates: [
      // Every namespace has this ConfigMap. It contains the CA certificate of the API server.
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
  readonly resources: Resources;
  readonly mesh: MeshMetadata;
  /**
   * Adds an init container that ends at once. The kubelet then reports the pod's address, which kube-router waits for,
   * before it starts the script. On a busy node, that report could otherwise come after the script's time limit.
   */
  readonly awaitsStatus?: boolean;
  readonly environment: Readonly<Record<string, string>>;
  /** Volumes to mount, each of which contains one CA certificate. */
  readonly certificates?: readonly { readonly path: string; readonly volume: Omit<V1Volume, "name"> }[];
}

/** Returns the labels of a probe pod, given those of the server's pod template. */
export function probeLabels(
  { component: _component, ...labels }: Readonly<Record<string, string>>,
  role: Probe["role"],
): Record<string, string> {
  return { ...labels, [PROBE_LABEL]: role, ...OUR_LABELS };
}

function probePod(statefulSet: V1StatefulSet, name: string, node: string, probe: Probe): V1Pod {
  const template = statefulSet.spec?.template;
  const server = serverContainer(template?.spec?.containers);
  const { role, script, certificates = [] } = probe;
  const env: V1EnvVar[] = Object.entries(probe.environment).map(([key, value]) => ({ name: key, value }));
  const folder = (path: string) => path.slice(1);
  const account = template?.spec?.serviceAccountName;
  const common = {
    image: server?.image ?? "",
    imagePullPolicy: server?.imagePullPolicy ?? "IfNotPresent",
    ...(probe.resources && { resources: probe.resources }),
    securityContext: CONTAINER_SECURITY,
  };
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: {
      name,
      labels: probeLabels({ ...template?.metadata?.labels, ...probe.mesh.labels }, role),
      annotations: probe.mesh.annotations,
    },
    spec: {
      restartPolicy: "Never",
      // Use the server's ServiceAccount without its token, for the same reasons as the Jobs in nodeJob.ts.
      ...(account !== undefined && { serviceAccountName: account }),
      automountServiceAccountToken: false,
      // Nothing sets this condition, so the pod never becomes ready. It therefore gets no client traffic,
      // even from a user's Service that selects fewer labels.
      readinessGates: [{ conditionType: PROBE_LABEL }],
      terminationGracePeriodSeconds: 0,
      nodeSelector: { "kubernetes.io/hostname": node },
      ...dnsSettings(template?.spec),
      securityContext: podSecurity(template?.spec, server),
      ...(template?.spec?.tolerations && { tolerations: template.spec.tolerations }),
      ...(template?.spec?.imagePullSecrets && { imagePullSecrets: template.spec.imagePullSecrets }),
      ...(probe.awaitsStatus && {
        initContainers: [{ name: "report-address", ...common, command: ["/bin/sh", "-c", ":"] }],
      }),
      containers: [
        {
          name: PROBE_CONTAINER,
          ...common,
          command: ["/bin/sh", "-ec", script],
          env,
          ...(role === "server" && {
            readinessProbe: {
              httpGet: { path: "/v1/sys/health?uninitcode=200", port: PROBE_PORTS[1] },
              periodSeconds: 1,
            },
          }),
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

/**
 * Returns the DNS settings with which a probe resolves names as the server does. A server on the host network
 * uses the node's DNS, unless its dnsPolicy says otherwise.
 */
function dnsSettings({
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
