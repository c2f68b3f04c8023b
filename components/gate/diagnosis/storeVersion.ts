// Says which versions of OpenBao can open a store. No older version opens what 2.7 or a later one has served: on Raft
// it is unsealed but never becomes active, and it does not know PebbleDB at all.
import type { PodView } from "../../cluster/readWorkload.ts";
import { tagOf, versionIn } from "../../openbao/imageTag.ts";
import { lacksFileStorage } from "../../sources/fileStorage/fileStorage.ts";
import type { SealStatus } from "../../openbao/openBaoStatus.ts";
import { showsNewerStore } from "../../server/failedSetup.ts";
import { compareVersions, isKnownToBeOlder, versionNumbers } from "../../text/version.ts";
import { valueOr } from "../read/observed.ts";
import type { StatusFacts } from "../read/readStatusFacts.ts";
import type { ServerRevision } from "../read/server/readRevisions.ts";
import { troubleOf } from "./evidence.ts";
import { isPebbleDb } from "../../sources/pebbleDb/pebbleDb.ts";

const FIRST_WITHOUT_RETURN = "2.7";

function answeringPods({ pods, servers }: StatusFacts): { pod: PodView; seal: SealStatus }[] {
  return valueOr(pods, []).flatMap((pod) => {
    const answer = servers[pod.name];
    return answer?.known === true ? { pod, seal: answer.value.seal } : [];
  });
}

function minorOf(version: string): string {
  return versionNumbers(version).slice(0, 2).join(".");
}

/** Returns the version of the newest server that is unsealed on this storage. */
export function servingVersion(facts: StatusFacts, store: string): string | undefined {
  return answeringPods(facts)
    .flatMap(({ seal }) =>
      seal.storageType === store && !seal.sealed ? (versionIn(seal.version) ?? []) : [],
    )
    .toSorted(compareVersions)
    .at(-1);
}

/** Returns the pods whose log shows that they are too old for their Raft store. */
export function podsOnNewerRaft(facts: StatusFacts): PodView[] {
  return answeringPods(facts).flatMap(({ pod, seal }) => {
    const setup = troubleOf(facts, pod.name)?.log?.failedSetup;
    const isOld = seal.storageType === "raft" && !lacksFileStorage(seal.version);
    return isOld && setup !== undefined && showsNewerStore(setup) ? pod : [];
  });
}

/** Returns the pods that have exited because their version does not know PebbleDB. */
export function podsWithoutPebbleDb(facts: StatusFacts): PodView[] {
  return valueOr(facts.pods, []).filter(
    ({ name }) => facts.servers[name]?.known !== true && troubleOf(facts, name)?.log?.lacksPebbleDb === true,
  );
}

/** Returns the oldest minor release that can open the store, or undefined if no limit is known. */
export function oldestVersionFor(facts: StatusFacts, store: string): string | undefined {
  const serving = servingVersion(facts, store);
  if (serving !== undefined && lacksFileStorage(serving)) return minorOf(serving);
  const isNewer = isPebbleDb(store) || (store === "raft" && podsOnNewerRaft(facts).length > 0);
  return isNewer ? FIRST_WITHOUT_RETURN : undefined;
}

/** Returns the version of the StatefulSet's image, if a server with that image or the image's tag shows it. */
export function nextVersion(facts: StatusFacts): string | undefined {
  const image = valueOr(facts.statefulSet, undefined)?.image ?? "";
  const running = answeringPods(facts);
  const same = running.find(({ pod }) => pod.image === image);
  if (same !== undefined) return versionIn(same.seal.version);
  // A company may give its own builds other version numbers.
  const hasOwnNumbers = running.some(({ pod, seal }) => isTagOlder(pod.image, minorOf(seal.version)));
  return hasOwnNumbers ? undefined : tagOf(image);
}

/** Returns true if the image's tag names a version, and that is older than `version`. */
export function isTagOlder(image: string, version: string | undefined): boolean {
  const tag = tagOf(image);
  return tag !== undefined && isKnownToBeOlder(tag, version);
}

/** Returns true if the StatefulSet's image is known to be too old for the store. */
export function isNextTooOld(facts: StatusFacts, store: string): boolean {
  const [next, oldest] = [nextVersion(facts), oldestVersionFor(facts, store)];
  const image = valueOr(facts.statefulSet, undefined)?.image;
  if (isPebbleDb(store) && podsWithoutPebbleDb(facts).some((pod) => pod.image === image)) return true;
  return next !== undefined && isKnownToBeOlder(next, oldest);
}

/** Returns the revisions that may have run on this storage, with the newest version of OpenBao last. */
export function revisionsOn({ revisions }: StatusFacts, store: string): ServerRevision[] {
  return valueOr(revisions, [])
    .filter(({ storage = store }) => storage === store)
    .toSorted((a, b) => compareVersions(tagOf(a.image) ?? "", tagOf(b.image) ?? ""));
}
