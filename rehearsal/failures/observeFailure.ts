import { setTimeout as delay } from "node:timers/promises";
import { nameOf } from "../../components/cluster/fields.ts";
import { withServer } from "../cluster/servers.ts";
import { waitFor } from "../cluster/waitFor.ts";
import { readLoadLog, rehearsalLoad, startLoad } from "../load/clientLoad.ts";
import { ofClients, type LoadLog } from "../load/loadLog.ts";
import { verifyAcknowledged, type AcknowledgedCheck } from "../load/verifyAcknowledged.ts";
import { GO_TIMEOUT_MS, type GoClient } from "../objects/goClients.ts";
import { serviceAddress } from "../objects/namespaces.ts";
import { PODS } from "../source/sourceServer.ts";
import { readSourceRootToken } from "../source/tokens.ts";
import { failureGuard } from "./failureGuard.ts";
import { busiestFollower, nodeOf, type Failure } from "./failures.ts";
import {
  clientServices,
  POD_SECONDS,
  POLL_MS,
  recover,
  servicesRoutingTo,
  type LandedCluster,
  type ServerPod,
} from "./landedCluster.ts";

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
  /** The Services that the clients used. */
  readonly services: readonly string[];
  readonly clients: readonly GoClient[];
  /** The clients' requests, from before the failure until all servers were ready again. */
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
  const clients = await goClientsOf(cluster, services, failure);
  const failing = await failure.leader?.(await recover(cluster), cluster);
  const running = await startLoad(runDir, {
    ...rehearsalLoad(kube, options),
    intervalMs: INTERVAL_MS,
    byIngress: false,
    go: { image: cluster.image, clients },
    ...(failure.ofNode && failing !== undefined && { awayFrom: nodeOf(failing) }),
  });
  let course: Course;
  let load: LoadLog;
  try {
    if (failing !== undefined) await untilLeaderWasUsed(running.file);
    const members = await recover(cluster);
    const victim = failing ?? (await busiestFollower(cluster, members));
    if (failing !== undefined && nameOf(failing) !== nameOf(members.leader))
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
    await untilFreed(running.file, clients, course.undoneMs, failure.frees?.seconds ?? 0);
  } finally {
    load = await running.stop();
  }
  const token = await readSourceRootToken(kube);
  const leader = nameOf((await recover(cluster)).leader);
  const acknowledged = await withServer(kube, options, (bao) => verifyAcknowledged(bao, token, load), leader);
  return { ...course, services, clients, load, acknowledged };
}

/**
 * Lists one Go client with its defaults for each Service. If the failure leaves connected clients stuck, each Service
 * also gets a client that opens a connection for each request, and so shows what a newly started client gets.
 */
async function goClientsOf(
  { kube, options }: LandedCluster,
  services: readonly string[],
  { frees }: Failure,
): Promise<GoClient[]> {
  const connected = await Promise.all(
    services.map(async (name) => ({ name, address: await serviceAddress(kube, options.names, name) })),
  );
  const connecting = connected.map(({ name, address }) => ({
    name: `${name} (new connections)`,
    address,
    newConnections: true,
  }));
  return frees === undefined ? connected : [...connected, ...connecting];
}

/** Waits until the client has an identity token and a ciphertext from this leader, which the next one must accept. */
async function untilLeaderWasUsed(file: string): Promise<void> {
  await waitFor("the client to get an identity token and a ciphertext from the leader", POD_SECONDS, () => {
    const { identity = [], transit = [] } = readLoadLog(file);
    return Promise.resolve(identity.length > 0 && transit.some(({ kind }) => kind === "encrypted"));
  });
}

/** Waits until each client has had a write acknowledged since the undo, but at most until `seconds` after it. */
async function untilFreed(
  file: string,
  clients: readonly GoClient[],
  undoneMs: number,
  seconds: number,
): Promise<void> {
  while (Date.now() < undoneMs + seconds * 1000) {
    const load = readLoadLog(file);
    if (clients.every(({ name }) => servedAgainMs(load, name, undoneMs) !== undefined)) return;
    await delay(2 * POLL_MS);
  }
}

/** Returns the time at which the client first had a write acknowledged after `sinceMs`. */
export function servedAgainMs(load: LoadLog, client: string, sinceMs: number): number | undefined {
  return ofClients(load, [client]).attempts.find(
    ({ op, ok, endMs }) => op === "write" && ok && endMs > sinceMs,
  )?.endMs;
}

/**
 * Waits until the failure shows, and leaves it in place for `OBSERVED_MS` beyond the time in which requests may fail.
 * If connected clients are stuck, it also waits beyond their timeout, to show whether the timeout frees them.
 */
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
  const sinceMs = startOfLimit(failure, pod, injectedMs);
  const requestsMayFailUntilMs = limitAfter === undefined ? sinceMs : sinceMs + LIMIT_MS;
  const clientsAreStuckUntilMs = failure.frees === undefined ? 0 : injectedMs + GO_TIMEOUT_MS;
  const observeUntilMs = Math.max(requestsMayFailUntilMs, clientsAreStuckUntilMs) + OBSERVED_MS;
  await delay(Math.max(0, observeUntilMs - Date.now()));
  const routing = await servicesRoutingTo(cluster.kube, services, name);
  if ((await failedPod()) === false)
    throw new Error(`${name} recovered before the rehearsal undid the failure`);
  return { injectedMs, sinceMs, undoneMs: Date.now(), routing };
}

/** Returns the moment that `Failure.limitAfter` names. If no request may fail, it returns the current time. */
function startOfLimit({ limitAfter }: Failure, failedPod: ServerPod, injectedMs: number): number {
  if (limitAfter === undefined) return Date.now();
  return limitAfter === "the kill" ? injectedMs : notReadySince(failedPod);
}

/** Kubernetes rounds this time down to a whole second, which can only shorten the limit. */
function notReadySince({ status }: ServerPod): number {
  return new Date(
    status?.conditions?.find(({ type }) => type === "Ready")?.lastTransitionTime ?? NaN,
  ).getTime();
}
