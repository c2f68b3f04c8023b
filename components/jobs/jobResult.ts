import type { V1ContainerState, V1ContainerStateTerminated, V1Job, V1Pod } from "@kubernetes/client-node";
import { setTimeout as delay } from "node:timers/promises";
import { isTransient, type WaitLimits, type KubeReader } from "../cluster/kubeClient.ts";
import type { KubeObject } from "../cluster/kubeObject.ts";
import { setConfig, bao as baoCommand } from "../config/commands.ts";
import { partsOf, type Remedy } from "../config/remedy.ts";
import { Refused, type StepContext } from "../run/step.ts";
import { podsPath } from "../cluster/paths.ts";
import { podSelector } from "./start/podStart.ts";
import { PEBBLEDB_REFUSALS } from "./pebbleDbRefusals.ts";

/** Delay before an interrupted pod log is read again. */
const LOG_RETRY_MS = 1_000;
/** The exit code of a container that was ended by SIGKILL, as at its memory limit. */
const EXIT_KILLED = 137;

/** Name of the container that runs a Job's script. */
export const SCRIPT_CONTAINER = "step";

/** What the Job's script wrote to its termination message, and as the last line of its log. */
export interface JobResult {
  readonly exitCode: number;
  readonly facts: Readonly<Record<string, unknown>>;
}

/**
 * Maps a script's exit codes to the refusal that the user sees. A script uses these codes when it stops
 * without having changed a store.
 */
export type JobRefusals = Readonly<Record<number, readonly [text: string, hazard: string, remedy?: Remedy]>>;

/**
 * Throws unless the script exited with 0: Refused for a killed script or an exit code that `texts` lists,
 * otherwise Error.
 */
export function throwUnlessSucceeded(result: JobResult, texts: JobRefusals): void {
  if (result.exitCode === 0) return;
  const refusal = texts[result.exitCode] ?? PEBBLEDB_REFUSALS[result.exitCode];
  const facts = JSON.stringify(result.facts);
  if (wasKilled(result))
    throw new Refused(
      `the Job was killed (exit code ${result.exitCode}: ${facts}), ${TOO_LITTLE_MEMORY}`,
      "F17",
      ["Give it more memory:", setConfig({ "jobResources.limits.memory": "2Gi" })],
    );
  if (refusal === undefined) throw new Error(`the Job ended with exit code ${result.exitCode}: ${facts}`);
  const [text, hazard, remedy] = refusal;
  throw new Refused(
    `${text} (${describeShortage(result) || facts})`,
    hazard,
    "neededInodes" in result.facts ? [MORE_INODES, ...partsOf(remedy ?? [])] : remedy,
  );
}

const MORE_INODES =
  "Each file and folder takes one inode. On ext4 and XFS, the number of inodes grows in proportion to the size of the volume, so enlarge its PersistentVolumeClaim even if it has enough free bytes.";

/** Describes the bytes and inodes that a script found missing on the volume. The text is empty if there are none. */
function describeShortage({ facts }: JobResult): string {
  const number = (name: string): string => Number(facts[name]).toLocaleString("en-US");
  return Object.entries({ KiB: "KiB", Inodes: "inodes" })
    .filter(([key]) => `free${key}` in facts && `needed${key}` in facts)
    .map(
      ([key, unit]) => `${number(`free${key}`)} ${unit} are free, and ${number(`needed${key}`)} are needed`,
    )
    .join("; ");
}

const TOO_LITTLE_MEMORY =
  "most likely because it needs more memory than its limit, which comes from openbao-migration:jobResources or, if that is not set, from a " +
  "LimitRange of the namespace";

/** Returns true if the script, or a process that it started, was killed. */
function wasKilled({ exitCode, facts }: JobResult): boolean {
  return exitCode === EXIT_KILLED || facts["why"] === "killed";
}

/**
 * Returns true if a Job whose work folder is in memory ran out of memory: it was killed, or the work folder
 * was full.
 */
export function ranOutOfMemory(result: JobResult): boolean {
  return wasKilled(result) || result.facts["why"] === "no space left";
}

/** The refusal for a script that finds the lock of a killed `bao operator migrate`. */
export const MIGRATION_LOCK: JobRefusals[number] = [
  "the file storage has a migration lock, because an earlier storage migration was killed. While the lock exists, the server cannot start again, and the data cannot be migrated",
  "I14",
  [
    "Make sure that no storage migration is running. Then clear the lock, adding the -config flag that the killed command had:",
    baoCommand("operator", "migrate", "-reset"),
  ],
];

/** The refusal for a script that finds no keyring. */
export const NO_STORE: [text: string, hazard: string] = [
  "no initialised store was found on the data volume, in the folder that the server's config has named",
  "I18",
];

/** The refusal for a script that reports that its image lacks a tool. */
export const MISSING_TOOL: [text: string, hazard: string] = [
  "the Job's image lacks a tool that its script needs (the tool's name follows). Nothing was changed. Set openbao-migration:jobImage to an image that " +
    "has it, such as quay.io/openbao/openbao with the server's version",
  "F82",
];

/** The refusal for a script that lacks the permission to enter a folder of the old store. */
export const INACCESSIBLE_FOLDER: [text: string, hazard: string] = [
  "the user that OpenBao runs as has no permission to enter a folder of the volume, because the folder belongs to another " +
    "user. Nothing was changed. Make OpenBao's user the owner of that folder",
  "F20",
];

/**
 * Returns the script's result from the pod's status, as soon as its container has ended. The Job's status
 * follows two seconds later (seen with Kubernetes 1.34, whose controller counts pods once a second), which
 * during the copy to Raft would be two more seconds of outage. If the container ends without a result, this
 * function keeps waiting, and the caller gets the cause from the Job's status.
 */
export async function waitForScriptResult(
  kube: KubeReader,
  namespace: string,
  job: KubeObject,
  wait: WaitLimits,
): Promise<JobResult> {
  const selector = podSelector(job);
  const hasEnded = (pod: V1Pod | undefined) => scriptResult(pod) !== undefined;
  const what = `the script of Job ${job.metadata?.name} to end`;
  const pod = await kube.waitFor<V1Pod & KubeObject>(podsPath(namespace), selector, hasEnded, {
    ...wait,
    what,
  });
  return scriptResult(pod)!;
}

/**
 * Returns the script's result from the last line of its log. That is the fastest source: the pod's status
 * shows the end of the container up to a second later, because the kubelet polls once a second.
 * @param onLine receives each line of the log. If the log has to be read again, it receives lines twice.
 * @throws if the log cannot be read, or the wait was aborted. The result is then still in the pod's status.
 */
export async function waitForLoggedResult(
  ctx: StepContext,
  pod: V1Pod | undefined,
  onLine: (line: string) => void,
  wait: Required<WaitLimits>,
): Promise<JobResult> {
  const log = `${podsPath(ctx.input.namespace)}/${pod?.metadata?.name}/log`;
  let result: JobResult | undefined;
  const handleLine = (line: string): boolean => {
    onLine(line);
    const [, exitCode, message] = /^@result (\d+) (.*)$/.exec(line) ?? [];
    const facts = parseFacts(message);
    if (facts !== undefined) result = { exitCode: Number(exitCode), facts };
    return result === undefined;
  };
  for (;;) {
    try {
      await ctx.kube.lines(log, { container: SCRIPT_CONTAINER, follow: "true" }, handleLine, wait);
    } catch (error) {
      if (!isTransient(error)) throw error;
    }
    if (result !== undefined) return result;
    // The connection may close before a long copy ends. So read the log again, until the caller sees the pod
    // end and aborts.
    await delay(LOG_RETRY_MS, undefined, { signal: wait.signal });
  }
}

export function hasScriptStarted(pod: V1Pod | undefined): boolean {
  const { running, terminated } = scriptState(pod) ?? {};
  return running !== undefined || terminated !== undefined;
}

/**
 * Returns true if the Job's pod has a second container, such as an injected proxy, which keeps running after
 * the script has ended.
 */
export async function hasSidecar({ kube, input }: StepContext, job: KubeObject): Promise<boolean> {
  const pods = await kube.list<V1Pod & KubeObject>(podsPath(input.namespace), podSelector(job));
  return pods.some(({ spec }) => (spec?.containers.length ?? 0) > 1);
}

/**
 * Returns the state of the script's container. It is found by name, because an admission webhook may have
 * inserted another container before it.
 */
function scriptState(pod: V1Pod | undefined): V1ContainerState | undefined {
  return pod?.status?.containerStatuses?.find(({ name }) => name === SCRIPT_CONTAINER)?.state;
}

function scriptEnd(pod: V1Pod | undefined): V1ContainerStateTerminated | undefined {
  return scriptState(pod)?.terminated;
}

function scriptResult(pod: V1Pod | undefined): JobResult | undefined {
  const ended = scriptEnd(pod);
  const facts = parseFacts(ended?.message);
  return ended === undefined || facts === undefined ? undefined : { exitCode: ended.exitCode, facts };
}

/**
 * Returns the result of a Job that has ended.
 * @throws Error if its container never ended, or exited with 0 but wrote no result
 */
export async function readJobResult(
  kube: KubeReader,
  namespace: string,
  job: V1Job & KubeObject,
): Promise<JobResult> {
  const name = job.metadata?.name;
  const pods = await kube.list<V1Pod & KubeObject>(podsPath(namespace), podSelector(job));
  const state = pods.map(scriptEnd).find((ended) => ended !== undefined);
  if (state === undefined) {
    const conditions = job.status?.conditions;
    // Kubernetes gives the conditions FailureTarget and Failed the same reason and message.
    const reasons = new Set(conditions?.map((c) => `${c.reason}: ${c.message}`));
    const conditionText = [...reasons].join("; ") || "no condition";
    throw new Error(
      `Job ${name} left no result (${conditionText}). The next run checks the volume and repeats what is missing`,
    );
  }
  const facts = parseFacts(state.message);
  // Exit status 0 alone does not prove success, because a script that was cut short can exit with 0, too.
  if (facts === undefined && state.exitCode === 0) {
    throw new Error(
      `Job ${name} ended with exit status 0, but its script did not finish, so its work does not count. Anything that the script has logged is in this run's output. The next run checks the volume and repeats what is missing [F16]`,
    );
  }
  return {
    exitCode: state.exitCode,
    facts: facts ?? { message: (state.message ?? "none").slice(0, 300) },
  };
}

export function parseFacts(message: string | undefined): Record<string, unknown> | undefined {
  try {
    const facts: unknown = JSON.parse(message ?? "");
    return typeof facts === "object" && facts !== null ? (facts as Record<string, unknown>) : undefined;
  } catch {
    return undefined;
  }
}

/**
 * Reports the progress of a Job's script, which logs `@total N` once and `@copied N` every few seconds. If the
 * log is read again from its start, no progress is reported twice.
 * @returns a function to call with each line of the Job's log
 */
export function showProgress(log: (line: string) => void): (line: string) => void {
  const started = performance.now();
  let total = 0;
  let last = 0;
  return (line) => {
    const [, what, number] = /^@(total|copied) (\d+)$/.exec(line) ?? [];
    if (what === "total") total = Number(number);
    // The total counts the old store. The copy also writes Raft's TLS keyring and any repaired mount tables.
    const copied = total > 0 ? Math.min(Number(number), total) : Number(number);
    if (what !== "copied" || copied <= last) return;
    last = copied;
    log(progressLine(last, total, (performance.now() - started) / 1000));
  };
}

/** Formats a line such as "1200 of 5000 storage entries copied, about 7 s left". */
function progressLine(copied: number, total: number, seconds: number): string {
  const left =
    copied > 0 && total > copied ? `, about ${Math.ceil((seconds / copied) * (total - copied))} s left` : "";
  return `${copied} of ${total > 0 ? total : "?"} storage entries copied${left}`;
}
