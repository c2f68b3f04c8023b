// Checks that a sealed follower gets no traffic. It uses the first follower before that is unsealed for the
// first time, so no server has to be sealed for the check.
import type { CoreV1Event, V1Pod, V1Service } from "@kubernetes/client-node";
import { nameOf } from "../../cluster/fields.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { podsPath } from "../../cluster/paths.ts";
import { docsPath } from "../../config/commands.ts";
import { sealStatusIfUp } from "../../openbao/openBaoStatus.ts";
import { SERVICE_VALUES, servicesOf } from "../../release/values/serviceValues.ts";
import type { StepContext } from "../../run/step.ts";
import { until } from "../../run/until.ts";
import {
  isPodReady,
  isUnconfirmed,
  listEndpointSlices,
  listServices,
  podsBehind,
} from "../../server/endpoints.ts";
import { isNarrowed } from "../../server/leaderOnly.ts";

/** "not-seen" means that the check had no result, usually because the follower unsealed itself first. */
export type SealedFollower = "no-traffic" | "gets-traffic" | "not-seen";

/** The time limit for one run of the readiness probe. The chart runs it every 5 s. */
const PROBE_SECONDS = 30;

/** Reports the result, and never refuses: the best thing for clients is that the follower is unsealed next. */
export async function checkSealedFollower(ctx: StepContext, pod: string): Promise<SealedFollower> {
  const governed = SERVICE_VALUES.flatMap((value) => servicesOf(value, ctx.input.release));
  const services = (await listServices(ctx)).filter((service) => governed.includes(nameOf(service)));
  if (services.length === 0) return "not-seen";
  const names = services.map(nameOf);
  const routing = await routingServices(ctx, pod, services).catch((error: unknown) => {
    if (!isUnconfirmed(error)) throw error;
    return undefined;
  });
  if (routing === undefined) {
    ctx.log(
      `the readiness probe of ${pod} was not seen to run while it was sealed, so it is not proven that a sealed server gets no traffic`,
    );
    return "not-seen";
  }
  if (routing.length === 0) {
    ctx.log(
      `${pod} is sealed, and gets no traffic from ${names.length === 1 ? "Service" : "the Services"} ${names.join(", ")}`,
    );
    return "no-traffic";
  }
  ctx.log(
    `after the migration, a sealed server will get requests from Service ${routing.join(" and Service ")}, and those will fail. Either publishNotReadyAddresses is still true, or the readiness probe accepts a sealed server. ${docsPath("troubleshooting.md#some-requests-fail")} explains the fix`,
  );
  return "gets-traffic";
}

/**
 * Returns the Services that route to the sealed pod, or undefined if it is unsealed too early. A new pod is not
 * ready until its first probe, so an empty list is returned only after the probe has rejected the sealed server.
 */
function routingServices(
  ctx: StepContext,
  pod: string,
  services: readonly V1Service[],
): Promise<string[] | undefined> {
  const { namespace, podTimeoutSeconds } = ctx.input;
  let earlierFailures: number | undefined;
  const poll = async (): Promise<{ value: string[] | undefined } | { seen: string }> => {
    const object = await ctx.kube.get<V1Pod & KubeObject>(`${podsPath(namespace)}/${pod}`);
    const failures = await probeFailures(ctx, object);
    const routes = await Promise.all(services.map((service) => routesTo(ctx, service, object)));
    // The seal status is read last, so that the pod was sealed during the other reads.
    const status = await sealStatusIfUp(ctx.bao(pod));
    if (status === undefined) return { seen: "no answer" };
    if (!status.sealed) return { value: undefined };
    earlierFailures ??= failures;
    const routing = services.filter((_, at) => routes[at]).map(nameOf);
    return routing.length > 0 || failures > earlierFailures ? { value: routing } : { seen: "no probe" };
  };
  return until(`the readiness probe of ${pod}`, Math.min(PROBE_SECONDS, podTimeoutSeconds), poll, 500);
}

async function probeFailures({ kube, input }: StepContext, pod: V1Pod): Promise<number> {
  const events = await kube.list<CoreV1Event & KubeObject>(`/api/v1/namespaces/${input.namespace}/events`, {
    fieldSelector: "type=Warning",
  });
  return events
    .filter(
      ({ involvedObject, message = "" }) =>
        involvedObject.uid === pod.metadata?.uid && message.includes("Readiness probe failed"),
    )
    .reduce((sum, { count = 1 }) => sum + count, 0);
}

/** A Service that this program has pointed at the leader is judged by what it will do afterwards. */
async function routesTo(ctx: StepContext, service: V1Service, pod: V1Pod): Promise<boolean> {
  if (isNarrowed(service)) return service.spec?.publishNotReadyAddresses === true || isPodReady(pod);
  return podsBehind(await listEndpointSlices(ctx, nameOf(service))).includes(nameOf(pod));
}
