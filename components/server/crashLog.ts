import { KubeError } from "../cluster/kubeClient.ts";
import { hasServerName } from "../cluster/podOwner.ts";
import { describeWarnings, redactLine } from "../jobs/start/podWarnings.ts";
import type { StepContext } from "../run/step.ts";
import { until } from "../run/until.ts";
import { READ_LINES, readPodTrouble, type PodTrouble } from "./podTrouble.ts";
import { readServerLog } from "./serverPods.ts";
import { watchingSetup } from "./watchSetup.ts";

/** How often to check, during a wait, whether the awaited server pod has a problem. */
const POLL_MS = 20_000;

/**
 * Polls like `until`, for a condition of the server in `pod`. If the pod does not start or the server exits,
 * the cause is logged as soon as it is detected, and is also added to the timeout error.
 */
export async function untilServer<T>(
  ctx: StepContext,
  pod: string,
  ...wait: Parameters<typeof until<T>>
): Promise<T> {
  return withServerLog(ctx, pod, () => until<T>(...wait));
}

/**
 * Runs any wait for a server pod. If the pod does not start or the server exits, the cause is logged once
 * during the wait, and is added to the timeout error.
 */
export async function withServerLog<T>(ctx: StepContext, pod: string, wait: () => Promise<T>): Promise<T> {
  let reported: string | undefined;
  const check = async () => {
    const found = await collectProblems(ctx, pod).catch(() => undefined);
    if (found === undefined || found.words === "" || reported !== undefined) return;
    reported = found.words;
    clearInterval(timer);
    ctx.log(reported);
  };
  const timer = setInterval(() => void check(), POLL_MS);
  try {
    // A test server has no remedy in its pod, and its Job reports its log.
    return await (hasServerName(pod, ctx.input.release) ? watchingSetup(ctx, wait) : wait());
  } catch (error) {
    if (!(error instanceof KubeError) || error.reason !== "Timeout") throw error;
    const words = await describePodTrouble(ctx, pod).catch(() => reported);
    if (words === undefined) throw error;
    throw new KubeError(`${error.message}. ${words}`, 0, "Timeout", { cause: error });
  } finally {
    clearInterval(timer);
  }
}

/**
 * Describes the known problems of a server pod: Kubernetes warning events, containers that have exited, and
 * the end of the server's log. Returns undefined if no problem is known.
 */
export async function describePodTrouble(ctx: StepContext, name: string): Promise<string | undefined> {
  const { words, unread } = await collectProblems(ctx, name);
  return [unread, words].filter(Boolean).join(". ") || undefined;
}

/**
 * Describes the problems of a server pod in `words`. `unread` is a note for the user, and is set if the
 * events could not be read for lack of permission.
 */
async function collectProblems(ctx: StepContext, name: string): Promise<{ words: string; unread?: string }> {
  const trouble = await readPodTrouble(ctx.kube, ctx.input, name, "exited");
  const { warnings, failedContainers, eventsForbidden } = trouble;
  const events = describeWarnings(trouble, ctx.input.namespace);
  const words = [
    ...(warnings.length === 0 ? [] : [events]),
    ...failedContainers.map((one) => `Container ${one.name} ended with exit code ${one.exitCode}`),
    ...exitSentences(name, trouble),
  ].join(". ");
  return { words, ...(eventsForbidden && { unread: events }) };
}

function exitSentences(name: string, { exit, log }: PodTrouble): string[] {
  if (exit === undefined || log === undefined) return [];
  const how = exit.outOfMemory
    ? "was killed, because it needed more memory than its limit"
    : `ended with exit code ${exit.code}`;
  return [
    `The server in ${name} ${how}. The end of its log: ${log.lines.join(" | ") || "nothing"}`,
    ...(log.sealIsOutOfReach
      ? [
          "The server could not reach its auto-unseal key. The data is intact. Make sure that the server can reach that key",
        ]
      : []),
  ];
}

/**
 * A `catch` handler for a wait. It rethrows every error, and adds to a timeout the newest line of the server's log
 * that matches `pattern`, with secrets removed.
 */
export function quoteLogOnTimeout(
  ctx: StepContext,
  pod: string,
  pattern: RegExp,
): (error: unknown) => Promise<never> {
  return async (error) => {
    if (!(error instanceof KubeError) || error.reason !== "Timeout") throw error;
    const log = await readServerLog(ctx, pod, { tailLines: READ_LINES }).catch(() => "");
    const line = log.split("\n").findLast((one) => pattern.test(one));
    if (line === undefined) throw error;
    throw new KubeError(`${error.message}. The server says: ${redactLine(line, 600)}`, 0, "Timeout", {
      cause: error,
    });
  };
}
