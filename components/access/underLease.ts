// The one way in which steps and commands change Kubernetes or OpenBao. Each write first checks the Lease, so a run that
// another has taken over stops at its next write (F9). During a pause, that check includes the pause (F53).
import { once } from "node:events";
import { type KubeClient, KubeError } from "../cluster/kubeClient.ts";
import { changesNothing, type Query } from "../cluster/kubeTransport.ts";
import { type OwnedLease, LeaseHeld } from "../cluster/lease.ts";
import { writeAfterCheck } from "../cluster/link/retryAfter.ts";
import { hasServerName } from "../cluster/podOwner.ts";
import { streaming, type OpenBao, type StreamingOpenBao } from "../openbao/openBaoClient.ts";
import { isUnsealPath } from "../openbao/openBaoStatus.ts";
import { sharedWhileRunning } from "../run/sharedWhileRunning.ts";
import { type StepContext, Refused } from "../run/step.ts";
import { markChecked, withoutLeaseCheck } from "./uncheckedWriter.ts";
import type { InputField } from "../run/stepInput.ts";

type Check = OwnedLease["assertHeld"];

/** OpenBao takes these questions as POST requests. An inventory asks thousands of them. */
const QUESTIONS = /\/(?:sys\/capabilities-self|(?:decrypt|datakey\/wrapped)\/[^/]+)$/;

/** Returns a context whose clients call `lease.assertHeld` before each write, in place of any earlier such check. */
export function underLease<Reads extends InputField = never>(
  ctx: StepContext<Reads>,
  lease: OwnedLease = ctx.lease,
): StepContext<Reads> {
  const check = sharedWhileRunning(() => lease.assertHeld());
  // Clients wait while a server is unsealed, so the pause is not read again before each key share. The step still watches
  // it, and a hook or auto-unseal would unseal the server regardless of it.
  const checkFor = (path: string): Promise<void> =>
    isUnsealPath(path) ? (lease.withoutPause ?? lease).assertHeld() : check();
  const bao: StepContext["bao"] = (pod, port) => {
    const client = ctx.bao(pod, port);
    // A test server belongs to this run alone.
    return hasServerName(pod, ctx.input.release)
      ? checkedServer(withoutLeaseCheck(client), checkFor)
      : client;
  };
  return { ...ctx, lease, bao, kube: checkedKube(ctx.kube, check) };
}

/**
 * Runs `work` until `signal` is aborted. From then on its writes are refused, and it is no longer waited for.
 * @throws the signal's reason, once every patch that was under way has its answer, so that the caller can undo it
 */
export async function untilAborted<T, Reads extends InputField = never>(
  ctx: StepContext<Reads>,
  signal: AbortSignal,
  work: (ctx: StepContext<Reads>) => Promise<T>,
): Promise<T> {
  signal.throwIfAborted();
  const { holder, value } = ctx.lease;
  const assertHeld: Check = () => ctx.lease.assertHeld().then(() => signal.throwIfAborted());
  const guarded = underLease(ctx, { holder, value, assertHeld });
  const patches: Promise<unknown>[] = [];
  const track = <R>(patch: Promise<R>): Promise<R> => (patches.push(patch), patch);
  const send = guarded.kube.mergePatch.bind(guarded.kube);
  guarded.kube.mergePatch = (path, body, query) => track(send(path, body, query));
  const aborted = once(signal, "abort").then(() => Promise.reject(signal.reason as Error));
  return Promise.race([work(guarded), aborted]).finally(() => Promise.allSettled(patches));
}

/**
 * Returns a client for completing or removing this run's own Job, which may serve a copy of the data. Only a Lease that
 * is known to be lost stops it, and not the end of the pause or a check without an answer.
 */
export function evenIfResumed({ kube, lease }: StepContext): KubeClient {
  return checkedKube(kube, () =>
    (lease.withoutPause ?? lease).assertHeld().catch((error: unknown) => {
      if (!(error instanceof KubeError)) throw error;
    }),
  );
}

/** Returns a client for code that has the token but no Lease, such as the gate. It refuses every write. */
export function readOnlyServer(bao: OpenBao): OpenBao {
  return checkedServer(bao, () =>
    Promise.reject(new Error("a write to OpenBao needs the Lease; this is a bug")),
  );
}

/** Code that tolerates a failed write must still stop if the write was refused because of the Lease or the pause. */
export function throwIfStopped(error: unknown): void {
  if (error instanceof LeaseHeld || error instanceof Refused) throw error;
}

function checkedKube(kube: KubeClient, check: Check): KubeClient {
  const plain = withoutLeaseCheck(kube);
  const before = (path: string, query: Query = {}): Check =>
    changesNothing({ method: "POST", path, query }) ? () => Promise.resolve() : check;
  const checked = Object.create(kube) as KubeClient;
  checked.create = (path, body, query) =>
    writeAfterCheck(before(path, query), () => plain.create(path, body, query));
  checked.mergePatch = (path, body, query) =>
    writeAfterCheck(before(path, query), () => plain.mergePatch(path, body, query));
  checked.replace = (path, body) => writeAfterCheck(check, () => plain.replace(path, body));
  checked.remove = (path, body) => writeAfterCheck(check, () => plain.remove(path, body));
  return markChecked(checked, plain);
}

function checkedServer(plain: OpenBao, check: (path: string) => Promise<void>): OpenBao {
  const before = (method: string, path: string, wrapSeconds?: number): Promise<void> => {
    const isRead = method === "GET" || method === "LIST" || QUESTIONS.test(path);
    // OpenBao stores a response that it wraps.
    return isRead && wrapSeconds === undefined ? Promise.resolve() : check(path);
  };
  const checked: StreamingOpenBao = {
    where: plain.where,
    close: () => plain.close(),
    request: (method, path, call) =>
      before(method, path, call?.wrapSeconds).then(() => plain.request(method, path, call)),
    stream: (method, path, call) =>
      before(method, path).then(() => streaming(plain).stream(method, path, call)),
  };
  return markChecked<OpenBao>(checked, plain);
}
