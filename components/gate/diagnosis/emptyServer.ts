// Diagnoses a server that is running but has found no initialised store.
import type { PodView } from "../../cluster/readWorkload";
import { clean } from "../../text/text";
import { docsPath, kubectl } from "../../config/commands";
import type { MigrationConfig } from "../../config/configSchema";
import type { RemedyPart } from "../../config/remedy";
import type { SealStatus } from "../../openbao/openBaoStatus";
import { isLost, raftStores } from "../derived/raftStores";
import { valueOr } from "../read/observed";
import type { StatusFacts } from "../read/readStatusFacts";
import { evidenceOf, troubleOf } from "./evidence";
import type { Finding } from "./finding";
import { nextStartOf } from "./nextStart";
import { showLog } from "./remedies";
import { mayReplace, replace, replaceOnceChanged } from "./replacePod";
import { revertChange } from "./revertChange";

const DO_NOT_INITIALISE = "DO NOT INITIALISE THE SERVER, and stop any Job or operator that would.";

export function emptyServer(
  facts: StatusFacts,
  config: MigrationConfig,
  pod: PodView,
  seal: SealStatus,
): Finding {
  const storage = clean(seal.storageType);
  const next = nextStartOf(facts);
  const finding = (remedy: readonly RemedyPart[], evidence: readonly string[]): Finding => ({
    state: "empty",
    cause:
      next.opensStore === false && next.isUpdate
        ? `${pod.name} has started empty, because ${next.why}`
        : `${pod.name} has started empty, on storage "${storage}" that is not initialised`,
    warning: `The data is intact. ${DO_NOT_INITIALISE}`,
    evidence,
    remedy,
  });
  const isOnOtherStorage = valueOr(facts.renderedStorage, seal.storageType) !== seal.storageType;
  const others = raftStores(facts, config).filter((store) => !isLost(store));
  const mayJoin = storage === "raft" && !isOnOtherStorage && others.length > 0;
  if (mayJoin && next.opensStore !== false)
    return {
      ...finding(waitForJoin(pod.name), evidenceOf(troubleOf(facts, pod.name))),
      ...(others.every(({ kind }) => kind !== "data") && { warning: DO_NOT_INITIALISE }),
    };
  if (next.opensStore !== false && !isOnOtherStorage)
    return { ...finding(findStore(facts, pod), [whyStoreIsMissing(facts)]), warning: DO_NOT_INITIALISE };
  return finding(mayReplace(facts, pod) ? replace(pod) : revertChange(facts, config), [
    "A server starts empty when the type of its storage has changed. It deletes nothing, so the data is still where it was.",
  ]);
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
    "If a change of the Helm values has moved the path or the volume, the data is still in the old place. Revert that change, and check the status again.",
    ...replaceOnceChanged(facts, pod),
    "Otherwise look for a claim that is younger than your data, and for its former volume, which is Released. Do not delete either:",
    kubectl(["get", "pvc,pv"]),
    `If the volume is lost, restore a snapshot (${docsPath("day-after.md#restore-a-snapshot")}) or the backup file (${docsPath("backups.md#restore-a-server-from-the-backup-file")}).`,
  ];
}
