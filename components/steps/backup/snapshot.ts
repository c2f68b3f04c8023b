// Step snapshot takes a Raft snapshot of the old server, or verifies the snapshot file that the user
// provides.
// Before: the old server runs on Raft and is unsealed, or the config names an existing snapshot file.
// After: the snapshot file is complete, and the journal has its digest. If the key Secret has the unseal key,
// that key decrypts the snapshot and has an immutable copy.
import { existsSync } from "node:fs";
import { stat } from "node:fs/promises";
import { digestOf, saveSnapshot } from "../../openbao/snapshot/snapshotTransfer.ts";
import { raftPeers } from "../../openbao/openBaoStatus.ts";
import { backUpTestedKeys } from "../../server/unseal/keyBackup.ts";
import { assertProven, readUnsealMethod } from "../../server/unseal/unseal.ts";
import { verifiedByAct, type Facts, type Step, type StepContext, type Observation } from "../../run/step.ts";
import {
  recordedSnapshot,
  verifySnapshotAndKey,
  refuseOld,
  refuseUnwritable,
  snapshotFacts,
  snapshotPath,
  readVerifiedSnapshot,
} from "../../server/snapshotFile.ts";
import { isStarted, readServerState } from "../../server/serverState.ts";
import { kubectl } from "../../config/commands.ts";
import { keepEarlierBackup } from "../localBackupFile.ts";
import { resultOf, readAllAttempts, readState } from "../../run/state/readState.ts";
import type { StepEntry } from "../../cluster/stepRecords.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    snapshot: {
      file: "snapshot";
      facts: Snapshot & {
        from: string;
        clock: string;
        seconds: number;
        nodeId: string;
        address: string;
        peers: number;
      };
    };
  }
}

/** Tolerance for a file's modification time, which a file system may round down. */
const FILE_CLOCK_MS = 2_000;

const READS = ["snapshot"] as const;

export const snapshot: Step<"snapshot", typeof READS, Facts<"snapshot">> = {
  id: "snapshot",
  reads: READS,

  async observe(ctx): Promise<Observation<"snapshot">> {
    const current = await readServerState(ctx);
    const done = await recordedSnapshot(ctx);
    const { fromSnapshotFile: isUserFile, finalSnapshot } = ctx.input.method;
    const hasFile = () =>
      isUserFile ? matchesJournal(done, snapshotPath(ctx)) : existsSync(snapshotPath(ctx));
    // The remedy if the store was rekeyed after the snapshot: the new key cannot decrypt the existing file
    // (F26).
    const rekeyRemedy = isUserFile
      ? "Set openbao-migration:snapshot.file to a snapshot that was taken with the new keys."
      : `Move "${snapshotPath(ctx)}" away.`;
    const hasUsableFile = async () => {
      if (!(await hasFile())) return false;
      await assertProven(ctx, rekeyRemedy);
      return true;
    };
    // Once the old server is stopped, this file is no longer needed, and may have been lost with the machine
    // that ran the step. Step final-snapshot or step restore takes a newer snapshot from the stopped store.
    const isSetAside = (await resultOf(ctx, "set-aside")) !== undefined;
    const stopped = finalSnapshot && (isSetAside || !isStarted(current));
    if (done !== undefined && (current.isMigrated || stopped || (await hasUsableFile()))) {
      return { state: "done", observed: done.observed };
    }
    if (current.isMigrated)
      return { state: "done", observed: { note: "the data is in its new place already" } };
    const { status0 } = current;
    if (!isUserFile && (status0?.storageType !== "raft" || status0.sealed)) {
      const { release } = ctx.input;
      return {
        state: "refuse",
        hazard: "H2",
        why: `${release}-0 reports storage type "${status0?.storageType ?? "no answer"}"${status0?.sealed === true ? ", sealed" : ""}; a snapshot needs an unsealed server on Raft`,
        remedy: isStarted(current)
          ? []
          : ["Start the server:", kubectl(["scale", "statefulset", release, "--replicas=1"])],
      };
    }
    const file = snapshotPath(ctx);
    const observed: Facts<"snapshot"> = {
      file,
      from: ctx.input.snapshot?.from,
      clock: new Date().toISOString(),
    };
    if (isUserFile || !existsSync(file)) return { state: "todo", observed };
    const sha256 = await digestOf(file);
    if (await isFromEarlierAttempt(ctx, sha256)) return { state: "todo", observed };
    if (await isFromEarlierRun(ctx, file, sha256))
      return { state: "todo", observed: { ...observed, sha256 } };
    return {
      state: "refuse",
      hazard: "F87",
      why: `the file "${file}" exists already, and the journal does not record that this migration created it. If it were used, later writes would be missing from the backup. Move the file away, or name another file in openbao-migration:snapshot.file`,
    };
  },

  async act(ctx): Promise<Facts<"snapshot">> {
    const file = snapshotPath(ctx);
    const isUserFile = ctx.input.method.fromSnapshotFile;
    const present = isUserFile || !existsSync(file) ? undefined : await digestOf(file);
    if (present !== undefined && (await isFromEarlierAttempt(ctx, present)))
      await keepEarlierBackup(ctx, file, present);
    // If the file still exists, an earlier run wrote it and was killed before it updated the journal. The file is
    // verified like a new one.
    const seconds = isUserFile || existsSync(file) ? undefined : await downloadSnapshot(ctx, file);
    // The key can only be tested on the snapshot if it is in the key Secret.
    const hasKey = (await readUnsealMethod(ctx)) === "secret";
    const read = hasKey ? await verifySnapshotAndKey(ctx, file) : await readVerifiedSnapshot(file);
    await refuseOld(ctx, file, read);
    const from: Facts<"snapshot"> = isUserFile ? {} : { seconds, ...(await readRaftNode(ctx)) };
    if (!hasKey) return { ...snapshotFacts(file, read), ...from };
    const { unsealKey } = await ctx.keys();
    const keyCopy = await backUpTestedKeys(ctx, unsealKey);
    return { ...snapshotFacts(file, read, unsealKey), keyCopy, ...from };
  },

  verify: verifiedByAct,
};

/**
 * Returns true if `file` has the path and the digest that the journal records. Otherwise the step has to run
 * again, because step restore uses the snapshot that the journal records.
 */
async function matchesJournal(done: StepEntry<"snapshot"> | undefined, file: string): Promise<boolean> {
  if (done?.observed.file !== file || !existsSync(file)) return false;
  return (await digestOf(file)) === done.observed.sha256;
}

/** Returns true if this snapshot is the backup of a migration that was rolled back. It lacks the writes since then. */
async function isFromEarlierAttempt(ctx: StepContext, sha256: string): Promise<boolean> {
  const history = (await readAllAttempts(ctx)).step("snapshot").results;
  // Only a snapshot that this step has taken itself has the facts of its node.
  return history.some(({ observed }) => observed.sha256 === sha256 && observed.peers !== undefined);
}

/**
 * Returns true if an earlier run of this step wrote the file and died before it could record that in the
 * journal. This is the case if the file is newer than that run's "act" entry, or if such an entry already has
 * the file's digest. Both times come from this machine's clock, because the journal's own timestamps may be
 * ahead of it (F60).
 */
async function isFromEarlierRun(ctx: StepContext, file: string, sha256: string): Promise<boolean> {
  const acts = (await readState(ctx))
    .step("snapshot")
    .starts.filter(({ observed }) => observed.from !== "file");
  if (acts.some((one) => one.observed.sha256 === sha256)) return true;
  const last = acts.at(-1);
  if (last === undefined) return false;
  return (await stat(file)).mtimeMs + FILE_CLOCK_MS >= Date.parse(String(last.observed.clock));
}

/**
 * Downloads a Raft snapshot to `file`.
 * @returns the duration in seconds, which is later used to estimate whether the upload would time out (F14)
 */
async function downloadSnapshot(ctx: StepContext, file: string): Promise<number> {
  await refuseUnwritable(file);
  const rootToken = await ctx.token();
  ctx.log("taking a snapshot of the active node");
  const start = performance.now();
  await saveSnapshot(ctx.bao(`${ctx.input.release}-0`), rootToken, file, ctx.input.copyTimeoutSeconds * 1000);
  return Math.ceil((performance.now() - start) / 1000);
}

/**
 * Returns the node id and address of the only Raft node. A server on a copy of that node's store only becomes
 * active under the same id.
 */
async function readRaftNode(ctx: StepContext): Promise<Facts<"snapshot">> {
  const rootToken = await ctx.token();
  const peers = await raftPeers(ctx.bao(`${ctx.input.release}-0`), rootToken);
  return { nodeId: peers[0]?.nodeId, address: peers[0]?.address, peers: peers.length };
}
