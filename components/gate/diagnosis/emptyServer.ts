// Diagnoses a server that is running but has found no initialised store.
import { posix } from "node:path";
import type { PodView } from "../../cluster/readWorkload.ts";
import { clean } from "../../text/text.ts";
import { docsPath, kubectl } from "../../config/commands.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import type { RemedyPart } from "../../config/remedy.ts";
import type { SealStatus } from "../../openbao/openBaoStatus.ts";
import { isLost, raftStores } from "../derived/raftStores.ts";
import { valueOr } from "../read/observed.ts";
import type { StatusFacts } from "../read/readStatusFacts.ts";
import type { VolumeStores } from "../read/storage/readVolumeStores.ts";
import { dataPlaceOf } from "./dataPlace.ts";
import { evidenceOf, troubleOf } from "./evidence.ts";
import type { Finding } from "./finding.ts";
import { nextStartOf } from "./nextStart.ts";
import { showLog, UNKNOWN_STORE } from "./remedies.ts";
import { mayReplace, replace, replaceOnceChanged } from "./replacePod.ts";
import { revertChange } from "./revertChange.ts";
import {
  currentStores,
  describeCopy,
  describeStore,
  GUIDE_FOLDER,
  lookForStores,
  missedStore,
} from "./seenStores.ts";
import { isFileStorage } from "../../sources/fileStorage/fileStorage.ts";
import { isPebbleDb } from "../../sources/pebbleDb/pebbleDb.ts";

const DO_NOT_INITIALISE = "DO NOT INITIALISE THE SERVER, and stop any Job or operator that would.";

export function emptyServer(
  facts: StatusFacts,
  config: MigrationConfig,
  pod: PodView,
  seal: SealStatus,
): Finding {
  const storage = clean(seal.storageType);
  const next = nextStartOf(facts);
  const place = dataPlaceOf(facts);
  const finding = (
    remedy: readonly RemedyPart[],
    evidence: readonly string[],
    isIntact: boolean,
  ): Finding => ({
    state: "empty",
    cause:
      next.opensStore === false && (next.isUpdate || next.path !== undefined)
        ? `${pod.name} has started empty, because ${next.why}`
        : `${pod.name} has started empty, on storage "${storage}" that is not initialised`,
    warning: `${isIntact ? "The data is intact. " : ""}${DO_NOT_INITIALISE}`,
    evidence,
    remedy,
  });
  const isOnOtherStorage = valueOr(facts.renderedStorage, seal.storageType) !== seal.storageType;
  const others = raftStores(facts, config).filter((store) => !isLost(store));
  const mayJoin = storage === "raft" && !isOnOtherStorage && others.length > 0;
  if (mayJoin && next.opensStore !== false) {
    const hasData = others.some(({ kind }) => kind === "data");
    return finding(waitForJoin(pod.name), evidenceOf(troubleOf(facts, pod.name)), hasData);
  }
  const returnToStore = (): RemedyPart[] =>
    mayReplace(facts, pod) ? replace(pod) : revertChange(facts, config);
  const volume = pod.ordinal === 0 ? valueOr(facts.volumeStores, undefined) : undefined;
  if (volume !== undefined) {
    const evidence = volumeEvidence(facts, volume);
    if (place !== undefined) return finding(returnToStore(), evidence, true);
    return finding(volume.stores.length === 0 ? findStore(facts, pod) : CHOOSE_STORE, evidence, false);
  }
  const unsearched = facts.volumeStores.known
    ? []
    : [`The volume could not be searched: ${facts.volumeStores.why}.`];
  const look = unsearched.length === 0 ? [] : lookForStores(facts, pod.name);
  if (place === undefined && unsearched.length > 0)
    return finding([...look, UNKNOWN_STORE, ...replaceOnceChanged(facts, pod)], unsearched, false);
  if (next.opensStore !== false && !isOnOtherStorage)
    return finding([...look, ...findStore(facts, pod)], [...unsearched, whyStoreIsMissing(facts)], false);
  // A server that has got the values for Raft, or whose values are reverted already, raises no question about a conversion.
  const isInDoubt = isPebbleDb(valueOr(facts.renderedStorage, undefined));
  const harmless =
    "A server starts empty when the type of its storage has changed. It deletes nothing, so the data is still where it was.";
  return finding([...(isInDoubt ? look : []), ...returnToStore()], [...unsearched, harmless], true);
}

const CHOOSE_STORE = [
  "This program cannot tell which of them has your newest secrets. Delete none. In the Helm values, give the server config the storage type and path that last served your clients, and check the status again. File storage needs OpenBao 2.6 or older, and PebbleDB 2.7 or later. Any other store needs the newest version that has served it.",
];

/** Names the stores on the volume, and says why one of them has the data and the others have not. */
function volumeEvidence(facts: StatusFacts, { root, stores }: VolumeStores): string[] {
  if (stores.length === 0)
    return [
      `No initialised store was found in ${clean(root)} or its subfolders. If this is a new installation, there is nothing to migrate.`,
    ];
  const current = currentStores(facts);
  const remarks = stores.flatMap((copy) => {
    const originals = stores.filter(({ type, path }) => isFileStorage(type) && copy.copyOf.includes(path));
    if (current.includes(copy)) return originals.map((files) => describeCopy(copy, files));
    if (isFileStorage(copy.type)) return [];
    const unused = copy.type === "raft" ? "no Helm revision has selected" : "no server has opened";
    const isUnfinished = originals.some(({ isLocked }) => isLocked);
    return `The store in ${clean(copy.path)} is a copy that ${isUnfinished ? "was not finished" : unused}.`;
  });
  const data = missedStore(facts);
  const isElsewhere = data !== undefined && isFileStorage(data.type) && data.path !== root;
  const whyElsewhere =
    data?.path === posix.join(root, GUIDE_FOLDER)
      ? "OpenBao's guide to PebbleDB moves the files into that folder."
      : "If that folder is only a backup, it lacks all that was written after it.";
  return [
    `The volume has ${stores.map(describeStore).join(" and ")}.`,
    ...(isElsewhere ? [whyElsewhere] : []),
    ...remarks,
  ];
}

/** Diagnoses a server without data that has begun to join a leader which is now gone. The key would make it hang. */
export function joiningServer(pod: string): Finding {
  return {
    state: "empty",
    cause: `${pod} has no Raft data, and waits for a leader`,
    warning: DO_NOT_INITIALISE,
    evidence: [],
    remedy: waitForJoin(pod),
  };
}

function waitForJoin(pod: string): RemedyPart[] {
  return [
    "A Raft node without data joins the other nodes by itself. Its log says why it has not:",
    showLog(pod, "current"),
  ];
}

/**
 * Explains why a server with the expected storage type found no data. In this case nothing proves that the
 * data still exists.
 */
function whyStoreIsMissing(facts: StatusFacts): string {
  return valueOr(facts.nextPod, undefined)?.storeVolume === undefined
    ? "No persistent volume is known to contain the path of the storage. If the store was in the pod's own file system or in an emptyDir, it was deleted with the last pod."
    : "Either the path or the volume of the storage has changed, or the volume is a new one. This program cannot tell whether the old one still exists.";
}

function findStore(facts: StatusFacts, pod: PodView): RemedyPart[] {
  return [
    "If a change of the Helm values has moved the path or the volume, the data is still in the old place. Revert that change, but not the version of OpenBao, and check the status again.",
    ...replaceOnceChanged(facts, pod),
    "Otherwise look for a claim that is younger than your data, and for its former volume, which is Released. Do not delete either:",
    kubectl(["get", "pvc,pv"]),
    `If the volume is lost, restore a snapshot (${docsPath("day-after.md#restore-a-snapshot")}) or the backup file (${docsPath("backups.md#restore-a-server-from-the-backup-file")}).`,
  ];
}
