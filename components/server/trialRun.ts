import { migrateConfigs } from "../jobs/migrateConfigs";
import { fitsMemory, trialJob } from "../jobs/stepJobs";
import { trialConfig } from "../openbao/config/loopbackConfig";
import { repairMountTables } from "../openbao/mountTables";
import type { UnsealKey } from "../openbao/keys/keySecret";
import { newestProof } from "../openbao/keys/unsealMethod";
import type { OpenBao } from "../openbao/openBaoClient";
import { largestFile, maxEntryBytes } from "../run/entrySize";
import type { Facts, StepContext } from "../run/step";
import { unsealTestServer } from "./copyServer";
import { sealTestServer, planCopyPod, runTestServer, type Copy, type RunningCopy } from "./shutInCopy";
import { readUnsealMethod } from "./unseal/unseal";
import { provenKey } from "./unseal/provenKey";
import type { Credential } from "../openbao/keys/concealed";

type Read<T> = (bao: OpenBao, token: Credential) => Promise<T>;

export interface TrialOptions<T> {
  /** The Kubernetes node that has the data volume. */
  readonly node: string | undefined;
  /** The storage paths of the mounts whose data may be included in the test copy. */
  readonly quiet: readonly string[];
  /** Reads the test server after it has been unsealed for the last time. */
  readonly read: Read<T>;
}

/**
 * Runs the trial migration, without changing the real server. A Job migrates a copy of the file storage to
 * Raft, and starts a test server on it twice. After the first start, the mount tables are repaired if this
 * OpenBao version needs that. The second start shows how every later start will behave.
 * @throws Refused with the test server's own error message if it cannot start on the copy
 */
export async function runTrialMigration<T>(
  ctx: StepContext,
  options: TrialOptions<T>,
): Promise<{ readonly facts: Facts<"trial">; readonly read: T }> {
  const copy = await planCopy(ctx, options, false);
  const { facts, found } = await serve(ctx, copy, async (during) => ({
    repaired: await during(1, repairMountTables),
    read: await during(2, options.read),
  }));
  const { unsealMethod } = copy;
  const { store, terms, version } = newestProof(await ctx.journal.entries())?.observed ?? {};
  const opener = unsealMethod === "secret" ? undefined : unsealMethod;
  const about: Facts<"trial"> = { opener, store, terms, version };
  return { facts: { ...facts, repaired: found.repaired, ...about }, read: found.read };
}

/**
 * Reads a copy that stays on file storage, in the same kind of test pod as the trial migration. This is the
 * control: a difference between this copy and the real server is not caused by the migration.
 */
export async function readUnmigratedCopy<T>(ctx: StepContext, options: TrialOptions<T>): Promise<T> {
  const copy = await planCopy(ctx, options, true);
  return (await serve(ctx, copy, (during) => during(1, options.read))).found;
}

async function planCopy<T>(ctx: StepContext, options: TrialOptions<T>, onFile: boolean): Promise<Copy> {
  const { input } = ctx;
  const { release } = input;
  const [{ source, trial, ...pod }, entries, copied] = await Promise.all([
    readUnsealMethod(ctx).then((method) => planCopyPod(ctx, method)),
    ctx.journal.entries(),
    ctx.journal.done("file-copy"),
  ]);
  const server = {
    path: onFile ? "/scratch/file" : "/scratch/raft",
    nodeId: `${release}-0`,
    address: `${release}-0.${release}-internal:8201`,
    port: pod.port,
    maxEntryBytes: maxEntryBytes(largestFile(entries)),
    onFile,
  };
  const job = trialJob(input, {
    unsealMethod: pod.unsealMethod,
    trial,
    files: {
      ...migrateConfigs(release, server.maxEntryBytes),
      quiet: options.quiet.map((path) => `${path}\n`).join(""),
    },
    secretFiles: {
      // The first start on Raft enables the raw storage endpoint, so that the mount tables can be repaired.
      "start-1.hcl": trialConfig(source, { ...server, rawStorage: !onFile }),
      "start-2.hcl": trialConfig(source, { ...server, rawStorage: false }),
    },
    env: { TRIAL_ADDRESS: `127.0.0.1:${server.port}`, TRIAL_ON: onFile ? "file" : "raft" },
    memory: fitsMemory(copied?.observed),
    node: options.node,
  });
  return { name: "trial", job, ...pod };
}

/**
 * Runs the Job that starts a test server on a copy of the data, and gives `starts` a function that unseals
 * and reads the test server at each of its starts.
 */
function serve<T>(
  ctx: StepContext,
  copy: Copy,
  starts: (during: StartHandler) => Promise<T>,
): Promise<{ readonly facts: Facts<"trial">; readonly found: T }> {
  return runTestServer(ctx, copy, async (running) => {
    const testedKey = copy.unsealMethod === "secret" ? await provenKey(ctx) : undefined;
    const key = () => (testedKey === undefined ? provenKey(ctx) : Promise.resolve(testedKey));
    return starts(await createStartHandler(ctx, copy, running, key));
  });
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
  { port }: Copy,
  running: RunningCopy,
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
