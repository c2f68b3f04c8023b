import type { V1Pod } from "@kubernetes/client-node";
import { removeIfExists } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { PROBE_LABEL } from "../../cluster/networkPolicies.ts";
import { clean } from "../../text/text.ts";
import {
  CANARY_PORTS,
  probeClient,
  PROBE_CONTAINER,
  PROBE_PORTS,
  type NamedServer,
  type ProbePod,
} from "../../jobs/probePods.ts";
import { withImageUser } from "../../jobs/podSecurity.ts";
import { isTimeout, PodNotStarted, withWarnings } from "../../jobs/start/podStart.ts";
import { podHost, type JoinRoute } from "../../openbao/config/retryJoin.ts";
import { joinRoute } from "../../release/values/raftTarget.ts";
import { readRelease } from "../../release/releaseReader.ts";
import type { StepContext } from "../../run/step.ts";
import type { StepInput } from "../../run/stepInput.ts";
import { podsPath } from "../../cluster/paths.ts";
import { until, adviseOnTimeout } from "../../run/until.ts";
import { readPodConfig, type PodConfig } from "../../openbao/podListeners.ts";
import { admitsEveryPeer, requireFollowersAdmitted } from "./probedServer.ts";
import { readStatefulSet } from "../../server/serverPods.ts";
import { addProbePolicies, type ProbeAccess } from "./probeAccess.ts";

/** The results of the client pods that test the network connections for Raft. */
export interface ProbeResult {
  /** The number of successful connections between probe pods. */
  open: number;
  /** The number of canary ports that were seen closed, each of which shows that policies were in force. */
  enforced: number;
  nodes: string[];
  /** The connections that failed, each as "NODE -> NODE port N". */
  blocked: string[];
  /** The nodes from which the running server is reachable by its DNS name. */
  named: string[];
  /**
   * The nodes from which the running server is not reachable by its DNS name, each with the error that `bao`
   * printed.
   */
  unnamed: string[];
  /** The nodes from which the API server is reachable. */
  api: string[];
  apiClosed: string[];
  /** The nodes whose client has not printed a result for everything that it had to test. */
  unfinished: string[];
}

/**
 * Starts the listening probe pods, adds the temporary policies, and waits for the pods' addresses. Then starts one
 * client pod per node, which connects to all the other addresses.
 */
export async function startProbes(
  ctx: StepContext,
  probes: readonly ProbePod[],
  { added = [], awaited = [], reachesServer = true }: Partial<ProbeAccess> = {},
): Promise<void> {
  const pods = podsPath(ctx.input.namespace);
  const [first] = await createAll(
    ctx,
    probes.map(({ pod }) => pod),
  );
  await addProbePolicies(ctx, added, { name: first?.metadata?.name ?? "", uid: first?.metadata?.uid ?? "" });
  const running = await Promise.all(
    probes.map((probe) =>
      ctx.kube.waitFor<V1Pod & KubeObject>(pods, probe.name, (pod) => isReady(pod, "ContainersReady"), {
        what: `probe pod ${probe.name} on ${probe.node} to answer on both ports`,
        // A node may have to pull the image first.
        timeoutSeconds: ctx.input.podTimeoutSeconds,
      }),
    ),
  )
    .catch(explainPendingProbe(ctx))
    .catch(
      adviseOnTimeout(
        "If a node has no room for its probe pod, make room on it. You can also cordon that node, but only if no OpenBao server runs there.",
      ),
    );
  const addresses = running.map((pod) => bracketed(pod?.status?.podIP ?? ""));
  const statefulSet = await withImageUser(ctx.kube, await readStatefulSet(ctx));
  const needsDns = ctx.input.replicas > 1;
  const podConfig = needsDns ? await readPodConfig(ctx.kube, ctx.input, `${ctx.input.release}-0`) : undefined;
  if (podConfig !== undefined) requireFollowersAdmitted(podConfig, running);
  const server = podConfig !== undefined && reachesServer ? await runningServer(ctx, podConfig) : undefined;
  await createAll(
    ctx,
    probes.map((probe, i) => {
      const others = addresses.filter((_, other) => other !== i);
      const targets = others.flatMap((a) => PROBE_PORTS.map((p) => `${a}:${p}`));
      // The client's egress is tested within its node, where no firewall can close the port instead.
      const hosts = { ingress: others, egress: addresses.slice(i, i + 1) };
      const canaries = awaited.flatMap((one) => hosts[one].map((host) => `${host}:${CANARY_PORTS[one]}`));
      return probeClient(
        statefulSet,
        i,
        probe.node,
        { targets, canaries, server, needsDns },
        probe.pod.spec?.containers[0]?.resources,
      );
    }),
  );
}

/** A `catch` handler that adds Kubernetes' warnings about a probe pod that does not run to a timeout. */
function explainPendingProbe(ctx: StepContext): (error: unknown) => Promise<never> {
  return async (error) => {
    if (!isTimeout(error)) throw error;
    const pods = await ctx.kube.list<V1Pod & KubeObject>(podsPath(ctx.input.namespace), {
      labelSelector: PROBE_LABEL,
    });
    const pod = pods.find(({ status }) => ["Pending", "Failed"].includes(status?.phase ?? ""));
    throw pod === undefined ? error : new PodNotStarted(await withWarnings(ctx, error.message, pod));
  };
}

/**
 * Creates the pods. If one request fails, it still waits for the others, because the cleanup after a failure
 * would miss a pod that is created later.
 */
async function createAll({ kube, input }: StepContext, pods: readonly V1Pod[]): Promise<V1Pod[]> {
  const results = await Promise.allSettled(
    pods.map((pod) => kube.create(podsPath(input.namespace), pod as V1Pod & KubeObject)),
  );
  return results.map((result) => {
    if (result.status === "rejected") throw result.reason;
    return result.value;
  });
}

/**
 * Returns the address of the running server, which is the only `retry_join` address that exists before the
 * followers start. Returns undefined while that server is not ready, or if a connection could close its listener.
 */
async function runningServer(ctx: StepContext, config: PodConfig): Promise<NamedServer | undefined> {
  const { kube, input } = ctx;
  if (!isReady(config.pod) || config.pod?.metadata?.deletionTimestamp !== undefined) return undefined;
  if (!admitsEveryPeer(config)) {
    ctx.log(
      "the probes do not connect to the running server, because it is not known to admit every peer. They test DNS with the API server's name instead",
    );
    return undefined;
  }
  return namedServer(input, await joinRoute(kube, input, await readRelease(kube, input)));
}

/**
 * Returns the URL and TLS settings for reaching pod `<release>-0` by its DNS name in the headless Service.
 */
export function namedServer(
  { release, tls }: Pick<StepInput, "release" | "tls">,
  { joinDomain = "" }: JoinRoute = {},
): NamedServer {
  const host = podHost(release, 0);
  const address = `${host}${joinDomain}:${PROBE_PORTS[0]}`;
  if (tls === undefined) return { url: `http://${address}` };
  const { caSecret, caKey, serverName = host } = tls;
  return { url: `https://${address}`, tls: { serverName, caSecret, caKey } };
}

/** Waits until all client pods have finished, and reads the results from their logs. */
export async function readProbe(ctx: StepContext): Promise<ProbeResult> {
  const pods = podsPath(ctx.input.namespace);
  const all = await until<(V1Pod & KubeObject)[]>(
    "the probe clients to end",
    ctx.input.podTimeoutSeconds,
    async () => {
      const found = await ctx.kube.list<V1Pod & KubeObject>(pods, { labelSelector: PROBE_LABEL });
      const clients = found.filter((pod) => pod.metadata?.labels?.[PROBE_LABEL] === "client");
      const ended = clients.filter(hasEnded);
      return clients.length > 0 && ended.length === clients.length
        ? { value: found }
        : { seen: `${ended.length} of ${clients.length} ended` };
    },
  ).catch(explainPendingProbe(ctx));
  const nodeOf = new Map(all.map((pod) => [bracketed(pod.status?.podIP ?? ""), pod.spec?.nodeName ?? "?"]));
  const result: ProbeResult = {
    open: 0,
    enforced: 0,
    nodes: [],
    blocked: [],
    named: [],
    unnamed: [],
    api: [],
    apiClosed: [],
    unfinished: [],
  };
  for (const pod of all.filter((p) => p.metadata?.labels?.[PROBE_LABEL] === "client")) {
    const log = await ctx.kube.text(`${pods}/${pod.metadata?.name}/log`, { container: PROBE_CONTAINER });
    addFindings(result, pod.spec?.nodeName ?? "?", log, nodeOf, ctx.input.replicas > 1);
  }
  return result;
}

function addFindings(
  result: ProbeResult,
  from: string,
  log: string,
  nodeOf: ReadonlyMap<string, string>,
  hasTargets: boolean,
): void {
  result.nodes.push(from);
  const lines = log.split("\n");
  const due = [
    /^api-(open|closed) /,
    /^complete$/,
    ...(hasTargets ? [/^(open|blocked) /, /^(un)?named /] : []),
  ];
  if (!due.every((verdict) => lines.some((line) => verdict.test(line)))) result.unfinished.push(from);
  for (const line of lines) {
    const [verdict = "", address = "", ...words] = line.split(" ");
    const cut = address.lastIndexOf(":");
    const why = `${from} -> ${address}: ${clean(causeOf(words.join(" ")), 300)}`;
    if (verdict === "open") result.open++;
    if (verdict === "enforced") result.enforced++;
    if (verdict === "blocked") {
      const to = nodeOf.get(address.slice(0, cut)) ?? "?";
      result.blocked.push(`${from} -> ${to} port ${clean(address.slice(cut + 1), 20)}`);
    }
    if (verdict === "named") result.named.push(from);
    if (verdict === "unnamed") result.unnamed.push(why);
    if (verdict === "api-open") result.api.push(from);
    if (verdict === "api-closed") result.apiClosed.push(why);
  }
}

/** Returns bao's error without its introduction, which repeats the address and speaks of a seal status. */
function causeOf(error: string): string {
  return error.replace(/^(.*Get "[^"]*": |Error checking seal status: )/, "").trim() || "no answer";
}

/** Removes all probe pods and waits until they are gone. */
export async function removeProbes(ctx: StepContext): Promise<void> {
  const pods = podsPath(ctx.input.namespace);
  const found = await ctx.kube.list<V1Pod & KubeObject>(pods, { labelSelector: PROBE_LABEL });
  await Promise.all(
    found.map((pod) => removeIfExists(ctx.kube, `${pods}/${pod.metadata?.name}`, { gracePeriodSeconds: 0 })),
  );
  await until("the probe pods to be gone", ctx.input.podTimeoutSeconds, async () => {
    const left = await ctx.kube.list(pods, { labelSelector: PROBE_LABEL });
    return left.length === 0 ? { value: true } : { seen: `${left.length} left` };
  });
}

function hasEnded({ status }: V1Pod): boolean {
  const own = status?.containerStatuses?.find(({ name }) => name === PROBE_CONTAINER);
  return own?.state?.terminated !== undefined || ["Succeeded", "Failed"].includes(status?.phase ?? "");
}

function isReady(pod: V1Pod | undefined, type: "Ready" | "ContainersReady" = "Ready"): boolean {
  return (pod?.status?.conditions ?? []).some((c) => c.type === type && c.status === "True");
}

function bracketed(address: string): string {
  return address.includes(":") ? `[${address}]` : address;
}
