// Interprets the stores that were seen on the first server's volume: which one has the data, and where a database came from.
import { posix } from "node:path";
import { docsPath, kubectl, type Command } from "../../config/commands.ts";
import { tagOf } from "../../openbao/imageTag.ts";
import { lacksFileStorage, isFileStorage } from "../../sources/fileStorage/fileStorage.ts";
import { storageName } from "../../sources/sourceKinds.ts";
import type { SeenStore } from "../../server/volumeStores.ts";
import { clean } from "../../text/text.ts";
import { valueOr } from "../read/observed.ts";
import type { StatusFacts } from "../read/readStatusFacts.ts";
import { migrationIn } from "../derived/progress.ts";

/** OpenBao's guide to PebbleDB begins by moving the file storage into this subfolder. */
export const GUIDE_FOLDER = "file";

export const STORES_PAGE = "troubleshooting.md#the-store-is-in-another-folder";

/** Returns the stores on the volume, or undefined if it was not searched. */
export function seenStores({ volumeStores }: StatusFacts): readonly SeenStore[] | undefined {
  return valueOr(volumeStores, undefined)?.stores;
}

export function describeStore({ type, path }: Pick<SeenStore, "type" | "path">): string {
  return `the ${isFileStorage(type) ? "file storage" : `${storageName(type)} store`} in ${clean(path)}`;
}

/** Returns the command with which users look for stores themselves. */
export function lookForStores({ nextPod }: StatusFacts, pod: string): [string, Command] {
  const root = valueOr(nextPod, undefined)?.volumeRoot ?? "/openbao/data";
  return [
    `Look at the volume yourself, and see ${docsPath(STORES_PAGE)}:`,
    kubectl(["exec", pod, "--", "find", root, "-maxdepth", "2"]),
  ];
}

/**
 * Returns the stores that may have the newest data. A copy replaces its file storage, unless no server has used the copy, or the
 * files were written to after it. If both may have been used, both are returned.
 */
export function currentStores(facts: StatusFacts): SeenStore[] {
  const stores = seenStores(facts) ?? [];
  const staysOnFiles = isFileStorage(valueOr(facts.renderedStorage, undefined));
  const outdated = stores.flatMap((copy) => {
    const originals = stores.filter(({ type, path }) => isFileStorage(type) && copy.copyOf.includes(path));
    const isNewer = ({ path }: SeenStore): boolean => copy.newerFiles.includes(path);
    const raft = copy.type === "raft" ? raftInHistory(facts) : "possibly";
    const isUnused = originals.some(
      (files) => files.isLocked || raft === "never" || (copy.isUnopened && (staysOnFiles || isNewer(files))),
    );
    if (isUnused) return [copy];
    return raft === "not-lately" ? [] : originals.filter((files) => !isNewer(files));
  });
  return stores.filter((store) => !outdated.includes(store));
}

/** Says whether a Helm revision has selected Raft. `not-lately` means that none of those has which Helm still keeps. */
function raftInHistory(facts: StatusFacts): "possibly" | "not-lately" | "never" {
  const all = valueOr(facts.revisions, []);
  const storages = [valueOr(facts.renderedStorage, undefined), ...all.map(({ storage }) => storage)];
  const isOverridden = valueOr(facts.nextPod, undefined)?.hasFurtherConfig === true;
  if (all.length === 0 || isOverridden || storages.some((one = "raft") => one === "raft")) return "possibly";
  // A release that was installed again on a kept volume has a history that begins after the files were in use.
  const hasServedFiles = all.some(
    ({ storage, image }) => isFileStorage(storage) && !lacksFileStorage(tagOf(image)),
  );
  return hasServedFiles && all.every(({ number }, at) => number === at + 1) ? "never" : "not-lately";
}

/** Says what is known about the writes that a file storage and its copy have got since the copy was made. */
export function describeCopy(copy: SeenStore, files: SeenStore): string {
  const [ofCopy, ofFiles] = [describeStore(copy), describeStore(files)];
  if (copy.newerFiles.includes(files.path))
    return `After ${ofFiles} was copied to ${ofCopy}, it was written to again. So each may have writes that the other lacks.`;
  const doubt = copy.unchangedFiles.includes(files.path)
    ? ""
    : " This program cannot tell whether a server went on writing to them after the copy. Keep them until you have read your newest secrets from the copy.";
  return `The files in ${clean(files.path)} lack all that was written to their copy.${doubt}`;
}

/** Returns the store that an empty server should have opened, or undefined if there is none, or several could be meant. */
export function missedStore(facts: StatusFacts): SeenStore | undefined {
  const stores = currentStores(facts);
  if (stores.length === 1) return stores[0];
  const areAllFiles = stores.every(({ type }) => isFileStorage(type));
  return (
    stores.find((one) => isConfigured(facts, one)) ?? (areAllFiles ? usualOne(facts, stores) : undefined)
  );
}

function isConfigured({ renderedStorage, nextPod }: StatusFacts, { type, path }: SeenStore): boolean {
  return type === valueOr(renderedStorage, undefined) && path === valueOr(nextPod, undefined)?.storeFolder;
}

/** Among several file storages, those in other folders than the chart's and the guide's are taken for backups. */
function usualOne({ volumeStores }: StatusFacts, files: readonly SeenStore[]): SeenStore | undefined {
  const root = valueOr(volumeStores, undefined)?.root ?? "";
  const at = (folder: string) => files.find(({ path }) => path === folder);
  return at(root) ?? at(posix.join(root, GUIDE_FOLDER));
}

/**
 * How the database of a running server relates to a file storage on the same volume.
 * - `converted`: it is a copy of that storage, and has replaced it.
 * - `unfinished`: it is a copy, but the storage still has the lock of `bao operator migrate`.
 * - `diverged`: it is a copy, but the storage was written to afterwards.
 * - `new`: somebody has initialised it beside that storage.
 */
export type Origin =
  | {
      readonly kind: "converted" | "unfinished" | "diverged";
      readonly files: SeenStore;
      readonly copy: SeenStore;
    }
  | { readonly kind: "new"; readonly files: SeenStore }
  | { readonly kind: "only-store" | "unknown" };

export function originOf(facts: StatusFacts, storageType: string): Origin {
  const stores = seenStores(facts);
  // Files are not the earlier store of a Raft server once stage backup has found the data in a database.
  const isFromDatabase =
    storageType === "raft" && migrationIn(facts).oldStore.source?.kind.isDatabase === true;
  if (stores === undefined || isFromDatabase) return { kind: "unknown" };
  const ofType = stores.filter(({ type }) => type === storageType);
  if (stores.length === ofType.length && ofType.length <= 1) return { kind: "only-store" };
  const running = ofType.length === 1 ? ofType[0] : ofType.find((one) => isConfigured(facts, one));
  const filesIn = (paths: readonly string[] = []) =>
    stores.filter(({ type, path }) => isFileStorage(type) && paths.includes(path));
  const [newer] = filesIn(running?.newerFiles);
  const original = newer ?? filesIn(running?.copyOf)[0];
  if (running !== undefined && original !== undefined) {
    const finished = newer === undefined ? "converted" : "diverged";
    return { kind: original.isLocked ? "unfinished" : finished, files: original, copy: running };
  }
  const unrelated = filesIn(running?.unrelatedTo);
  const files = usualOne(facts, unrelated) ?? unrelated[0];
  return files === undefined ? { kind: "unknown" } : { kind: "new", files };
}
