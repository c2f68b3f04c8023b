import type { V1ContainerStatus, V1Pod, CoreV1Event } from "@kubernetes/client-node";
import { KubeError, type KubeClient } from "../cluster/kubeClient";
import type { KubeObject } from "../cluster/kubeObject";
import { podsPath } from "../cluster/paths";
import { serverContainer } from "../cluster/serverContainer";
import { clean } from "../cluster/text";
import { holdsCredential } from "../openbao/config/targetValues";
import type { StepContext } from "../run/step";
import { until } from "../run/until";

/** How many lines are read from the end of a log, and how many of them are shown. */
const READ_LINES = "200";
const TOLD_LINES = 3;
const TOLD_WARNINGS = 3;
/** Before it is looked whether a server that does not answer has ended; and then each time so long. */
const LOOK_MS = 20_000;
/** Of a server whose auto-unseal is out of reach when it starts: it ends at once (seen with 2.4, 2.5 and 2.6). */
const SEAL_AWAY = /^Error (?:parsing|configuring) seal\b/i;
/** What ended the server. Other lines may follow. */
const CAUSE = new RegExp(`^(?:panic|fatal error): |${SEAL_AWAY.source}`, "i");
/** A node that joins asks the other followers too, and they may not exist yet. */
const ASKS_FOLLOWER = /failed to get raft challenge.*\/\/[\w-]+-[1-9]\./;
/** Tokens, and keys in hex or base64; no path of a file. */
const SECRET = /\b(?:hv[sbr]|[sbr])\.[\w-]{20,}|(?<![\w/.])[A-Za-z0-9+/]{40,}={0,2}/g;

/**
 * Like `until`, for what a server in `pod` must do. If the pod does not come, or the server ends, `troubleOf` says why: in
 * this program's log at once, and in the error.
 */
export async function untilServer<T>(
  ctx: StepContext,
  pod: string,
  ...wait: Parameters<typeof until<T>>
): Promise<T> {
  return withServerLog(ctx, pod, () => until<T>(...wait));
}

/** Does the same for any other wait for a pod of the server. */
export async function withServerLog<T>(ctx: StepContext, pod: string, wait: () => Promise<T>): Promise<T> {
  let told: string | undefined;
  const look = async () => {
    const found = await findings(ctx, pod).catch(() => undefined);
    if (found === undefined || found.words === "" || told !== undefined) return;
    told = found.words;
    clearInterval(timer);
    ctx.log(told);
  };
  const timer = setInterval(() => void look(), LOOK_MS);
  try {
    return await wait();
  } catch (error) {
    if (!(error instanceof KubeError) || error.reason !== "Timeout") throw error;
    const words = await troubleOf(ctx, pod).catch(() => told);
    if (words === undefined) throw error;
    throw new KubeError(`${error.message}. ${words}`, 0, "Timeout", { cause: error });
  } finally {
    clearInterval(timer);
  }
}

/**
 * What is known against a pod of the server: Kubernetes' warnings, the containers that have ended, and the end of the
 * server's log. Undefined if nothing is.
 */
export async function troubleOf(ctx: StepContext, name: string): Promise<string | undefined> {
  const { words, unread } = await findings(ctx, name);
  return [unread, words].filter(Boolean).join(". ") || undefined;
}

/** @returns besides the words, why the events are not among them */
async function findings(ctx: StepContext, name: string): Promise<{ words: string; unread?: string }> {
  const { namespace } = ctx.input;
  const pod = await ctx.kube.find<V1Pod & KubeObject>(`${podsPath(namespace)}/${name}`);
  // The log is gone for a moment while a container is replaced.
  const own = [...endedBeside(pod), await lastWords(ctx, name, pod).catch(() => undefined)];
  const joined = (first: readonly string[]) => [...first, ...own].filter(Boolean).join(". ");
  try {
    const warnings = (await podWarnings(ctx.kube, ctx.input, pod)).slice(-TOLD_WARNINGS);
    const lines = warnings.map((one) => shownLine(`${one.about}: ${one.reason}: ${one.message}`, 400));
    return { words: joined(lines.length === 0 ? [] : [`Kubernetes warns: ${lines.join(" | ")}`]) };
  } catch (error) {
    if (!(error instanceof KubeError) || error.status !== 403) return { words: joined([]) };
    const unread = `Kubernetes' events may say more, but this user lacks the right "list events" in namespace ${namespace}`;
    return { words: joined([]), unread };
  }
}

/** Init containers and sidecars that have failed. Their logs are not shown, since one that unseals may print a key. */
function endedBeside(pod: V1Pod | undefined): string[] {
  const server = serverContainer(pod?.spec?.containers)?.name;
  const { initContainerStatuses = [], containerStatuses = [] } = pod?.status ?? {};
  return [...initContainerStatuses, ...containerStatuses].flatMap((status) => {
    const code = endOf(status)?.exitCode ?? 0;
    return status.name === server || code === 0
      ? []
      : [`Container ${status.name} ended with exit code ${code}`];
  });
}

/** Adds to the error of a wait that timed out what the running server has logged last with `words`. */
export async function withLogLine(
  ctx: StepContext,
  pod: string,
  error: unknown,
  words: RegExp,
): Promise<unknown> {
  if (!(error instanceof KubeError) || error.reason !== "Timeout") return error;
  const said = await newestLine(ctx, pod, words).catch(() => undefined);
  if (said === undefined) return error;
  return new KubeError(`${error.message}. The server says: ${said}`, 0, "Timeout", { cause: error });
}

/** The newest line with `words` in the log of the server that runs in the pod, without secrets; undefined if none has. */
async function newestLine(ctx: StepContext, name: string, words: RegExp): Promise<string | undefined> {
  const path = `${podsPath(ctx.input.namespace)}/${name}`;
  const pod = await ctx.kube.find<V1Pod & KubeObject>(path);
  const container = serverContainer(pod?.spec?.containers)?.name;
  if (container === undefined) return undefined;
  const log = await ctx.kube.text(`${path}/log`, { container, tailLines: READ_LINES });
  const line = log.split("\n").findLast((one) => words.test(one));
  return line === undefined ? undefined : shownLine(line, 600);
}

/** The end of the log of the pod's server, if it has ended. */
async function lastWords(
  { kube, input }: StepContext,
  name: string,
  pod: V1Pod | undefined,
): Promise<string | undefined> {
  const path = `${podsPath(input.namespace)}/${name}`;
  const container = serverContainer(pod?.spec?.containers)?.name;
  const status = pod?.status?.containerStatuses?.find((one) => one.name === container);
  const ended = endOf(status);
  if (container === undefined || ended === undefined) return undefined;
  // If it runs again, its present log is another one.
  const previous = status?.state?.running !== undefined && { previous: "true" };
  const log = await kube.text(`${path}/log`, { container, tailLines: READ_LINES, ...previous });
  const how =
    ended.reason === "OOMKilled"
      ? "was killed, because it needed more memory than its limit"
      : `ended with exit code ${ended.exitCode}`;
  return `The server in ${name} ${how}. The end of its log: ${toldOf(log)}${adviceOn(log)}`;
}

function adviceOn(log: string): string {
  if (!log.split("\n").some((line) => SEAL_AWAY.test(line))) return "";
  return ". It could not get its seal's key. The store is sound: make sure that the server reaches the key, and run `pulumi up` again if this run has ended";
}

function endOf(status: V1ContainerStatus | undefined) {
  return status?.state?.terminated ?? status?.lastState?.terminated;
}

/** The last lines without secrets, or the cause alone: a long trace follows a panic. */
function toldOf(log: string): string {
  const lines = log.split("\n").filter((line) => line.trim() !== "" && !ASKS_FOLLOWER.test(line));
  const cause = lines.findLast((line) => CAUSE.test(line));
  const last = cause === undefined ? lines.slice(-TOLD_LINES) : [cause];
  return last.map((line) => shownLine(line)).join(" | ") || "nothing";
}

function shownLine(line: string, most = 300): string {
  if (holdsCredential(line)) return "(a line that may hold a credential)";
  return clean(line.trim().replace(SECRET, "..."), most);
}

/** A warning of Kubernetes, such as FailedCreate or FailedPostStartHook. */
export interface Warning {
  /** Such as "StatefulSet openbao". */
  readonly about: string;
  readonly reason: string;
  readonly message: string;
}

type Event = CoreV1Event & KubeObject;

/**
 * Why a pod of a StatefulSet does not come or does not stay: the newest warning of each reason, the oldest first. An absent
 * pod has its StatefulSet's warnings, and one without a node has those of its claims besides its own.
 * @throws KubeError, with status 403 for a user who may not list events
 */
async function podWarnings(
  kube: KubeClient,
  { namespace, release }: { readonly namespace: string; readonly release: string },
  pod: V1Pod | undefined,
): Promise<Warning[]> {
  const events = await kube.list<Event>(`/api/v1/namespaces/${namespace}/events`, {
    fieldSelector: "type=Warning",
  });
  const concerns = (event: Event): boolean =>
    pod === undefined ? isAbout(event, "StatefulSet", release) : stillConcerns(event, pod);
  const sorted = events.filter(concerns).sort((a, b) => timeOf(a) - timeOf(b));
  const newest = new Map(sorted.map((event) => [event.reason, event]));
  return [...newest.values()].map(({ involvedObject: { kind, name }, reason = "", message = "" }) => ({
    about: `${kind} ${name}`,
    reason,
    message,
  }));
}

/** Kubernetes keeps an event for an hour, also when the pod has got over it. */
function stillConcerns(event: Event, pod: V1Pod): boolean {
  const isPlaced = pod.spec?.nodeName !== undefined;
  const claims = pod.spec?.volumes?.flatMap((one) => one.persistentVolumeClaim?.claimName ?? []) ?? [];
  if (claims.some((claim) => isAbout(event, "PersistentVolumeClaim", claim))) return !isPlaced;
  if (event.involvedObject.uid !== pod.metadata?.uid) return false;
  if (event.reason === "FailedScheduling") return !isPlaced;
  // A sealed server fails the chart's readiness probe by design.
  if (event.message?.startsWith("Readiness probe") === true) return false;
  // Volumes and the network are there once the pod runs; only its containers can still fail.
  return pod.status?.phase !== "Running" || event.involvedObject.fieldPath !== undefined;
}

function isAbout({ involvedObject }: Event, kind: string, name: string): boolean {
  return involvedObject.kind === kind && involvedObject.name === name;
}

function timeOf({ series, lastTimestamp, eventTime }: Event): number {
  return new Date(series?.lastObservedTime ?? lastTimestamp ?? eventTime ?? 0).getTime();
}
