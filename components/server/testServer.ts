// Runs an isolated OpenBao test server on a copy of the data. The server runs in a Job whose pod is derived
// from the real server's pod, and it listens only on loopback. The trial migration, the rollback trial and
// the restore drill of a snapshot use it.
import type { V1StatefulSet } from "@kubernetes/client-node";
import { setTimeout as delay } from "node:timers/promises";
import { textAt, textsAt } from "../cluster/fields.ts";
import { serverContainer } from "../cluster/serverContainer.ts";
import {
  MISSING_TOOL,
  ranOutOfMemory,
  throwUnlessSucceeded,
  type JobResult,
  NO_STORE,
} from "../jobs/jobResult.ts";
import { removeOwnJob, runJob, type NodeJob } from "../jobs/nodeJob.ts";
import { configTrialJob, TRIAL, withLessMemory } from "../jobs/stepJobs.ts";
import { helperContainers, neededContainers } from "../jobs/trialContainers.ts";
import { isUnusedClaim, trialServerPort, prefixedName, type TrialPod } from "../jobs/trialPod.ts";
import type { ServerConfig } from "../openbao/config/configBlocks.ts";
import { trialSettings } from "../openbao/config/loopbackConfig.ts";
import type { UnsealMethod } from "../openbao/keys/unsealMethod.ts";
import { OpenBaoUnreachable, type OpenBao } from "../openbao/openBaoClient.ts";
import { health, sealStatusIfUp, unexpected, unseal } from "../openbao/openBaoStatus.ts";
import { Refused, type StepContext } from "../run/step.ts";
import { until } from "../run/until.ts";
import { waitForTestServerPod, podOfJob } from "./testServerPod.ts";
import { AGAIN_ON_DISK } from "./outOfMemory.ts";
import { INSTALL_SEAL, SEAL_MISSING } from "./podTrouble.ts";
import { serverConfig } from "./renderedConfig.ts";
import { setConfig } from "../config/commands.ts";
import { conceal, type Concealed } from "../openbao/keys/concealed.ts";
import { readStatefulSet } from "./serverPods.ts";
import { listServices } from "./endpoints.ts";
import { refuseRejectedConfig, type ConfigTrial } from "./configTrial.ts";

/** The Job's exit code if the test server exited unexpectedly. */
const SERVER_ENDED = 28;
/** The Job's exit code if auto-unseal of the test server failed. */
const SEAL_OUT_OF_REACH = 27;
/** How long to wait for the Job to report why its test server stopped responding. */
const LAST_LINE_MS = 15_000;
/** The Job's log is followed in this process, so looking for a line sends no request. */
const LOG_POLL_MS = 50;

const FACTS = "@facts ";
const UNTOUCHED = "The real server was not touched, and no data was migrated";

/** The settings for the pod that runs a test server on a copy of the data. */
export interface TestServerPod {
  /** The real server's config. */
  readonly source: ServerConfig;
  readonly trial: TrialPod;
  readonly unsealMethod: UnsealMethod;
  readonly port: number;
  /**
   * The names of the real server's sidecars and init containers, split into those that the test pod runs and
   * those that it leaves out.
   */
  readonly containers: Record<"run" | "leftOut", readonly string[]>;
  /** The names of the server's volumes that the test server does not have. */
  readonly unmounted: readonly string[];
}

/** Describes one run of a test server on a copy of the data. */
export interface TestServerRun extends Pick<
  TestServerPod,
  "unsealMethod" | "port" | "containers" | "unmounted"
> {
  /** The name of this test in messages. */
  readonly name: "trial" | "rollback trial" | "drill";
  readonly job: NodeJob;
  /**
   * If true, the Job has no work left after the last start of its server, so it is deleted while that server
   * is still running. Its result is what it has logged after "@facts". @default false
   */
  readonly isDeletedEarly?: boolean;
  /** The init containers that have failed or hung in an earlier attempt. @default none */
  readonly failedInits?: readonly string[];
  /** Throws a better refusal, if it knows why the test server has exited with this message. @default none */
  readonly explainExit?: ((pod: TestPodContent, said: string) => Promise<void>) | undefined;
}

/** A running test server on a copy of the data. */
export interface RunningTestServer {
  readonly pod: string;
  readonly bao: OpenBao;
  /**
   * Waits until the Job logs `line`. The Job logs "@start N" when it has started its server, and "@open N"
   * when it has seen that the server is unsealed.
   */
  readonly waitForLogLine: (line: string, seconds: number) => Promise<unknown>;
}

export type RunningTestPod = RunningTestServer & TestPodContent;

/** What the pod of a test server has, compared with a real server's pod. */
export interface TestPodContent {
  /** The server's sidecars and init containers that do not run in this pod. */
  readonly leftOut: readonly string[];
  /** Those of them that are left out because they have failed or hung in an earlier attempt. */
  readonly failedInits: readonly string[];
  /** The server's volumes that the test server does not have. */
  readonly unmounted: readonly string[];
  readonly hasLogged: (line: string) => boolean;
}

/** The refusal of a test that a working test server has failed. The Job has no result that could explain it. */
export class TestFailed extends Refused {}

export async function planTestServerPod(
  ctx: StepContext<"trial">,
  unsealMethod: UnsealMethod,
  newServer?: TrialPod["newServer"],
): Promise<TestServerPod> {
  const [source, set, services] = await Promise.all([
    serverConfig(ctx),
    readStatefulSet(ctx),
    listServices(ctx),
  ]);
  const trial: TrialPod = {
    autoUnseal: unsealMethod === "itself",
    config: trialSettings(source),
    containers: ctx.input.trial?.containers,
    services: services.map(({ spec }) => spec?.selector ?? {}),
    newServer,
  };
  return {
    source,
    trial,
    unsealMethod,
    port: trialServerPort(set, trial),
    containers: splitContainers(set, trial),
    unmounted: (serverContainer(set.spec?.template.spec?.containers)?.volumeMounts ?? [])
      .filter((mount) => isUnusedClaim(set, trial, mount))
      .map(({ name }) => name),
  };
}

/**
 * Initialises and unseals the empty test server on which a snapshot will be restored. The new keys never
 * leave this process, and are useless once the snapshot has replaced the server's data.
 * @returns the root token of the empty server
 */
export async function initEmptyServer(
  { input: { podTimeoutSeconds } }: StepContext,
  { pod, bao, waitForLogLine }: RunningTestServer,
  start: number,
): Promise<Concealed> {
  const waitUntil = (what: string, condition: () => Promise<boolean>) =>
    until(`the empty test server in ${pod} to ${what}`, podTimeoutSeconds, async () =>
      (await condition()) ? { value: true } : { seen: "not yet" },
    );
  await waitForLogLine(`@start ${start}`, podTimeoutSeconds);
  await waitUntil("answer", async () => (await sealStatusIfUp(bao)) !== undefined);
  const body = { secret_shares: 1, secret_threshold: 1 };
  const reply = await bao.request("PUT", "/v1/sys/init", { body, timeoutMs: podTimeoutSeconds * 1000 });
  const [token, [key]] = [textAt(reply.body, "root_token"), textsAt(reply.body, "keys_base64")];
  if (token === undefined || key === undefined)
    throw unexpected(bao, "the initialisation of the empty test server", reply);
  await unseal(bao, conceal(key));
  await waitUntil("be active", async () => (await health(bao)) === 200);
  await waitForLogLine(`@open ${start}`, podTimeoutSeconds);
  return conceal(token);
}

/**
 * Seals the test server. That is the signal for the Job to stop the server and to continue with its next
 * phase.
 */
export async function sealTestServer(
  ctx: StepContext,
  { bao, waitForLogLine }: RunningTestServer,
  start: number,
): Promise<void> {
  const token = await ctx.token();
  await waitForLogLine(`@open ${start}`, ctx.input.podTimeoutSeconds);
  // Ignore a lost connection: the Job may stop the server as soon as it begins to seal, before it has
  // responded. The Job also stops a server that receives no requests.
  const reply = await bao.request("PUT", "/v1/sys/seal", { token }).catch((error: unknown) => {
    if (!(error instanceof OpenBaoUnreachable)) throw error;
  });
  if (reply !== undefined && reply.status >= 300)
    throw unexpected(bao, "the request to seal the test server", reply);
}

function splitContainers({ spec }: V1StatefulSet, trial: TrialPod): TestServerRun["containers"] {
  const names = (found: ReturnType<typeof helperContainers>) =>
    [...found.inits, ...found.sidecars].map(({ name }) => name);
  const all = names(helperContainers(spec?.template.spec));
  const run = names(neededContainers(spec?.template.spec, trial));
  return { run, leftOut: all.filter((name) => !run.includes(name)) };
}

/**
 * Runs the Job of a test server, while the callback `starts` unseals and reads that server. If the Job runs
 * out of memory, it is rerun with its files on the node's disk. If an init container fails or hangs in the
 * test pod, the Job is rerun without that container.
 */
export async function runTestServer<T>(
  ctx: StepContext<"trial">,
  copy: TestServerRun,
  starts: (running: RunningTestPod) => Promise<T>,
): Promise<{ readonly facts: JobResult["facts"]; readonly found: T }> {
  const { job, containers } = copy;
  if (containers.run.length + containers.leftOut.length > 0) ctx.log(describeContainers(copy));
  // Remove the Job of an interrupted run first, because its pod would be mistaken for the new one.
  await removeOwnJob(ctx, job.name);
  const loggedLines = new Set<string>();
  const ended = runJob(ctx, job, (line) => void loggedLines.add(line));
  const over = new AbortController();
  const opened = waitForRunningCopy(ctx, copy, loggedLines, over.signal).then(starts);
  let next: TestServerRun;
  try {
    const done = opened.then(
      (): JobResult | Promise<JobResult> =>
        copy.isDeletedEarly === true ? { exitCode: 0, facts: loggedFacts(loggedLines) } : ended,
      (error: unknown) => jobFailureOrThrow(error, ended),
    );
    const end = await Promise.race([ended, done]).catch((error: unknown) =>
      withoutStuckInit(ctx, copy, error),
    );
    for (const line of loggedLines)
      if (line.startsWith("@said ")) ctx.log(`the server of the ${copy.name}: ${line.slice(6)}`);
    if ("job" in end) {
      next = end;
    } else if (job.memory === true && ranOutOfMemory(end)) {
      ctx.log(AGAIN_ON_DISK);
      next = { ...copy, job: withLessMemory(job) };
    } else {
      refuseRejectedConfig(ctx, end);
      if (end.exitCode === SERVER_ENDED)
        await copy.explainExit?.(contentOf(copy, loggedLines), String(end.facts["said"]));
      refuseFailed(ctx, end, copy);
      return { facts: { ...end.facts, onDisk: job.memory === true ? undefined : true }, found: await opened };
    }
  } finally {
    over.abort();
    for (const one of [opened, ended]) one.catch(() => undefined);
    await removeOwnJob(ctx, job.name);
  }
  return runTestServer(ctx, next, starts);
}

/**
 * Lets OpenBao judge a server config, in a pod without the server's sidecars and init containers.
 * @throws Refused if OpenBao does not accept it
 */
export async function runConfigTrial(ctx: StepContext, { secretFiles }: ConfigTrial): Promise<void> {
  const services = (await listServices(ctx)).map(({ spec }) => spec?.selector ?? {});
  const job = configTrialJob(ctx.input, {
    secretFiles,
    trial: { autoUnseal: false, containers: [], services },
  });
  const result = await runJob(ctx, job).finally(() => removeOwnJob(ctx, job.name));
  refuseRejectedConfig(ctx, result);
  throwUnlessSucceeded(result, {});
}

function loggedFacts(lines: ReadonlySet<string>): JobResult["facts"] {
  const line = [...lines].find((one) => one.startsWith(FACTS));
  return line === undefined ? {} : (JSON.parse(line.slice(FACTS.length)) as JobResult["facts"]);
}

function describeContainers({ name, containers: { run, leftOut } }: TestServerRun): string {
  return `Of the server's sidecars and init containers, the ${name} runs ${run.join(", ") || "none"}, and leaves out ${leftOut.join(", ") || "none"}`;
}

/**
 * Returns the settings for another attempt without the init container that kept the test server from
 * starting.
 * @throws `error` if no init container was the cause
 */
async function withoutStuckInit(
  ctx: StepContext,
  { job, containers, ...copy }: TestServerRun,
  error: unknown,
): Promise<TestServerRun> {
  // A refusal has another cause, for example that somebody has resumed the paused release.
  if (error instanceof Refused) throw error;
  const pod = await podOfJob(ctx, job.name).catch(() => undefined);
  const isNative = (name: string) => helperContainers(pod?.spec).sidecars.some((one) => one.name === name);
  const stuck = pod?.status?.initContainerStatuses?.find(
    ({ name, state }) =>
      !isNative(name) && (state?.running !== undefined || (state?.terminated?.exitCode ?? 0) !== 0),
  );
  const name = containers.run.find((one) => one === stuck?.name || prefixedName(one) === stuck?.name);
  if (name === undefined || job.trial === undefined) throw error;
  const code = stuck?.state?.terminated?.exitCode;
  const where = job.trial.newServer
    ? "which has the empty volumes of a new server"
    : "where it may not write to the server's volumes";
  ctx.log(
    `the server's init container "${name}" ${code === undefined ? "did not end" : `ended with exit code ${code}`} in the pod of the ${copy.name}, ${where}. The ${copy.name} runs again without it`,
  );
  const run = containers.run.filter((one) => one !== name);
  return {
    ...copy,
    job: { ...job, trial: { ...job.trial, containers: run } },
    containers: { run, leftOut: [...containers.leftOut, name] },
    failedInits: [...(copy.failedInits ?? []), name],
  };
}

/**
 * Waits briefly for the Job's result after a request to the test server has failed. A crashed server only
 * shows up as a broken connection, while the Job's result has the cause. Rethrows `error` unless the Job has
 * failed.
 */
async function jobFailureOrThrow(error: unknown, ended: Promise<JobResult>): Promise<JobResult> {
  if (error instanceof TestFailed) throw error;
  const result = await Promise.race([ended, delay(LAST_LINE_MS, undefined)]);
  if (result === undefined || result.exitCode === 0) throw error;
  return result;
}

/**
 * Waits until the Job's pod is running, and returns a handle for its test server.
 * @param loggedLines the lines that the Job has logged so far
 * @param over aborts the waits for log lines
 */
async function waitForRunningCopy(
  ctx: StepContext,
  copy: TestServerRun,
  loggedLines: ReadonlySet<string>,
  over: AbortSignal,
): Promise<RunningTestPod> {
  const { name, job, port } = copy;
  const pod = await waitForTestServerPod(ctx, job.name);
  const findLine = (line: string) => {
    over.throwIfAborted();
    return Promise.resolve(
      loggedLines.has(line) ? { value: true } : { seen: [...loggedLines].at(-1) ?? "nothing" },
    );
  };
  const waitForLogLine = (line: string, seconds: number) =>
    until(`the ${name}'s Job to log "${line}"`, seconds, () => findLine(line), LOG_POLL_MS);
  return { pod, bao: ctx.bao(pod, port), waitForLogLine, ...contentOf(copy, loggedLines) };
}

function contentOf(
  { containers, unmounted, failedInits = [] }: TestServerRun,
  loggedLines: ReadonlySet<string>,
): TestPodContent {
  return { leftOut: containers.leftOut, failedInits, unmounted, hasLogged: (line) => loggedLines.has(line) };
}

function refuseFailed({ input }: StepContext<"trial">, result: JobResult, copy: TestServerRun): void {
  const { start, said } = result.facts;
  if (SEAL_MISSING.test(String(said))) {
    throw new Refused(
      `the image of the ${copy.name} does not support the seal type that the server config uses. The server's message: ${String(said)}. ${UNTOUCHED}`,
      "F77",
      INSTALL_SEAL,
    );
  }
  if (
    result.exitCode === SEAL_OUT_OF_REACH ||
    (copy.unsealMethod === "itself" && /\bseal\b/i.test(String(said)))
  ) {
    const { run, leftOut } = copy.containers;
    const helpers = [
      `${describeContainers(copy)}. If the seal needs a container that was left out, list every container that has to run. This command lists all of them:`,
      setConfig({ trial: JSON.stringify({ ...input.trial, containers: [...run, ...leftOut] }) }),
    ];
    throw new Refused(
      `the server of the ${copy.name} could not unseal itself. Its message: ${String(said)}. ${UNTOUCHED}`,
      "F77",
      [
        "First make sure that the seal's key exists: the real server needs it at its next start, too. If the key exists, the test server cannot reach it.",
        ...(copy.job.trial?.newServer
          ? [
              "Like every new server, the test server has empty volumes. If the key comes from the first server's volume, mount it from a Secret instead.",
            ]
          : []),
        ...(leftOut.length === 0 ? [] : helpers),
        `A NetworkPolicy or a cloud identity may allow only the real server's pods, by a label that the test pod lacks because Services select on it. Also allow the pod with the label app=${TRIAL}.`,
      ],
    );
  }
  if (result.exitCode === SERVER_ENDED && said !== undefined) {
    throw new Refused(
      `OpenBao cannot start with this data${copy.name === "rollback trial" || (copy.name === "trial" && start === 3) ? "" : " on Raft"}: in the ${copy.name}, which uses a copy, the server exited during start number ${String(start)}. Its message: ${String(said)}. ` +
        `${UNTOUCHED}. Fix the problem that the message describes`,
      "I11",
      String(said).includes("Error downloading plugins")
        ? `The real server needs the registry at its next start, too. If a NetworkPolicy allows only its pods to reach it, also allow the pod with the label app=${TRIAL}.`
        : [],
    );
  }
  throwUnlessSucceeded(result, {
    21: [
      "a client has just written an entry to Raft whose name cannot be a file name. Run the same command again to see which entry it is",
      "F78",
    ],
    22: NO_STORE,
    24: [
      `the volume has no room for ${copy.name === "trial" ? "the trial's copy of the old store" : "the new store"}. Enlarge the volume`,
      "F33",
    ],
    26: [
      `it is not proven that the storage entries of your plugins open on Raft, because a mount was not found in the copy's mount tables. Somebody may just have changed the mounts, so run the same command again. ${UNTOUCHED}`,
      "F119",
    ],
    29: MISSING_TOOL,
  });
}
