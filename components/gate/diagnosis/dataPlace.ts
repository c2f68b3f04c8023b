// Works out which store has the data. A running server and the journal come first, then what was seen on the volume. Only
// if the volume could not be searched does the release's history suggest a store.
import { tagOf } from "../../openbao/imageTag.ts";
import {
  lacksFileStorage,
  isFileStorage,
  FILES_AT_ROOT,
  FILE_STORAGE,
} from "../../sources/fileStorage/fileStorage.ts";
import type { SealStatus } from "../../openbao/openBaoStatus.ts";
import { hasLanded, migrationIn } from "../derived/progress.ts";
import { valueOr } from "../read/observed.ts";
import type { StatusFacts } from "../read/readStatusFacts.ts";
import { wasOnSourceAtBackup } from "../read/server/readSymptoms.ts";
import { lastStorage } from "./lastStorage.ts";
import { missedStore, originOf, seenStores } from "./seenStores.ts";
import { isNextTooOld, podsWithoutPebbleDb } from "./storeVersion.ts";
import { recordsOf } from "../../cluster/stepRecords.ts";
import { isSource } from "../../sources/sourceKinds.ts";
import { recordedSource } from "../../run/state/deriveState.ts";
import { isPebbleDb, PEBBLEDB } from "../../sources/pebbleDb/pebbleDb.ts";

export interface DataPlace {
  /** The storage type. */
  readonly type: string;
  /** The folder, if the store was seen on the volume and no server runs on it. */
  readonly path?: string | undefined;
  /** True if only the release's history or the stack's config suggests this store. */
  readonly isPresumed?: true;
}

export function dataPlaceOf(facts: StatusFacts): DataPlace | undefined {
  const migration = migrationIn(facts);
  if (hasLanded(facts)) return { type: "raft" };
  const oldType = (migration.oldStore.source ?? FILES_AT_ROOT).kind.type;
  const answers = Object.values(facts.servers).flatMap((answer) => (answer.known ? answer.value.seal : []));
  const initialised = answers.filter((seal) => seal.initialized);
  const serving = initialised.find((seal) => !isSecondStore(facts, seal));
  if (serving !== undefined) return { type: serving.storageType };
  if (initialised[0] !== undefined) {
    const origin = originOf(facts, initialised[0].storageType);
    return "files" in origin ? { type: FILE_STORAGE.type, path: origin.files.path } : { type: oldType };
  }
  // Until its old values are applied, a rollback keeps the server stopped.
  const hasOldValues = valueOr(facts.renderedStorage, "raft") !== "raft";
  if (hasOldValues && migration.step("rollback-swap").isDone) return { type: oldType };
  if (migration.step("rollback-swap").hasRun) return undefined;
  if (migration.step(facts.method.movedBy ?? "carry").isDone) return { type: "raft" };
  if (seenStores(facts) !== undefined) return missedStore(facts);
  const type = presumedStore(facts, answers.length > 0);
  return type === undefined ? undefined : { type, isPresumed: true };
}

/**
 * Returns true if a server runs on an initialised database while the data is still in file storage. Many users switch to Raft by
 * hand before they use this program, so for Raft the journal must show that stage backup has found the file storage.
 */
export function isSecondStore(facts: StatusFacts, { initialized, storageType }: SealStatus): boolean {
  if (!initialized || !isSource(assumedStore(facts))) return false;
  const { kind } = originOf(facts, storageType);
  const isBeside = kind === "new" || kind === "unfinished" || kind === "diverged";
  const hasMoved = storageType !== assumedStore(facts) && wasOnSourceAtBackup(migrationIn(facts));
  if (isPebbleDb(storageType)) return isBeside || (kind === "unknown" && hasMoved);
  return storageType === "raft" && (isBeside || kind === "unknown") && hasMoved;
}

/** @param isEmpty true if a server answers, and has found no store */
function presumedStore(facts: StatusFacts, isEmpty: boolean): string | undefined {
  const rendered = valueOr(facts.renderedStorage, undefined);
  const assumed = assumedStore(facts);
  const last = lastStorage(facts, assumed);
  if (isEmpty) return last;
  if (isPebbleDb(rendered)) {
    if (podsWithoutPebbleDb(facts).length > 0 || isNextTooOld(facts, PEBBLEDB.type)) return last ?? rendered;
    if (assumed === rendered) return assumed;
    // A server that is merely stopped may have been converted to PebbleDB long ago.
    return neverHadFileStorage(facts) ? last : undefined;
  }
  // OpenBao 2.7 crashes on a config for file storage, whether the version is new or the config.
  if (isFileStorage(rendered) && lacksFileStorage(tagOf(valueOr(facts.statefulSet, undefined)?.image ?? "")))
    return last;
  // If no server answers, the stack's config alone is not enough, because `init` assumes file storage for every server.
  return wasOnSourceAtBackup(migrationIn(facts)) && (last ?? assumed) === assumed ? assumed : undefined;
}

/** Returns true if the release was installed with a version that has no file storage, and has never selected it with an older one. */
export function neverHadFileStorage({ revisions }: StatusFacts): boolean {
  const all = valueOr(revisions, []);
  const couldUseFiles = all.some(
    ({ image, storage = "file" }) => isFileStorage(storage) && !lacksFileStorage(tagOf(image)),
  );
  return all[0]?.number === 1 && lacksFileStorage(tagOf(all[0].image)) && !couldUseFiles;
}

/** Returns the storage type that the stack's config expects, or undefined once a step may have changed the storage. */
export function assumedStore({ method, journal }: StatusFacts): string | undefined {
  const isUntouched = journal.known && !recordsOf(journal.value).step(["stop", "rollback-begin"]).hasRun;
  if (!isUntouched) return undefined;
  if (method.copiesEntries) return (recordedSource(recordsOf(journal.value)) ?? FILES_AT_ROOT).kind.type;
  return method.sources.length === 1 ? method.sources[0] : undefined;
}
