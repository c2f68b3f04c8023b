// Predicts whether a new pod would open the existing store. The chart uses updateStrategy OnDelete, so the
// running pod may have an older image and config than the next pod will get.
import { clean } from "../../text/text.ts";
import { tagOf } from "../../openbao/imageTag.ts";
import { valueOr } from "../read/observed.ts";
import type { StatusFacts } from "../read/readStatusFacts.ts";
import { hasFileStorage, lacksFileStorage, isFileStorage } from "../../sources/fileStorage/fileStorage.ts";
import { assumedStore, dataPlaceOf, type DataPlace } from "./dataPlace.ts";
import { lastStorage } from "./lastStorage.ts";
import { seenStores } from "./seenStores.ts";
import { isNextTooOld, nextVersion, oldestVersionFor } from "./storeVersion.ts";
import { isPebbleDb } from "../../sources/pebbleDb/pebbleDb.ts";

export interface BrokenStart extends Omit<DataPlace, "type"> {
  readonly opensStore: false;
  /** The reason why the next pod would not open the store, as a clause without a full stop. */
  readonly why: string;
  /** The type of the storage that has the data. */
  readonly store: string;
  /** True if the cause is an update to OpenBao 2.7 or later. */
  readonly isUpdate: boolean;
  /** True if the next pod's version of OpenBao is too old for the store. */
  readonly isTooOld: boolean;
}

export type NextStart = BrokenStart | { readonly opensStore: true } | { readonly opensStore: undefined };

export function nextStartOf(facts: StatusFacts): NextStart {
  const place = dataPlaceOf(facts);
  const storage = valueOr(facts.renderedStorage, undefined);
  const next = valueOr(facts.nextPod, undefined);
  const version = tagOf(valueOr(facts.statefulSet, undefined)?.image ?? "");
  const mayBeOnFiles =
    place === undefined ? isFileStorage(storage) && mayHaveFiles(facts) : isFileStorage(place.type);
  if (mayBeOnFiles && hasLostFileStorage(facts, version)) {
    const update = `an update has installed OpenBao ${lacksFileStorage(version) ? clean(version ?? "") : "2.7 or later"}, which has no file storage any more`;
    const other =
      storage === undefined || isFileStorage(storage)
        ? ""
        : `, and a server config for storage "${clean(storage)}"`;
    return { ...broken(facts, place ?? { type: "file", isPresumed: true }, update + other), isUpdate: true };
  }
  if (place !== undefined) {
    // Users often hide a database password by leaving the chart's default in the ConfigMap and overriding it with a
    // config file from a Secret.
    const isDefault = isFileStorage(storage) || isPebbleDb(storage);
    const isElsewhere = !isFileStorage(place.type) && place.path === undefined;
    const mayBeOverridden = isDefault && isElsewhere && next?.hasFurtherConfig === true;
    const why = whyConfigMisses(facts, place);
    if (why !== undefined && !mayBeOverridden) return broken(facts, place, why);
    if (isNextTooOld(facts, place.type)) return broken(facts, place, whyTooOld(facts, place));
  }
  const isKnown =
    storage !== undefined &&
    storage === (place?.type ?? assumedStore(facts)) &&
    next?.storeVolume !== undefined &&
    (!isFileStorage(storage) || hasFileStorage(version));
  return { opensStore: isKnown ? true : undefined };
}

function broken(facts: StatusFacts, { type, path, isPresumed }: DataPlace, why: string): BrokenStart {
  const isTooOld = isNextTooOld(facts, type);
  return {
    opensStore: false,
    why,
    store: type,
    path,
    ...(isPresumed && { isPresumed }),
    isUpdate: false,
    isTooOld,
  };
}

function mayHaveFiles(facts: StatusFacts): boolean {
  return seenStores(facts) === undefined && isFileStorage(lastStorage(facts, "file"));
}

/** Returns a clause if the server config selects another storage type or folder than the one that has the data. */
function whyConfigMisses(facts: StatusFacts, { type, path, isPresumed }: DataPlace): string | undefined {
  const storage = valueOr(facts.renderedStorage, type);
  if (storage !== undefined && storage !== type)
    return `the server config now selects storage "${clean(storage)}", but the data is ${isPresumed ? "presumably " : ""}in storage "${clean(type)}"`;
  const folder = valueOr(facts.nextPod, undefined)?.storeFolder;
  return path === undefined || folder === undefined || path === folder
    ? undefined
    : `the server config selects the folder ${clean(folder)}, but the data is in ${clean(path)}`;
}

function whyTooOld(facts: StatusFacts, { type }: DataPlace): string {
  const version = nextVersion(facts);
  const next = version === undefined ? "an older OpenBao" : `OpenBao ${clean(version)}`;
  return `the StatefulSet was downgraded to ${next}, and the store needs ${oldestVersionFor(facts, type)} or later`;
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
 * Returns true if a pod with the StatefulSet's image runs on file storage. This overrides the image tag,
 * because a company may give its own builds other version numbers.
 */
function runsOnFiles({ statefulSet, pods, servers }: StatusFacts): boolean {
  const image = valueOr(statefulSet, undefined)?.image;
  return valueOr(pods, []).some((pod) => {
    const answer = servers[pod.name];
    return pod.image === image && answer?.known === true && isFileStorage(answer.value.seal.storageType);
  });
}
