import { setTimeout as delay } from "node:timers/promises";
import { nameOf } from "../../components/cluster/fields";
import { withServer } from "../cluster/servers";
import { waitFor } from "../cluster/waitFor";
import { startLoad } from "../load/clientLoad";
import type { LoadLog } from "../load/loadLog";
import { verifyAcknowledged, type AcknowledgedCheck } from "../load/verifyAcknowledged";
import { PODS } from "../source/sourceServer";
import { readSourceRootToken } from "../source/tokens";
import { failureGuard } from "./failureGuard";
import { nodeOf, type Failure } from "./failures";
import {
  clientServices,
  POD_SECONDS,
  POLL_MS,
  recover,
  servicesRoutingTo,
  type LandedCluster,
  type ServerPod,
} from "./landedCluster";

/** How long requests may fail after the moment that `Failure.limitAfter` names. */
export const LIMIT_MS = 10_000;
/** How long a failure is left in place once no request may fail any more. This is a measurement, not a wait. */
const OBSERVED_MS = 10_000;
const INTERVAL_MS = 100;

/** The course of one failure. All times are in milliseconds since the epoch. */
interface Course {
  readonly injectedMs: number;
  /** The moment that `Failure.limitAfter` names, or else the moment at which the failure showed. */
  readonly sinceMs: number;
  readonly undoneMs: number;
  /** The Services that still routed to the victim just before the failure was undone. */
  readonly routing: readonly string[];
}

export interface ObservedFailure extends Course {
  /** The Services that the client used in turn. */
  readonly services: readonly string[];
  /** The client's requests, from before the failure until all servers were ready again. */
  readonly load: LoadLog;
  readonly acknowledged: AcknowledgedCheck;
}

/** Causes one failure under client load, undoes it, and reads the acknowledged writes back. */
export async function observeFailure(
  cluster: LandedCluster,
  failure: Failure,
  runDir: string,
): Promise<ObservedFailure> {
  const { kube, options } = cluster;
  const services = await clientServices(cluster);
  const victim = await failure.victim(await recover(cluster), cluster);
  const running = await startLoad(runDir, {
    kube,
    names: options.names,
    tls: options.tls,
    intervalMs: INTERVAL_MS,
    byIngress: false,
    services,
    ...(failure.ofNode && { awayFrom: nodeOf(victim) }),
  });
  let course: Course;
  let load: LoadLog;
  try {
    const leads = nameOf((await recover(cluster)).leader) === nameOf(victim);
    if (leads !== (failure.limitAfter !== undefined))
      throw new Error("the leader changed before the failure was caused, so the machine may be overloaded");
    const calledMs = Date.now();
    course = await failureGuard.during(
      () => failure.inject(cluster, victim),
      (injectedMs) => follow(cluster, failure, victim, { services, injectedMs: injectedMs ?? calledMs }),
      async () => {
        await failure.undo?.(cluster, victim);
        await recover(cluster);
      },
    );
  } finally {
    load = await running.stop();
  }
  const token = await readSourceRootToken(kube);
  const leader = nameOf((await recover(cluster)).leader);
  const acknowledged = await withServer(kube, options, (bao) => verifyAcknowledged(bao, token, load), leader);
  return { ...course, services, load, acknowledged };
}

/** Waits until the failure shows, and leaves it in place until the limit has passed by `OBSERVED_MS`. */
async function follow(
  cluster: LandedCluster,
  failure: Failure,
  victim: ServerPod,
  { services, injectedMs }: Pick<ObservedFailure, "services" | "injectedMs">,
): Promise<Course> {
  const { limitAfter, event } = failure;
  const name = nameOf(victim);
  const failedPod = async (): Promise<ServerPod | false> => {
    const now = await cluster.kube.get<ServerPod>(`${PODS}/${name}`);
    return (await failure.shows(now, victim, cluster)) && now;
  };
  const pod = await waitFor(`${name} to show that ${event}`, POD_SECONDS, failedPod, POLL_MS);
  const sinceMs =
    limitAfter === undefined ? Date.now() : limitAfter === "the kill" ? injectedMs : notReadySince(pod);
  await delay(Math.max(0, sinceMs + (limitAfter === undefined ? 0 : LIMIT_MS) + OBSERVED_MS - Date.now()));
  const routing = await servicesRoutingTo(cluster.kube, services, name);
  if ((await failedPod()) === false)
    throw new Error(`${name} recovered before the rehearsal undid the failure`);
  return { injectedMs, sinceMs, undoneMs: Date.now(), routing };
}

/** Kubernetes rounds this time down to a whole second, which can only shorten the limit. */
function notReadySince({ status }: ServerPod): number {
  return new Date(
    status?.conditions?.find(({ type }) => type === "Ready")?.lastTransitionTime ?? NaN,
  ).getTime();
}
