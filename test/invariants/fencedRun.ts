import { setTimeout as delay } from "node:timers/promises";
import { type KubeClient, KubeError } from "../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { Journal } from "../../components/cluster/journal.ts";
import { streaming, type OpenBao, type StreamingOpenBao } from "../../components/openbao/openBaoClient.ts";
import { runPhases } from "../../components/steps/runStep.ts";
import type { Step, AnyContext } from "../../components/run/step.ts";
import { withAbortableWaits } from "../../components/run/waitGuard.ts";
import { APPLYING_ANNOTATION, PAUSED_ANNOTATION } from "../../components/release/release.ts";
import { underLease } from "../../components/access/underLease.ts";
import { LeaseHeld } from "../../components/cluster/lease.ts";

/** How one run of a step checked its Lease before its writes. */
export interface FencedRun {
  /** The checks of the Lease, each with the write before it. */
  readonly fences: string[];
  /** The irreversible writes, in order. */
  readonly writes: string[];
  /**
   * The writes with no check of the Lease before them in the step's own `act`, or with a wait after that
   * check.
   */
  readonly unfenced: string[];
  /** The writes that came after the Lease was found to be lost. */
  readonly afterLoss: string[];
  readonly error: unknown;
}

/** A wait that nothing in the fixture ends is cut off after this many polls. */
const LOOKS = 5;
export const LOST = "lost the Lease";

type Kind = "act" | "cleanup" | "own cleanup" | "none";
interface Write {
  readonly verb: string;
  readonly path: string;
  readonly body?: unknown;
  readonly query?: Readonly<Record<string, string>>;
}

/**
 * Runs the step until it ends, or until it waits for something that never happens in this fixture.
 * @param lostFrom the number of the first call of assertHeld at which another run has the Lease
 * @param outside returns how often another program, such as helm, has changed the cluster
 */
export async function fencedRun(
  step: Step,
  context: AnyContext,
  lostFrom = Infinity,
  outside: () => number = () => 0,
): Promise<FencedRun> {
  const [fences, writes, unfenced, afterLoss]: string[][] = [[], [], [], []];
  const made = new Set<string>();
  let [acts, held, own, looks, lost] = [false, false, false, LOOKS, false];
  let seenOutside = outside();
  /** The number of polls since the last write or check of the Lease. */
  let all = 0;

  /** @param inLook whether the write is part of a poll, as an unseal key is during the wait for the unseal */
  const write = (name: string, kind: Kind, inLook = false) => {
    if (kind === "none") return;
    if (lost) afterLoss!.push(name);
    if (kind === "own cleanup") return;
    all = 0;
    writes!.push(name);
    const fresh = held || (inLook && looks < LOOKS);
    if (!fresh || (kind === "act" && acts && !own)) unfenced!.push(name);
  };
  /** Records what another program, such as helm, has done since the last event. */
  const settleOutside = () => {
    const now = outside();
    for (; seenOutside < now; seenOutside++) write("an act of another program", "act");
  };
  const waited = () => {
    settleOutside();
    held = false;
    looks = LOOKS;
  };

  const fence: AnyContext["lease"] = {
    ...context.lease,
    assertHeld() {
      settleOutside();
      all = 0;
      fences!.push(`check ${fences!.length + 1}, after ${writes!.at(-1) ?? "no write"}`);
      if (fences!.length >= lostFrom) lost = true;
      if (lost) return Promise.reject(new LeaseHeld(LOST));
      [held, own, looks] = [true, own || acts, 0];
      return Promise.resolve();
    },
  };
  /** Each poll of `until` asks this signal whether it may go on waiting. */
  const signal = {
    throwIfAborted() {
      settleOutside();
      looks = held ? 1 : looks + 1;
      held = false;
      if (++all > LOOKS) throw new KubeError("no test's wait lasts longer", 0, "Timeout");
    },
  } as AbortSignal;
  const onWrite = (one: Write) => {
    settleOutside();
    write(`${one.verb} ${one.path}`, kindOf(one, made));
    if (one.verb === "create") made.add(`${one.path}/${(one.body as KubeObject).metadata?.name}`);
  };
  const kube = watchedKube(context.kube, onWrite, waited);
  const bao = (pod: string): StreamingOpenBao =>
    watchedBao(context.bao(pod), (method, path) => {
      const unseals = path === "/v1/sys/unseal";
      // A test server in a Job belongs to this run alone, so only requests to the real servers count.
      const asks = /^(PUT|POST|DELETE)$/.test(method) && !READS.test(path) && /^openbao-\d+$/.test(pod);
      write(`${method} ${path}`, asks ? "act" : "none", unseals);
    });
  const journal = new Journal(kube, context.input.namespace, context.lease.holder);
  const marked: Step = {
    ...step,
    // The watch of the pause has its own tests. It would replace this run's abort signal with its own.
    needsPause: false,
    act: (ctx) => {
      if (!held) unfenced!.push("the act");
      [acts, own] = [true, false];
      return step.act(ctx);
    },
  };
  let error: unknown;
  await withAbortableWaits(signal, () =>
    runPhases(marked, underLease({ ...context, kube, bao, journal }, fence)),
  ).catch((caught: unknown) => (error = caught));
  settleOutside();
  // Lets calls that were not awaited finish, or they would write during the next run.
  await delay(0);
  return { fences: fences!, writes: writes!, unfenced: unfenced!, afterLoss: afterLoss!, error };
}

/** Requests that only read, although they have a body. */
const READS = /\/(capabilities-self|(decrypt|datakey\/wrapped)\/[^/]+|lookup)$/;

/**
 * Writes that are reversible or have their own protection need no check of the Lease: ConfigMaps (the
 * journal, a Job's files, and the claim to initialise, which has a precondition), probe pods, and requests
 * that a controller reconciles.
 */
function kindOf({ verb, path, body, query }: Write, made: ReadonlySet<string>): Kind {
  const name = (body as KubeObject | undefined)?.metadata?.name ?? path.split("/").at(-1) ?? "";
  if (query?.["dryRun"] !== undefined || /\/(configmaps|leases)(\/|$)/.test(path)) return "none";
  if (/^openbao-raft-probe-/.test(name)) return "none";
  if (/source\.toolkit\.fluxcd\.io|external-secrets\.io/.test(path)) return "none";
  if (JSON.stringify(body ?? {}).includes("argocd.argoproj.io/refresh")) return "none";
  // This Secret is never overwritten. If two runs create it, one wins, and both read that one back.
  if (verb === "create" && name === "openbao-raft-migration-inventory-key") return "none";
  // The step suspends a release that it had resumed itself, as its annotation shows.
  if (verb === "mergePatch" && closesAgain(body)) return "none";
  if (verb !== "remove" || !path.includes("/jobs/")) return "act";
  // A step also removes its own Job when it fails. Once the Lease is lost, a Job of that name may be the
  // other run's.
  return made.has(path) ? "own cleanup" : "cleanup";
}

function closesAgain(body: unknown): boolean {
  const { metadata, spec } = body as KubeObject & { spec?: { suspend?: boolean } };
  const marks = metadata?.annotations ?? {};
  return spec?.suspend === true && APPLYING_ANNOTATION in marks && !(PAUSED_ANNOTATION in marks);
}

function watchedKube(kube: KubeClient, onWrite: (one: Write) => void, waited: () => void): KubeClient {
  const watched = Object.create(kube) as KubeClient;
  watched.create = (path, body, query) => {
    onWrite({ verb: "create", path, body, ...(query && { query }) });
    return kube.create(path, body, query);
  };
  watched.replace = (path, body) => {
    onWrite({ verb: "replace", path, body });
    return kube.replace(path, body);
  };
  watched.mergePatch = (path, body, query) => {
    onWrite({ verb: "mergePatch", path, body, ...(query && { query }) });
    return kube.mergePatch(path, body, query);
  };
  watched.remove = (path, body) => {
    onWrite({ verb: "remove", path });
    return kube.remove(path, body);
  };
  watched.waitFor = async (collection, which, done, options) => {
    waited();
    return kube.waitFor(collection, which, done, { ...options, timeoutSeconds: 0 });
  };
  return watched;
}

function watchedBao(bao: OpenBao, onRequest: (method: string, path: string) => void): StreamingOpenBao {
  return {
    where: bao.where,
    close: () => bao.close(),
    request(method, path, call) {
      onRequest(method, path);
      return bao.request(method, path, call);
    },
    stream(method, path, call) {
      onRequest(method, path);
      return streaming(bao).stream(method, path, call);
    },
  };
}
