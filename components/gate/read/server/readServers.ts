import { setTimeout as delay } from "node:timers/promises";
import { findAffectedMounts } from "../../../openbao/differences/affectedMounts.ts";
import { runsWithCache } from "../../../openbao/differences/unstoredKeys.ts";
import { leasingMounts } from "../../../openbao/hardenNeeds.ts";
import { unlessNoKey, NoKey, rootTokenOf, type KeySecretObject } from "../../../openbao/keys/keySecret.ts";
import { migrationMethod } from "../../../config/migrationMethod.ts";
import { readTokenFile } from "../../../openbao/keys/tokenFile.ts";
import type { OpenBao, StatusClient } from "../../../openbao/openBaoClient.ts";
import { classifyFailure, type RequestFailure } from "../../../openbao/requestFailure.ts";
import { retryingClient, RETRY_PAUSE_MS } from "./retryingClient.ts";
import { known, notKnown, observe, valueOr, type Observed } from "../observed.ts";
import { nodeStatus, tokenView, type NodeStatus } from "./readOpenBao.ts";
import type { PodView } from "../../../cluster/readWorkload.ts";
import type { Reader } from "../reader.ts";
import { requireKeyFileToken } from "../../../openbao/keys/keySource.ts";
import { mountsWithPodToken, type FileSizes } from "../../../server/reviewerTokens.ts";
import type { Concealed, Credential } from "../../../openbao/keys/concealed.ts";
import { isFileStorage } from "../../../sources/fileStorage/fileStorage.ts";
import { sourceKind } from "../../../sources/sourceKinds.ts";

/**
 * The status that one server reported, or the reason why it did not answer. `requestFailure` is the kind of failure,
 * and is absent if the pod is not running.
 */
export type ServerAnswer =
  | { readonly known: true; readonly value: NodeStatus }
  | { readonly known: false; readonly why: string; readonly requestFailure?: RequestFailure };

export interface ServerClients {
  readonly openBao: (pod: string) => StatusClient;
  /** Returns a client that can send the token. @throws Refused if this is not the stack's namespace */
  readonly provenServer: (pod: string) => Promise<OpenBao>;
  /** If this is omitted, every stored token of Kubernetes auth may be that of the server's pod. */
  readonly fileSizes?: FileSizes;
}

/** The answers of the servers, by pod name. */
export type ServerAnswers = Readonly<Record<string, ServerAnswer>>;

/**
 * Queries every running pod directly, never through a Service (I3), and then queries the active server with
 * the token. The token is kept only in memory.
 */
export function readServers(
  reader: Reader,
  pods: Promise<Observed<readonly PodView[]>>,
  secretObject: Promise<Observed<KeySecretObject | undefined>>,
  { openBao, provenServer, fileSizes }: ServerClients,
  set: Promise<Observed<unknown>>,
) {
  const servers = pods.then((seen) => readEach(reader, valueOr(seen, []), openBao));
  const active = activeWithToken(reader, servers, secretObject, provenServer);
  const ask = async <T>(what: string, read: (bao: OpenBao, token: Credential) => Promise<T>) => {
    const seen = await active;
    if (!seen.known) return seen;
    // This timeout is slightly longer than that of the single requests inside `read`, so that those time out
    // first and each reports its own reason.
    const bao = retryingClient(seen.value.bao, reader);
    return observe(what, reader.timeoutMs + RETRY_PAUSE_MS, () => read(bao, seen.value.token));
  };
  const { harden } = reader.config;
  const mindsLeases = harden?.rootToken !== undefined && harden.rootLeases === undefined;
  const { finalSnapshot, copiesEntries } = migrationMethod(reader.config);
  const view = ask("the requests to OpenBao that need the token", (bao, token) =>
    tokenView(bao, token, reader.timeoutMs, finalSnapshot),
  );
  const isOnRaft = servers.then((answers) =>
    Object.values(answers).some((one) => one.known && one.value.seal.storageType === "raft"),
  );
  // The mounts come last, so that their requests do not use up a rate limit quota that the checks need.
  const affectedMounts = Promise.all([isOnRaft, view]).then(([onRaft]) => {
    const only =
      onRaft && copiesEntries ? (["transit-cache", "stored-issuer", "forbidden-issuer"] as const) : undefined;
    return ask("OpenBao's mounts", (bao, token) =>
      findAffectedMounts(bao, token, { only, seconds: reader.timeoutMs / 1000 }),
    );
  });
  const podTokenMounts = affectedMounts.then(async (seen) => {
    if (!seen.known) return seen;
    if (seen.value["reviewer-token"] === undefined) return known<string[]>([]);
    const [pod] = valueOr(await pods, []);
    const answer = pod && (await servers)[pod.name];
    const isOnFiles = answer?.known === true && isFileStorage(answer.value.seal.storageType);
    const store =
      pod && fileSizes && isOnFiles
        ? {
            sizes: fileSizes,
            container: { namespace: reader.config.namespace, pod: pod.name, container: pod.container },
            statefulSet: valueOr(await set, undefined),
            timeoutMs: reader.timeoutMs,
          }
        : undefined;
    return ask("the configs of Kubernetes auth", (bao, token) => mountsWithPodToken(bao, token, store));
  });
  return {
    servers,
    token: view,
    affectedMounts,
    podTokenMounts,
    cachingMounts: Promise.all([isOnRaft, servers, affectedMounts]).then(([onRaft, answers, mounts]) => {
      if (!mounts.known) return mounts;
      const transit = mounts.value["transit-cache"];
      const isOnDatabase = Object.values(answers).some(
        (one) => one.known && sourceKind(one.value.seal.storageType)?.isDatabase === true,
      );
      if (!(onRaft || isOnDatabase) || transit === undefined) return known(undefined);
      return ask("OpenBao's config", async (bao, token) =>
        (await runsWithCache(bao, token)) ? transit : undefined,
      );
    }),
    leasingMounts: mindsLeases
      ? ask("the leases of OpenBao's secrets engines", leasingMounts)
      : Promise.resolve(known(undefined)),
  };
}

/** Asks each pod for its status, and asks again while the servers elect a leader. */
export async function readEach(
  reader: Reader,
  pods: readonly PodView[],
  openBao: (pod: string) => StatusClient,
): Promise<ServerAnswers> {
  const ask = async (some: readonly PodView[]): Promise<ServerAnswers> =>
    Object.fromEntries(
      await Promise.all(some.map(async (pod) => [pod.name, await readOne(reader, pod, openBao)] as const)),
    );
  let answers = await ask(pods);
  // A server that hangs takes the whole time limit, during which the others may have elected a leader. So the time for
  // the election counts from here, and that server is not asked again.
  const end = performance.now() + reader.retryMs;
  while (isElecting(Object.values(answers)) && performance.now() + RETRY_PAUSE_MS < end) {
    await delay(RETRY_PAUSE_MS);
    answers = { ...answers, ...(await ask(pods.filter(({ name }) => !hasTimedOut(answers[name])))) };
  }
  return answers;
}

export function hasTimedOut(answer: ServerAnswer | undefined): boolean {
  return answer?.known === false && answer.requestFailure?.kind === "timeout";
}

/** Returns the name of the pod whose server is active, or undefined if none answered as active. */
export function activePod(servers: ServerAnswers): string | undefined {
  return Object.entries(servers).find(([, one]) => one.known && one.value.health === 200)?.[0];
}

/** True if a majority of the servers is unsealed, and none is active. */
function isElecting(answers: readonly ServerAnswer[]): boolean {
  const unsealed = answers.flatMap((one) => (one.known && !one.value.seal.sealed ? one.value : []));
  const standbys = unsealed.filter(({ health }) => health === 429);
  return standbys.length === unsealed.length && standbys.length > answers.length / 2;
}

/**
 * How long a refused connection is retried for a pod that is not ready. Such a pod is expected to refuse
 * connections, so the time is short.
 */
const UNREADY_RETRY_MS = 2_000;

async function readOne(
  reader: Reader,
  pod: PodView,
  openBao: (pod: string) => StatusClient,
): Promise<ServerAnswer> {
  if (pod.phase !== "Running" || pod.terminating)
    return notKnown(`pod ${pod.name} is not running (${pod.terminating ? "terminating" : pod.phase})`);
  const { timeoutMs } = reader;
  const retryMs = pod.ready ? reader.retryMs : Math.min(reader.retryMs, UNREADY_RETRY_MS);
  let requestFailure: RequestFailure = { kind: "timeout" };
  let isRefused = false;
  const answer = await observe(pod.name, timeoutMs, () =>
    nodeStatus(retryingClient(openBao(pod.name), { timeoutMs, retryMs })).catch((error: unknown) => {
      requestFailure = classifyFailure(error);
      // The kubelet buries "connection refused" in several lines about the pod's network namespace, so only
      // that phrase is reported.
      isRefused = String(error).includes("connection refused");
      throw error;
    }),
  );
  if (answer.known) return answer;
  if (requestFailure.kind === "timeout")
    return { known: false, why: `no answer within ${Math.ceil(timeoutMs / 1000)} s`, requestFailure };
  return { known: false, why: isRefused ? "connection refused" : answer.why, requestFailure };
}

/**
 * Reads the token from the config's `tokenFile`, or from `keyFile` if the key Secret has no token, or returns
 * the reason why it cannot be read. Returns undefined if the token has to come from the key Secret.
 */
export function tokenInFile(
  { keySecret, keyFile, tokenFile }: Reader["config"],
  secret: KeySecretObject | undefined,
): { readonly value: Concealed } | { readonly fault: string } | undefined {
  try {
    if (tokenFile !== undefined) return { value: readTokenFile(tokenFile) };
    if (keyFile === undefined || unlessNoKey(() => rootTokenOf(keySecret, secret)) !== undefined)
      return undefined;
    return { value: requireKeyFileToken(keyFile) };
  } catch (error) {
    if (error instanceof NoKey) return { fault: error.message };
    throw error;
  }
}

async function activeWithToken(
  reader: Reader,
  servers: Promise<ServerAnswers>,
  secretObject: Promise<Observed<KeySecretObject | undefined>>,
  provenServer: ServerClients["provenServer"],
): Promise<Observed<{ readonly bao: OpenBao; readonly token: Credential }>> {
  const secret = await secretObject;
  const own = tokenInFile(reader.config, valueOr(secret, undefined));
  if (own === undefined && !secret.known) return notKnown(`the key Secret is not known (${secret.why})`);
  if (own !== undefined && "fault" in own) return notKnown(own.fault);
  const token =
    own?.value ?? unlessNoKey(() => rootTokenOf(reader.config.keySecret, valueOr(secret, undefined)));
  if (token === undefined) return notKnown("the key Secret contains no usable token");
  const active = activePod(await servers);
  if (active === undefined) return notKnown("no active OpenBao answered");
  return reader.read("the namespace of this stack", async () => ({ bao: await provenServer(active), token }));
}
