// Reads where the chart's Services send clients.
import type { V1EndpointSlice, V1Pod, V1Service } from "@kubernetes/client-node";
import type { KubeObject } from "../cluster/kubeObject.ts";
import type { StepContext } from "../run/step.ts";
import { KubeError } from "../cluster/kubeClient.ts";
import { failsStandby } from "../cluster/readinessProbe.ts";
import { serverContainer } from "../cluster/serverContainer.ts";
import { until } from "../run/until.ts";
import { serverPods } from "./serverPods.ts";
import type { Storage } from "../cluster/stepFacts.ts";
import { activeService } from "../chart/objects.ts";

/** How long the end of an outage waits for the Services. A lower podTimeoutSeconds shortens this time. */
const ROUTING_SECONDS = 120;

export function servicesPath({ input }: StepContext): string {
  return `/api/v1/namespaces/${input.namespace}/services`;
}

export function listServices(ctx: StepContext): Promise<(V1Service & KubeObject)[]> {
  return ctx.kube.list<V1Service & KubeObject>(servicesPath(ctx));
}

export function listEndpointSlices(ctx: StepContext, service: string) {
  return ctx.kube.list<V1EndpointSlice & KubeObject>(
    `/apis/discovery.k8s.io/v1/namespaces/${ctx.input.namespace}/endpointslices`,
    { labelSelector: `kubernetes.io/service-name=${service}` },
  );
}

/**
 * Returns the names of the pods to which a Service routes, without duplicates. A dual-stack Service lists
 * each pod in two slices.
 */
export function podsBehind(slices: readonly V1EndpointSlice[]): string[] {
  const names = slices
    .flatMap((slice) => slice.endpoints ?? [])
    .filter((endpoint) => endpoint.conditions?.ready !== false)
    .map((endpoint) => endpoint.targetRef?.name ?? "?");
  return [...new Set(names)];
}

export function isPodReady(pod: V1Pod | undefined): boolean {
  return pod?.status?.conditions?.some(({ type, status }) => type === "Ready" && status === "True") === true;
}

/** Returns true if a standby gets clients of the main Service once its pod is ready, so that waiting for that helps. */
export async function routesToReadyStandbys(ctx: StepContext): Promise<boolean> {
  const [services, pods] = await Promise.all([listServices(ctx), serverPods(ctx)]);
  const service = services.find(({ metadata }) => metadata?.name === ctx.input.release);
  const paths = pods.map(({ spec }) => serverContainer(spec?.containers)?.readinessProbe?.httpGet?.path);
  return (
    service !== undefined && service.spec?.publishNotReadyAddresses !== true && !paths.some(failsStandby)
  );
}

/** @throws KubeError with reason Timeout if one of the server pods does not become ready */
export async function untilReady(ctx: StepContext, pods: readonly string[], seconds: number): Promise<void> {
  await until(`${pods.join(" and ")} to be ready`, seconds, async () => {
    const ready = (await serverPods(ctx)).filter(isPodReady).map(({ metadata }) => metadata?.name);
    const waiting = pods.find((pod) => !ready.includes(pod));
    return waiting === undefined ? { value: true } : { seen: `${waiting} is not ready` };
  });
}

/**
 * Waits until the main Service routes to openbao-0, and on Raft also the Service of the active node. After an
 * unseal, that can take until the next readiness probe. A Service that does not exist is not waited for.
 * @returns the reason if this could not be confirmed. That is no failure, because the remaining steps need no Service.
 */
export async function waitForServices(ctx: StepContext, storage: Storage): Promise<string | undefined> {
  const { release, podTimeoutSeconds } = ctx.input;
  const pod = `${release}-0`;
  const wanted = storage === "raft" ? [release, activeService(release)] : [release];
  const untilRouted = (service: string) =>
    until(`Service ${service} to route to ${pod}`, Math.min(ROUTING_SECONDS, podTimeoutSeconds), async () =>
      podsBehind(await listEndpointSlices(ctx, service)).includes(pod)
        ? { value: true }
        : { seen: "the pod is not a ready endpoint" },
    );
  try {
    const existing = (await listServices(ctx)).map(({ metadata }) => metadata?.name);
    await Promise.all(wanted.filter((name) => existing.includes(name)).map(untilRouted));
    return undefined;
  } catch (error) {
    if (!isUnconfirmed(error)) throw error;
    return error.message;
  }
}

/** Returns true if a wait ended because its time was up, or because this user may not read what it waited for. */
export function isUnconfirmed(error: unknown): error is KubeError {
  return error instanceof KubeError && (error.reason === "Timeout" || error.status === 403);
}
