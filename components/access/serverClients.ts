// The only file that opens a connection to an OpenBao server. Each connection is a port-forward to one pod, and is used
// only after the API server has said whose pod that is.
import { controllerOf, isServerPod } from "../cluster/podOwner.ts";
import type { KubeReader } from "../cluster/kubeClient.ts";
import { podsPath } from "../cluster/paths.ts";
import { podAgent, type PodTls } from "../cluster/podSocket.ts";
import { openBaoOver, type StatusClient, type StreamingOpenBao } from "../openbao/openBaoClient.ts";
import { requireLoopbackAdmitted } from "../openbao/podListeners.ts";
import { ordinalOf } from "../cluster/readWorkload.ts";
import { podTrust, type TrustedServer } from "../openbao/podTrust.ts";
import type { QuotaWait } from "../openbao/quota/rateLimited.ts";
import { sharedWhileRunning } from "../run/sharedWhileRunning.ts";
import type { ProvenTarget } from "./provenTarget.ts";

const API_PORT = 8200;

/** The releases whose listener admits a port-forward. Each is read only once, because the reads would prolong an outage. */
const admitted = new WeakMap<KubeReader, Set<string>>();

export interface ClientOptions {
  readonly port?: number | undefined;
  readonly quotaWait?: QuotaWait;
  /** The uids of the Jobs that this process has started. Their pods are test servers. */
  readonly startedJobs?: ReadonlySet<string>;
}

/** Returns the only kind of client that can send a key or a token. */
export function serverClient(target: ProvenTarget, pod: string, options?: ClientOptions): StreamingOpenBao {
  return connect(target.kube, target.server, pod, isServerPod, options);
}

/** Returns a client that needs no proven target, because it can only ask for a server's status. */
export function statusClient(kube: KubeReader, server: TrustedServer, pod: string): StatusClient {
  // After `kubectl delete statefulset --cascade=orphan`, a server's pod has no owner. Its status may still be read.
  const bao = connect(
    kube,
    server,
    pod,
    (seen, release) => controllerOf(seen) === undefined || isServerPod(seen, release),
  );
  return {
    where: bao.where,
    close: () => bao.close(),
    request: (_method, path, call) =>
      bao.request("GET", path, { ...call, token: undefined, body: undefined }),
  };
}

function connect(
  kube: KubeReader,
  server: TrustedServer,
  name: string,
  isServer: typeof isServerPod,
  { port = API_PORT, quotaWait, startedJobs }: ClientOptions = {},
): StreamingOpenBao {
  const { namespace, release } = server;
  const trust = podTrust(kube, server, name);
  // This runs for each new connection, because a pod can be replaced by another of the same name.
  const identify = sharedWhileRunning(async (): Promise<PodTls | undefined> => {
    const pod = await kube.find(`${podsPath(namespace)}/${name}`).catch((error: Error) => {
      throw new Error(`the pod cannot be read: ${error.message}`);
    });
    if (pod === undefined) throw new Error("the pod does not exist");
    if (isServer(pod, release)) return trust?.();
    // A test server listens only on its pod's loopback, and has no certificate.
    if (startedJobs?.has(controllerOf(pod)?.uid ?? "") === true) return undefined;
    throw new Error(`the pod belongs neither to StatefulSet ${release} nor to a Job of this run`);
  });
  const permit = sharedWhileRunning(async (): Promise<void> => {
    const [releases, key] = [admitted.get(kube) ?? new Set<string>(), `${namespace}/${release}`];
    if (releases.has(key) || port !== API_PORT || ordinalOf(name, release) === undefined) return;
    await requireLoopbackAdmitted(kube, server, name);
    admitted.set(kube, releases.add(key));
  });
  return openBaoOver(podAgent(kube.config, namespace, name, port, identify, permit), name, quotaWait);
}
