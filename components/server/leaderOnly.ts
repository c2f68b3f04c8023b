// Temporarily restricts the chart's main Service to the Raft leader. Normally that Service routes to every
// server, including one that is starting, sealed or shutting down. While servers are added or restarted, and
// while the leader changes, its selector is narrowed to the active node, like that of the chart's Service
// NAME-active.
import { setTimeout as delay } from "node:timers/promises";
import type { V1Service } from "@kubernetes/client-node";
import { disowningPatch } from "../cluster/fieldOwners";
import { KubeError } from "../cluster/kubeClient";
import type { KubeObject } from "../cluster/kubeObject";
import { deliveryOf } from "../release/deliveryOf";
import { ACTIVE_LABEL } from "../release/values/raftObjects";
import type { StepContext } from "../run/step";
import { until } from "../run/until";
import { podsBehind, listEndpointSlices } from "./endpoints";
import { serverPods } from "./serverPods";

/**
 * The annotation which records that this program, and not the Service's owner, added the active label to the
 * Service's selector.
 */
const LEADER_ONLY_ANNOTATION = "openbao-raft-migration/leader-only";
const ENDPOINTS_SECONDS = 30;
/**
 * How long to allow for kube-proxy to apply a change, which it does not report. By default, it syncs at most
 * once a second.
 */
const PROXY_MS = 2000;
/** How often to check that nothing has restored the selector. */
const RECHECK_MS = 1000;

/**
 * Runs `work` while the Service routes clients only to the leader, and then restores the Service. If the run
 * is killed in between, the next run restores it.
 */
export async function withLeaderOnly<T>(ctx: StepContext, work: () => Promise<T>): Promise<T> {
  const [service, pods] = await Promise.all([serverService(ctx), serverPods(ctx)]);
  // Without Kubernetes service registration, no server has the active label, and the narrowed Service would
  // have no endpoints.
  const isLabelled = pods.some(({ metadata }) => metadata?.labels?.[ACTIVE_LABEL] === "true");
  const selector = service?.spec?.selector;
  let result: T;
  try {
    if (isLabelled && selector !== undefined && selector[ACTIVE_LABEL] === undefined) await narrow(ctx);
    result = await whileKeptNarrow(ctx, work);
  } catch (error) {
    await endLeaderOnly(ctx).catch(() => undefined);
    throw error;
  }
  await endLeaderOnly(ctx);
  return result;
}

/** Narrows the selector. If the API server rejects that, it is only logged, because few requests are at risk. */
async function narrow(ctx: StepContext): Promise<void> {
  try {
    await deliveryOf(ctx.input).pauseSelfHeal?.(ctx, servicePath(ctx));
    await patchSelector(ctx, "true");
  } catch (error) {
    if (!(error instanceof KubeError) || ![400, 403, 404, 422].includes(error.status)) throw error;
    ctx.log(
      `Service ${ctx.input.release} could not be changed (HTTP ${error.status}), so its clients may reach a server that is sealed or restarting. Clients of Service ${ctx.input.release}-active are not affected`,
    );
  }
}

/**
 * Runs `work`, and narrows the selector again whenever something restores it, as a sync of the chart with
 * server-side apply does. Such a sync leaves this program's annotation in place.
 */
async function whileKeptNarrow<T>(ctx: StepContext, work: () => Promise<T>): Promise<T> {
  const ended = new AbortController();
  const recheck = async () => {
    const service = await serverService(ctx);
    const isOurs = service?.metadata?.annotations?.[LEADER_ONLY_ANNOTATION] !== undefined;
    if (!isOurs || service.spec?.selector?.[ACTIVE_LABEL] !== undefined) return;
    ctx.log(
      `the tool that applies the chart has restored the selector of Service ${ctx.input.release}, so a few requests may have reached a server that is sealed or restarting. Pointing the Service at the leader again`,
    );
    await patchSelector(ctx, "true");
  };
  const watching = (async () => {
    // A check that fails is repeated by the next one, and must not end the step.
    while (await delay(RECHECK_MS, true, { signal: ended.signal }).catch(() => false))
      await recheck().catch(() => undefined);
  })();
  try {
    return await work();
  } finally {
    ended.abort();
    await watching;
  }
}

/**
 * Waits until the narrowed Service has taken effect: the standbys have left its EndpointSlices, and
 * kube-proxy has had time to apply that. Call it inside `withLeaderOnly`. If the change cannot be confirmed,
 * it logs a warning and returns, because only a few requests are at risk.
 */
export async function untilLeaderOnly(ctx: StepContext): Promise<void> {
  const { release, podTimeoutSeconds } = ctx.input;
  if ((await serverService(ctx))?.metadata?.annotations?.[LEADER_ONLY_ANNOTATION] === undefined) return;
  let since: number | undefined;
  const poll = async () => {
    const pods = podsBehind(await listEndpointSlices(ctx, release));
    since = pods.length > 1 ? undefined : (since ?? performance.now());
    const isApplied = since !== undefined && performance.now() - since >= PROXY_MS;
    return isApplied ? { value: true } : { seen: pods.join(", ") || "no endpoint" };
  };
  try {
    const seconds = Math.min(ENDPOINTS_SECONDS, podTimeoutSeconds) + PROXY_MS / 1000;
    await until(`Service ${release} to have the leader as its only endpoint`, seconds, poll);
  } catch (error) {
    if (!(error instanceof KubeError) || (error.reason !== "Timeout" && error.status !== 403)) throw error;
    ctx.log(
      `Service ${release} may still route to standby nodes, so a few requests may fail when the leader changes (${error.message})`,
    );
  }
}

/**
 * Makes the Service route to every server again. Every rollback calls this, because a server on file storage
 * does not have the active label and would get no traffic.
 */
export async function endLeaderOnly(ctx: StepContext): Promise<void> {
  const service = await serverService(ctx);
  if (service?.metadata?.annotations?.[LEADER_ONLY_ANNOTATION] !== undefined) await patchSelector(ctx, null);
  if (service !== undefined) await deliveryOf(ctx.input).resumeSelfHeal?.(ctx, servicePath(ctx), service);
  await disownSelector(ctx);
}

/**
 * Removes this program from the Service's field managers. The selector is an atomic field, so patching one
 * label makes this program the owner of the whole selector, even after that label is removed.
 */
async function disownSelector(ctx: StepContext): Promise<void> {
  const patch = disowningPatch((await serverService(ctx)) ?? {});
  if (patch === undefined) return;
  await ctx.lease.assertHeld();
  await ctx.kube.mergePatch(servicePath(ctx), patch).catch((error: unknown) => {
    if (!(error instanceof KubeError) || error.status !== 403) throw error;
    ctx.log(
      `This user lacks the permission to patch Service ${ctx.input.release}, so this program remains a field manager of the Service, and Helm 4 needs --force-conflicts to change its selector`,
    );
  });
}

async function patchSelector(ctx: StepContext, leader: "true" | null): Promise<void> {
  const patch = {
    metadata: { annotations: { [LEADER_ONLY_ANNOTATION]: leader } },
    spec: { selector: { [ACTIVE_LABEL]: leader } },
  };
  await ctx.lease.assertHeld();
  await ctx.kube.mergePatch(servicePath(ctx), patch);
}

async function serverService(ctx: StepContext): Promise<(V1Service & KubeObject) | undefined> {
  const services = await ctx.kube.list<V1Service & KubeObject>(servicesPath(ctx));
  return services.find(({ metadata }) => metadata?.name === ctx.input.release);
}

function servicePath(ctx: StepContext): string {
  return `${servicesPath(ctx)}/${ctx.input.release}`;
}

function servicesPath({ input }: StepContext): string {
  return `/api/v1/namespaces/${input.namespace}/services`;
}
