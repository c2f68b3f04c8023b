import { migrateConfigs } from "../jobs/migrateConfigs.ts";
import { FEWER_COLLECTIONS, fitsMemory, trialJob } from "../jobs/stepJobs.ts";
import type { TrialPod } from "../jobs/trialPod.ts";
import { pluginConfig, trialConfig } from "../openbao/config/loopbackConfig.ts";
import { repairMountTables } from "../openbao/mountTables.ts";
import type { UnsealKey } from "../openbao/keys/keySecret.ts";
import { sealStatusIfUp } from "../openbao/openBaoStatus.ts";
import { newestProof, type UnsealMethod } from "../openbao/keys/unsealMethod.ts";
import type { OpenBao } from "../openbao/openBaoClient.ts";
import { type Mount, listMounts } from "../openbao/passiveEngines.ts";
import { largestFile, maxEntryBytes } from "../run/entrySize.ts";
import type { Facts, StepContext } from "../run/step.ts";
import { unsealTestServer } from "./testServerPod.ts";
import {
  sealTestServer,
  planTestServerPod,
  runTestServer,
  type TestServerRun,
  type RunningTestPod,
  type RunningTestServer,
  type TestPodContent,
} from "./testServer.ts";
import { readUnsealMethod } from "./unseal/unseal.ts";
import { provenKey } from "./unseal/provenKey.ts";
import type { Credential } from "../openbao/keys/concealed.ts";
import type { ConfigTrial } from "./configTrial.ts";
import { headlessService } from "../chart/objects.ts";
import { readState, resultOf, oldStoreOf } from "../run/state/readState.ts";

const KEEP_ALIVE_MS = 20_000;
/** Above this size, the trial trades memory for time as the cutover does. Below it, the test server's memory matters more. */
const MANY_ENTRIES = 10_000;

/** The start of the test server on which the entries of the unloaded mounts are opened. It comes before the control. */
const UNLOADED_START = 4;

type Read<T> = (bao: OpenBao, token: Credential) => Promise<T>;

/** The test of whether a new pod has the files that it needs to be the leader. */
export interface LeadTest {
  readonly newServer: TrialPod["newServer"];
  /** True if the Job downloads the declared plugins in place of the test server. */
  readonly downloadsPlugins: boolean;
  /** The lines for jobs/testFiles.sh. */
  readonly fileTests: readonly string[];
  /** Is called before anybody has to unseal the test server. */
  judgeFiles(pod: TestPodContent): void;
  /** Is called if the test server has exited, with its last message. */
  judgeExit(pod: TestPodContent, said: string): Promise<void>;
  /** Is called at the first start of the test server. */
  judgeMounts(running: RunningTestPod, token: Credential): Promise<void>;
}

export interface TrialOptions<T> {
  /** @default the test server sees the first server's data volume, and no file is tested */
  readonly lead?: LeadTest;
  /** The Kubernetes node that has the data volume. */
  readonly node: string | undefined;
  /** The storage paths of the mounts whose data may be included in the test copy. */
  readonly quiet: readonly string[];
  /** Opens the storage entries on a test server that has the raw endpoint. @default they are not opened */
  readonly open?: (bao: OpenBao, token: Credential, only?: readonly Mount[]) => Promise<void>;
  /** The mounts whose entries are opened on a further test server, which does not load those mounts. @default none */
  readonly unloaded?: readonly Mount[];
  /** The config that the server is expected to get on Raft, which OpenBao judges first. @default none */
  readonly raftConfig?: ConfigTrial | undefined;
  /** Reads the test server, on Raft at its second start, and on the old storage for the control. */
  readonly read: Read<T>;
  /** Decides from what was read on Raft whether the control is unsealed and read, too. */
  readonly needsControl: (migrated: T, unsealMethod: UnsealMethod) => Promise<boolean>;
}

export interface TrialResult<T> {
  readonly facts: Facts<"trial">;
  readonly migrated: T;
  /** What the same frozen state contains when it stays on the old storage. */
  readonly control?: T;
}

/**
 * Runs the trial migration, without changing the real server. A Job migrates a copy of the old store to
 * Raft, and starts a test server on it twice. After the first start, the mount tables are repaired if this
 * OpenBao version needs that. The second start shows how every later start will behave, and opens the storage entries. The
 * last start serves the same copy from the old storage, as the control.
 * @throws Refused with the test server's own error message if it cannot start on the copy
 */
export async function runTrialMigration<T>(
  ctx: StepContext<"trial">,
  options: TrialOptions<T>,
): Promise<TrialResult<T>> {
  const copy = await planCopy(ctx, options, "trial");
  const { unsealMethod } = copy;
  const { facts, found } = await runTestServer(ctx, copy, async (running) => {
    const testedKey = unsealMethod === "secret" ? await provenKey(ctx) : undefined;
    const key = () => (testedKey === undefined ? provenKey(ctx) : Promise.resolve(testedKey));
    const during = await createStartHandler(ctx, copy, running, key);
    await running.waitForLogLine("@start 1", ctx.input.copyTimeoutSeconds);
    options.lead?.judgeFiles(running);
    const repaired = await during(1, async (bao, token) => {
      await options.lead?.judgeMounts(running, token);
      return repairMountTables(bao, token, await liveMounts(ctx, token));
    });
    const migrated = await during(2, openAndRead(options));
    const { open, unloaded = [] } = options;
    if (open !== undefined && unloaded.length > 0)
      await during(UNLOADED_START, (bao, token) => open(bao, token, unloaded));
    await running.waitForLogLine("@start 3", ctx.input.copyTimeoutSeconds);
    if (!(await keepingAlive(running, options.needsControl(migrated, unsealMethod))))
      return { repaired, migrated };
    await unsealTestServer(ctx, running.pod, key, copy.port);
    return { repaired, migrated, control: await options.read(running.bao, await ctx.token()) };
  });
  const { store, terms, version } = newestProof(await readState(ctx))?.observed ?? {};
  const recordedMethod = unsealMethod === "secret" ? undefined : unsealMethod;
  const { repaired, ...read } = found;
  return { facts: { ...facts, repaired, opener: recordedMethod, store, terms, version }, ...read };
}

/** Returns the mounts of the real server, if it is active on a database. A server on file storage misplaces no mount. */
async function liveMounts(ctx: StepContext, token: Credential): Promise<Mount[] | undefined> {
  if (!(await oldStoreOf(ctx)).kind.isDatabase) return undefined;
  const bao = ctx.bao(`${ctx.input.release}-0`);
  const status = await sealStatusIfUp(bao).catch(() => undefined);
  return status?.sealed === false ? listMounts(bao, token) : undefined;
}

/** Starts only the control, in order to read the old store as it is now, without the real server. */
export async function readControl<T>(
  ctx: StepContext<"trial">,
  options: Omit<TrialOptions<T>, "needsControl">,
): Promise<{ readonly facts: Facts<"trial">; readonly found: T }> {
  const copy = await planCopy(ctx, options, "control");
  return runTestServer(ctx, copy, async ({ pod, bao, waitForLogLine }) => {
    await waitForLogLine("@start 3", ctx.input.copyTimeoutSeconds);
    await unsealTestServer(ctx, pod, () => provenKey(ctx), copy.port);
    return openAndRead(options)(bao, await ctx.token());
  });
}

function openAndRead<T>({ open, read }: Pick<TrialOptions<T>, "open" | "read">): Read<T> {
  return async (bao, token) => {
    await open?.(bao, token);
    return read(bao, token);
  };
}

/** Waits for other work, and meanwhile polls the test server, because the Job stops a server that gets no requests. */
async function keepingAlive<T>({ bao }: RunningTestServer, work: Promise<T>): Promise<T> {
  const timer = setInterval(() => void sealStatusIfUp(bao).catch(() => undefined), KEEP_ALIVE_MS);
  return work.finally(() => clearInterval(timer));
}

async function planCopy<T>(
  ctx: StepContext<"trial">,
  options: Omit<TrialOptions<T>, "needsControl">,
  starts: "trial" | "control",
): Promise<TestServerRun> {
  const { input } = ctx;
  const { release } = input;
  const { newServer, downloadsPlugins = false, fileTests = [] } = options.lead ?? {};
  const [{ source, trial, ...pod }, migration, copied] = await Promise.all([
    readUnsealMethod(ctx).then((method) => planTestServerPod(ctx, method, newServer)),
    readState(ctx),
    resultOf(ctx, "file-copy"),
  ]);
  const server = {
    path: "/scratch/raft",
    nodeId: `${release}-0`,
    address: `${release}-0.${headlessService(release)}:8201`,
    port: pod.port,
    maxEntryBytes: maxEntryBytes(largestFile(migration)),
    hasPlugins: downloadsPlugins,
  };
  const memory = fitsMemory(copied?.observed);
  const isLarge = Number(copied?.observed.entries) > MANY_ENTRIES;
  // The raw storage endpoint gives a root token every key, so a start has it only to repair the mount tables or to open the
  // entries. The control of a whole trial does neither.
  const opens = options.open !== undefined;
  const onRaft = trialConfig(source, { ...server, rawStorage: opens });
  const job = trialJob(input, {
    unsealMethod: pod.unsealMethod,
    trial,
    files: {
      ...migrateConfigs(release, server.maxEntryBytes),
      quiet: options.quiet.map((path) => `${path}\n`).join(""),
      unloaded: (options.unloaded ?? []).map(({ storage }) => `${storage}\n`).join(""),
      tests: fileTests.map((test) => `${test}\n`).join(""),
    },
    secretFiles: {
      ...(downloadsPlugins && { "plugins.hcl": pluginConfig(source) }),
      ...options.raftConfig?.secretFiles,
      "start-1.hcl": trialConfig(source, { ...server, rawStorage: true }),
      "start-2.hcl": onRaft,
      "start-3.hcl": trialConfig(source, {
        ...server,
        path: "/scratch/file",
        oldStorage: (await oldStoreOf(ctx)).kind.type,
        rawStorage: opens && starts === "control",
      }),
      [`start-${UNLOADED_START}.hcl`]: onRaft,
    },
    env: {
      TRIAL_ADDRESS: `127.0.0.1:${server.port}`,
      ...(starts === "control" && { ONLY_CONTROL: "yes" }),
      ...(memory && isLarge && FEWER_COLLECTIONS),
    },
    memory,
    node: options.node,
  });
  const explainExit = options.lead?.judgeExit.bind(options.lead);
  return { name: "trial", job, ...pod, isDeletedEarly: true, explainExit };
}

/**
 * Waits for start number `start` of the test server, unseals the server, runs `work` on it, and seals it
 * again.
 */
type StartHandler = <R>(start: number, work: Read<R>) => Promise<R>;

/**
 * Returns a function that handles one start of the test server: it unseals the server, runs a callback, and
 * seals the server again.
 * @param key reads the unseal key from the key Secret. It is only called if that Secret is the unseal method
 */
export async function createStartHandler(
  ctx: StepContext,
  { port }: TestServerRun,
  running: RunningTestServer,
  key: () => Promise<UnsealKey>,
): Promise<StartHandler> {
  const { pod, bao, waitForLogLine } = running;
  const token = await ctx.token();
  return async (start, work) => {
    await waitForLogLine(`@start ${start}`, ctx.input.copyTimeoutSeconds);
    await unsealTestServer(ctx, pod, key, port);
    const result = await work(bao, token);
    await sealTestServer(ctx, running, start);
    return result;
  };
}
