import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { keyFingerprint } from "../openbao/keys/proveKey.ts";
import {
  assertFresh,
  readSnapshot,
  SnapshotProblem,
  type SnapshotFacts,
} from "../openbao/snapshot/readSnapshot.ts";
import { assertKeyDecryptsSnapshot } from "../openbao/snapshot/snapshotKey.ts";
import { assertWritable } from "../openbao/snapshot/snapshotTransfer.ts";
import { Refused, type Facts, type StepContext } from "../run/step.ts";
import type { Concealed } from "../openbao/keys/concealed.ts";
import { resultOf, readState } from "../run/state/readState.ts";
import type { StepEntry } from "../cluster/stepRecords.ts";

/**
 * Returns the absolute path of the snapshot file in the config. A relative path is resolved against the
 * user's project folder, in which Pulumi runs each step.
 */
export function snapshotPath(ctx: StepContext<"snapshot">): string {
  const file = ctx.input.snapshot?.file;
  if (file === undefined)
    throw new Refused('the config key "openbao-migration:snapshot.file" is not set', "F62");
  return resolve(file);
}

/**
 * Returns the "done" journal entry of step snapshot that applies to the configured migration method. An entry
 * without a node id describes a file that the user supplied, which may come from another store. Such an entry
 * only counts if the migration method restores from that file.
 */
export async function recordedSnapshot({
  input,
  journal,
}: StepContext): Promise<StepEntry<"snapshot"> | undefined> {
  if (input.method.fromSnapshotFile) return resultOf({ journal }, "snapshot");
  const taken = (await readState({ journal })).step("snapshot").results;
  return taken.findLast(({ observed }) => typeof observed.nodeId === "string");
}

/**
 * Returns a step's "done" journal entry. For step snapshot, the entry only counts if it applies to the
 * configured migration method.
 */
export async function recordedDone(ctx: StepContext, step: string): Promise<StepEntry | undefined> {
  return step === "snapshot" ? recordedSnapshot(ctx) : resultOf(ctx, step);
}

/**
 * Checks that the snapshot file can be written, before any work for the snapshot begins.
 * @throws Refused if it cannot be written (F65)
 */
export async function refuseUnwritable(file: string): Promise<void> {
  await withSnapshotRefusals(file, () => assertWritable(file));
}

/**
 * Reads the whole snapshot file to verify it, and returns its metadata.
 * @throws Refused if the file is missing (F85) or damaged (F28)
 */
export async function readVerifiedSnapshot(file: string): Promise<SnapshotFacts> {
  if (!existsSync(file)) {
    throw new Refused(
      `there is no snapshot at "${file}" on this machine. Copy the snapshot file to that path`,
      "F85",
    );
  }
  return withSnapshotRefusals(file, () => readSnapshot(file));
}

/**
 * Verifies the whole snapshot file, and checks that the unseal key in the key Secret decrypts it.
 * @param sha256 the digest that the journal has recorded for the file. A file with another digest is refused
 * (F85)
 * @throws Refused if the file is damaged (F28), or if the key does not decrypt it (F29)
 */
export async function verifySnapshotAndKey(
  ctx: StepContext,
  file: string,
  sha256?: string,
): Promise<SnapshotFacts> {
  const facts = await readVerifiedSnapshot(file);
  await withSnapshotRefusals(file, async () =>
    assertKeyDecryptsSnapshot(facts, (await ctx.keys()).unsealKey),
  );
  if (sha256 !== undefined && facts.sha256 !== sha256) {
    throw new Refused(
      `"${file}" has the digest ${facts.sha256.slice(0, 12)}, but the journal has recorded ${sha256.slice(0, 12)}: somebody has replaced the file. Put the original snapshot file back`,
      "F85",
    );
  }
  return facts;
}

/**
 * Checks that the snapshot is not older than `snapshot.maxAgeHours`. The age only matters if the snapshot is
 * the only source of the data.
 * @throws Refused if the snapshot is too old (F30)
 */
export async function refuseOld(
  ctx: StepContext<"snapshot">,
  file: string,
  facts: SnapshotFacts,
): Promise<void> {
  // Measure the age only up to the time when the old store was moved out of use, because no client can have
  // written to that store since.
  const aside = Date.parse((await resultOf(ctx, "set-aside"))?.time ?? "");
  const end = Date.parse(facts.createdAt) < aside ? aside : Date.now();
  await withSnapshotRefusals(file, () =>
    Promise.resolve(assertFresh(facts, ctx.input.snapshot?.maxAgeHours ?? 24, end)),
  );
}

/**
 * Returns the journal fields that identify a tested unseal key. The fingerprint distinguishes the key from
 * other keys, but does not reveal it.
 */
export function keyFacts(unsealKey: Concealed, store: string): Pick<Facts<"init">, "store" | "fingerprint"> {
  return { store, fingerprint: keyFingerprint(unsealKey, store) };
}

/**
 * Returns the journal fields that describe a snapshot and its unseal key.
 * @param unsealKey the key that was verified to decrypt the snapshot, if there is one
 */
export function snapshotFacts(
  file: string,
  facts: SnapshotFacts,
  unsealKey?: Concealed,
): Facts<"final-snapshot"> {
  const { sha256, bytes, stateBytes, index, term, createdAt, nodes } = facts;
  const read = { file, sha256, bytes, stateBytes, index, term, createdAt, nodes };
  if (unsealKey === undefined) return { ...read, keyProved: false };
  return { ...read, keyProved: true, ...keyFacts(unsealKey, sha256) };
}

async function withSnapshotRefusals<T>(file: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (!(error instanceof SnapshotProblem)) throw error;
    throw new Refused(`the snapshot "${file}" cannot be used: ${error.message}`, error.hazard);
  }
}
