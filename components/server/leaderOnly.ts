// Temporarily restricts the chart's main Service to the Raft leader, by narrowing its selector like that of the
// Service NAME-active. A step-down and the restarts before it always need that (see stepDown.ts). Adding a server
// needs it only if the Service would route to a sealed one.
import type { V1Service } from "@kubernetes/client-node";
import { disowningPatch } from "../cluster/fieldOwners.ts";
import { KubeError } from "../cluster/kubeClient.ts";
import type { KubeObject } from "../cluster/kubeObject.ts";
import { deliveryOf } from "../release/deliveryOf.ts";
import type { StepContext } from "../run/step.ts";
import { until } from "../run/until.ts";
import { isUnconfirmed, listEndpointSlices, listServices, podsBehind, servicesPath } from "./endpoints.ts";
import { readinessRejectsSealed } from "../cluster/readinessProbe.ts";
import { serverPods } from "./serverPods.ts";
import { ACTIVE_LABEL, activeService } from "../chart/objects.ts";

/**
 * The annotation which records that this program, and not the Service's owner, added the active label to the
 * Service's selector.
 */
export const LEADER_ONLY_ANNOTATION = "openbao-raft-migration/leader-only";
const ENDPOINTS_SECONDS = 30;
/**
 * How long to allow for kube-proxy to apply a change, which it does not report. By default, it syncs at most
 * once a second.
 */
const PROXY_MS = 2000;

export function isNarrowed(service: V1Service | undefined): boolean {
  return service?.metadata?.annotations?.[LEADER_ONLY_ANNOTATION] !== undefined;
}

/** Returns true if this program has narrowed the main Service. */
export async function isLeaderOnly(ctx: StepContext): Promise<boolean> {
  return isNarrowed(await serverService(ctx));
}

/** The contexts that are inside `withLeaderOnly`. Only the outermost call restores the Service. */
const narrowing = new WeakSet<StepContext>();

/** Runs `work`, which starts servers, while the main Service routes to no sealed server. */
export async function withoutSealedServers<T>(ctx: StepContext, work: () => Promise<T>): Promise<T> {
  const [service, pods] = await Promise.all([serverService(ctx), serverPods(ctx)]);
  const routesToSealed =
    service?.spec?.publishNotReadyAddresses === true ||
    !pods.every(({ spec }) => readinessRejectsSealed(spec));
  if (routesToSealed || narrowing.has(ctx)) return withLeaderOnly(ctx, work);
  await endLeaderOnly(ctx);
  return work();
}

/**
 * Runs `work` while the Service routes clients only to the leader, and then restores the Service. If the run
 * is killed in between, the next run restores it.
 */
export async function withLeaderOnly<T>(ctx: StepContext, work: () => Promise<T>): Promise<T> {
  if (narrowing.has(ctx)) return narrow(ctx).then(work);
  narrowing.add(ctx);
  let result: T;
  try {
    result = await narrow(ctx).then(work);
  } catch (error) {
    await endLeaderOnly(ctx).catch(() => undefined);
    throw error;
  } finally {
    narrowing.delete(ctx);
  }
  await endLeaderOnly(ctx);
  return result;
}

/** Narrows the selector. If the API server rejects that, it is only logged, because few requests are at risk. */
async function narrow(ctx: StepContext): Promise<void> {
  const [service, pods] = await Promise.all([serverService(ctx), serverPods(ctx)]);
  // Without Kubernetes service registration, no server has the active label, and the narrowed Service would
  // have no endpoints.
  const isLabelled = pods.some(({ metadata }) => metadata?.labels?.[ACTIVE_LABEL] === "true");
  const selector = service?.spec?.selector;
  if (!isLabelled || selector === undefined || selector[ACTIVE_LABEL] !== undefined) return;
  try {
    await deliveryOf(ctx.input).pauseSelfHeal?.(ctx, servicePath(ctx));
    await patchSelector(ctx, "true");
  } catch (error) {
    if (!(error instanceof KubeError) || ![400, 403, 404, 422].includes(error.status)) throw error;
    ctx.log(
      `Service ${ctx.input.release} could not be changed (HTTP ${error.status}), so some requests of its clients may fail during this step. Clients of Service ${activeService(ctx.input.release)} are not affected`,
    );
  }
}

/**
 * Waits until the narrowed Service has taken effect: the standbys have left its EndpointSlices, and
 * kube-proxy has had time to apply that. Call it inside `withLeaderOnly`. If the change cannot be confirmed,
 * it logs a warning and returns, because only a few requests are at risk.
 */
export async function untilLeaderOnly(ctx: StepContext): Promise<void> {
  const { release, podTimeoutSeconds } = ctx.input;
  if (!(await isLeaderOnly(ctx))) return;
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
    if (!isUnconfirmed(error)) throw error;
    ctx.log(
      `Service ${release} may still route to standby nodes, so a few requests may fail when the leader changes (${error.message})`,
    );
  }
}

/**
 * Makes the Service route to every server again. Every rollback calls this, because a server on the old storage
 * does not have the active label and would get no traffic.
 */
export async function endLeaderOnly(ctx: StepContext): Promise<void> {
  const service = await serverService(ctx);
  if (isNarrowed(service)) await patchSelector(ctx, null);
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
  await ctx.kube.mergePatch(servicePath(ctx), patch);
}

async function serverService(ctx: StepContext): Promise<(V1Service & KubeObject) | undefined> {
  return (await listServices(ctx)).find(({ metadata }) => metadata?.name === ctx.input.release);
}

function servicePath(ctx: StepContext): string {
  return `${servicesPath(ctx)}/${ctx.input.release}`;
}
