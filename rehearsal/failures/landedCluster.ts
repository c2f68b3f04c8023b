// Reads and repairs the migrated cluster as an operator would, without the program's steps and commands.
import type { V1EndpointSlice, V1Pod } from "@kubernetes/client-node";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import type { Credential } from "../../components/openbao/keys/concealed.ts";
import { health, unseal } from "../../components/openbao/openBaoStatus.ts";
import { withServers } from "../cluster/servers.ts";
import { waitFor } from "../cluster/waitFor.ts";
import { SOURCE_NAMESPACE } from "../objects/namespaces.ts";
import type { RehearsalOptions } from "../options/options.ts";
import { isReady, PODS } from "../source/sourceServer.ts";

/** The time limit for a pod to change its state. The hook "retry" alone can take two minutes. */
export const POD_SECONDS = 300;
export const POLL_MS = 500;
/** The status codes of sys/health. */
export const HEALTH = { leader: 200, follower: 429, sealed: 503 } as const;

export type ServerPod = V1Pod & KubeObject;

export interface LandedCluster {
  readonly kube: KubeClient;
  readonly options: RehearsalOptions;
  /** OpenBao's image, from which the Go clients run. */
  readonly image: string;
  /** As many key shares as unseal a server. The list is empty with auto-unseal. */
  readonly shares: readonly Credential[];
}

export interface Members {
  readonly leader: ServerPod;
  readonly followers: readonly ServerPod[];
}

/** Unseals each sealed server, and waits until one server leads, the others follow, and all pods are ready. */
export function recover({ kube, options, shares }: LandedCluster): Promise<Members> {
  const look = (): Promise<Members> =>
    withServers(kube, options, async (servers) => {
      const leaders: ServerPod[] = [];
      const followers: ServerPod[] = [];
      const problems: string[] = [];
      for (const [name, bao] of servers) {
        const pod = await kube.get<ServerPod>(`${PODS}/${name}`);
        const code = await health(bao);
        if (code === HEALTH.sealed) for (const share of shares) await unseal(bao, share);
        const ready = isReady(pod) && pod.metadata?.deletionTimestamp === undefined;
        if (ready && code === HEALTH.leader) leaders.push(pod);
        else if (ready && code === HEALTH.follower) followers.push(pod);
        else problems.push(`${name} is ${ready ? "ready" : "not ready"}, with sys/health ${code}`);
      }
      if (leaders.length !== 1) problems.push(`${leaders.length} ready servers lead`);
      if (problems.length > 0) throw new Error(problems.join("; "));
      return { leader: leaders[0]!, followers };
    });
  return waitFor("all servers to be unsealed and ready", POD_SECONDS, look, 2 * POLL_MS);
}

/** Returns the names of the main, active, standby and UI Services, as far as they exist. */
export async function clientServices({ kube, options }: LandedCluster): Promise<string[]> {
  const all = await kube.list(`/api/v1/namespaces/${SOURCE_NAMESPACE}/services`);
  return ["", "-active", "-standby", "-ui"]
    .map((suffix) => `${options.names.statefulSet}${suffix}`)
    .filter((name) => all.some(({ metadata }) => metadata?.name === name));
}

/** Returns those of the Services that send new connections to this pod. */
export async function servicesRoutingTo(
  kube: KubeClient,
  services: readonly string[],
  pod: string,
): Promise<string[]> {
  const slices = await kube.list<V1EndpointSlice & KubeObject>(
    `/apis/discovery.k8s.io/v1/namespaces/${SOURCE_NAMESPACE}/endpointslices`,
  );
  return services.filter((service) =>
    slices
      .filter(({ metadata }) => metadata?.labels?.["kubernetes.io/service-name"] === service)
      .flatMap(({ endpoints }) => endpoints ?? [])
      .some(({ targetRef, conditions }) => targetRef?.name === pod && conditions?.ready !== false),
  );
}
