// Predicts whether a new pod would open the existing store. The chart uses updateStrategy OnDelete, so the
// running pod may have an older image and config than the next pod will get.
import { isEntryOf } from "../../cluster/journal";
import { clean } from "../../text/text";
import { tagOf } from "../../openbao/imageTag";
import { valueOr } from "../read/observed";
import type { StatusFacts } from "../read/readStatusFacts";
import { wasOnFilesAtBackup } from "../read/server/readSymptoms";
import { hasFileStorage, lacksFileStorage } from "../../openbao/lacksFileStorage";
import type { SealStatus } from "../../openbao/openBaoStatus";
import { hasLanded } from "../derived/progress";

export type NextStart =
  | { readonly opensStore: true }
  | {
      readonly opensStore: false;
      /** The reason why the next pod would not open the store, as a clause without a full stop. */
      readonly why: string;
      /** The type of the storage that has the data. */
      readonly store: string;
      /** True if the cause is an update to OpenBao 2.7 or later. */
      readonly isUpdate: boolean;
    }
  | { readonly opensStore: undefined };

export function nextStartOf(facts: StatusFacts): NextStart {
  const store = storeOf(facts);
  const storage = valueOr(facts.renderedStorage, undefined);
  const version = tagOf(valueOr(facts.statefulSet, undefined)?.image ?? "");
  // Users often hide a database password by leaving the chart's default (file storage) in the ConfigMap and
  // overriding it with a config file from a Secret.
  const mayBeOverridden = storage === "file" && valueOr(facts.nextPod, undefined)?.hasFurtherConfig === true;
  const isUpdate = (store ?? storage) === "file" && hasLostFileStorage(facts, version);
  if (isUpdate) {
    const update = `an update has installed OpenBao ${lacksFileStorage(version) ? clean(version ?? "") : "2.7 or later"}, which has no file storage any more`;
    const other =
      storage === undefined || storage === "file"
        ? ""
        : `, and a server config for storage "${clean(storage)}"`;
    return { opensStore: false, why: update + other, store: "file", isUpdate };
  }
  if (store !== undefined && storage !== undefined && storage !== store) {
    if (mayBeOverridden) return { opensStore: undefined };
    const why = `the server config now selects storage "${clean(storage)}", but the data is in storage "${clean(store)}"`;
    return { opensStore: false, why, store, isUpdate };
  }
  const isKnown =
    storage !== undefined &&
    storage === (store ?? assumedStore(facts)) &&
    valueOr(facts.nextPod, undefined)?.storeVolume !== undefined &&
    (storage !== "file" || hasFileStorage(version));
  return { opensStore: isKnown ? true : undefined };
}

/**
 * Returns true if the StatefulSet's image no longer supports file storage. If a tag such as "latest" or "2"
 * does not show that, the log or the reported version of a pod with that image decides.
 */
function hasLostFileStorage(facts: StatusFacts, version: string | undefined): boolean {
  if (lacksFileStorage(version)) return !runsOnFiles(facts);
  if (hasFileStorage(version)) return false;
  const { statefulSet, pods, servers, troubles } = facts;
  const image = valueOr(statefulSet, undefined)?.image;
  return valueOr(pods, []).some((pod) => {
    const answer = servers[pod.name];
    const runsNewVersion = answer?.known === true && lacksFileStorage(answer.value.seal.version);
    const hasLoggedIt = valueOr(troubles, undefined)?.[pod.name]?.log?.lacksFileStorage === true;
    return pod.image === image && (runsNewVersion || hasLoggedIt);
  });
}

/**
 * Returns true if a server runs on an initialised store of another type although file storage is expected.
 * For a Raft store, the journal must show that the data was in file storage, because many users switch to
 * Raft by hand before they use this program.
 */
export function isSecondStore(facts: StatusFacts, { initialized, storageType }: SealStatus): boolean {
  if (!initialized || assumedStore(facts) !== "file") return false;
  if (storageType === "raft") return wasOnFilesAtBackup(valueOr(facts.journal, []));
  return storageType === "pebbledb" && !neverHadFileStorage(facts);
}

/**
 * Returns true if no revision of the release had a version with file storage. Such a release was installed on
 * PebbleDB, and has no other store.
 */
function neverHadFileStorage(facts: StatusFacts): boolean {
  const revisions = valueOr(facts.revisions, []);
  return revisions[0]?.number === 1 && revisions.every(({ image }) => lacksFileStorage(tagOf(image)));
}

/** The type of the storage that has the data, if a server or the journal shows it. */
function storeOf(facts: StatusFacts): string | undefined {
  const journal = valueOr(facts.journal, []);
  if (hasLanded(facts)) return "raft";
  const answers = Object.values(facts.servers).flatMap((answer) => (answer.known ? answer.value.seal : []));
  const initialised = answers.find((seal) => seal.initialized && !isSecondStore(facts, seal));
  if (initialised !== undefined) return initialised.storageType;
  if (journal.some(isEntryOf("rollback-swap"))) return undefined;
  if (journal.some(isEntryOf(facts.method.movedBy ?? "carry", "done"))) return "raft";
  // If a server answers and is empty, its own storage does not have the data, so the storage that the stack's
  // config expects is the best guess. If no server answers, the config alone is not enough, because `init`
  // assumes file storage for every server.
  const wasUpdated = valueOr(facts.renderedStorage, undefined) === "pebbledb" && !neverHadFileStorage(facts);
  return answers.length > 0 || wasUpdated || wasOnFilesAtBackup(journal) ? assumedStore(facts) : undefined;
}

/**
 * Returns the storage type that the stack's config expects, or undefined once a step may have changed the
 * storage.
 */
function assumedStore({ method, journal }: StatusFacts): string | undefined {
  const isUntouched = journal.known && !journal.value.some(isEntryOf(["stop", "rollback-begin"]));
  return isUntouched && method.sources.length === 1 ? method.sources[0] : undefined;
}

/**
 * Returns true if a pod with the StatefulSet's image runs on file storage. This overrides the image tag,
 * because a company may give its own builds other version numbers.
 */
function runsOnFiles({ statefulSet, pods, servers }: StatusFacts): boolean {
  const image = valueOr(statefulSet, undefined)?.image;
  return valueOr(pods, []).some((pod) => {
    const answer = servers[pod.name];
    return pod.image === image && answer?.known === true && answer.value.seal.storageType === "file";
  });
}
