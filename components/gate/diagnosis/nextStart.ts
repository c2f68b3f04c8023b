// Whether a new pod would open the store. With the chart's updateStrategy OnDelete, the running pod says nothing about that.
import { isEntryOf } from "../../cluster/journal";
import { clean } from "../../cluster/text";
import { rollbackState } from "../../run/rollbackState";
import { tagOf } from "../imageTag";
import { valueOr } from "../read/observed";
import type { StatusFacts } from "../read/readStatusFacts";
import { lacksFileStorage } from "../../openbao/lacksFileStorage";
import type { SealStatus } from "../../openbao/openBaoStatus";

export type NextStart =
  | { readonly opensStore: true }
  | {
      readonly opensStore: false;
      /** A clause without a full stop. */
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
  // A common way to hide a database's password: the ConfigMap keeps the chart's default, and a Secret overrides it.
  const mayBeOverridden = storage === "file" && valueOr(facts.nextPod, undefined)?.hasFurtherConfig === true;
  const isUpdate = (store ?? storage) === "file" && hasLostFileStorage(facts, version);
  if (isUpdate) {
    const update = `an update has brought OpenBao ${version === undefined || !lacksFileStorage(version) ? "2.7 or later" : clean(version)}, which has no file storage any more`;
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
    valueOr(facts.nextPod, undefined)?.storeIsOnDataClaim === true &&
    (storage !== "file" || version !== undefined);
  return { opensStore: isKnown ? true : undefined };
}

/** A tag such as "latest" names no version. The log of a pod with the template's image then shows it. */
function hasLostFileStorage(facts: StatusFacts, version: string | undefined): boolean {
  if (lacksFileStorage(version)) return !runsOnFiles(facts);
  const { statefulSet, pods, troubles } = facts;
  const image = valueOr(statefulSet, undefined)?.image;
  return valueOr(pods, []).some(
    (pod) =>
      version === undefined &&
      pod.image === image &&
      valueOr(troubles, undefined)?.[pod.name]?.log?.lacksFileStorage === true,
  );
}

/**
 * True if a server has an initialised PebbleDB store where file storage is expected. A release that has never had a version
 * with file storage was installed on PebbleDB, and has no other store.
 */
export function isSecondStore(facts: StatusFacts, { initialized, storageType }: SealStatus): boolean {
  const revisions = valueOr(facts.revisions, []);
  const hasAlwaysBeen =
    revisions[0]?.number === 1 && revisions.every(({ image }) => lacksFileStorage(tagOf(image)));
  return initialized && storageType === "pebbledb" && assumedStore(facts) === "file" && !hasAlwaysBeen;
}

/** The type of the storage that has the data, if a server or the journal shows it. */
function storeOf(facts: StatusFacts): string | undefined {
  const journal = valueOr(facts.journal, []);
  if (rollbackState(journal).landedAt !== undefined) return "raft";
  const answers = Object.values(facts.servers).flatMap((answer) => (answer.known ? answer.value.seal : []));
  const initialised = answers.find((seal) => seal.initialized && !isSecondStore(facts, seal));
  if (initialised !== undefined) return initialised.storageType;
  if (journal.some(isEntryOf("rollback-swap"))) return undefined;
  if (journal.some(isEntryOf(facts.path.movedBy ?? "carry", "done"))) return "raft";
  // An empty server shows that the data is not where it looks, so the stack's config is the best evidence left.
  return answers.length > 0 ? assumedStore(facts) : undefined;
}

/** The storage that the stack's config expects, as long as no step can have changed it. */
function assumedStore({ path, journal }: StatusFacts): string | undefined {
  const isUntouched = journal.known && !journal.value.some(isEntryOf(["stop", "rollback-begin"]));
  return isUntouched && path.sources.length === 1 ? path.sources[0] : undefined;
}

/** True if a pod with the template's image has file storage, whatever its tag says: a company may number its own builds. */
function runsOnFiles({ statefulSet, pods, servers }: StatusFacts): boolean {
  const image = valueOr(statefulSet, undefined)?.image;
  return valueOr(pods, []).some((pod) => {
    const answer = servers[pod.name];
    return pod.image === image && answer?.known === true && answer.value.seal.storageType === "file";
  });
}
