// After an update to 2.7, a server on PebbleDB starts empty beside the old files, and somebody or something may initialise it.
import type { PodView } from "../../cluster/readWorkload";
import { clean } from "../../cluster/text";
import { docsPath } from "../../config/commands";
import type { MigrationConfig } from "../../config/configSchema";
import { newestProof } from "../../openbao/keys/unsealMethod";
import { valueOr } from "../read/observed";
import type { StatusFacts } from "../read/readStatusFacts";
import type { Diagnosis } from "./finding";
import { isSecondStore } from "./nextStart";
import { mayReplace, replace } from "./replacePod";
import { revertChange } from "./revertChange";

/** Undefined unless the first server runs on an initialised PebbleDB store, and the data was in file storage before. */
export function secondStore(facts: StatusFacts, config: MigrationConfig): Diagnosis | undefined {
  const pod = valueOr(facts.pods, []).find(({ ordinal }) => ordinal === 0);
  const answer = pod && facts.servers[pod.name];
  if (pod === undefined || answer?.known !== true || !isSecondStore(facts, answer.value.seal))
    return undefined;
  const { version, sealed } = answer.value.seal;
  return {
    state: "second-store",
    // A store that the user has copied to PebbleDB on purpose looks the same from outside.
    served: sealed ? false : null,
    cause: `${pod.name} was updated to OpenBao ${clean(version)}, which has no file storage, and runs on a PebbleDB store that somebody has initialised`,
    warning:
      "The update copies no secret. Unless you have copied the store to PebbleDB yourself, this store is a new one, and your secrets are still intact in the old files on the same volume. Do not delete the volume claim or any key, and do not initialise again.",
    evidence: whichKey(facts),
    remedy: [
      `What clients have written since the update is only in the new store, so export it before you go back. That store stays on the volume, and only the new keys open it: keep them. ${docsPath("troubleshooting.md#the-empty-server-was-initialised")} has the details.`,
      ...goBack(facts, config, pod),
    ],
  };
}

function whichKey({ nextPod, journal }: StatusFacts): string[] {
  const copy = newestProof(valueOr(journal, []))?.observed.keyCopy;
  const where =
    copy === undefined
      ? "look for the old ones in Git, in a backup of the cluster, or in your password manager"
      : `Secret ${clean(copy)} has a copy of the old ones`;
  const opens =
    valueOr(nextPod, undefined)?.autoUnseal === undefined
      ? "Only the OLD unseal key opens the old files. Without it, nobody can decrypt them."
      : "The old files open with the same auto-unseal key as before. To log in, you need an OLD token or login, or the OLD recovery keys.";
  return [opens, `If the initialisation has overwritten the Secret with your keys, ${where}.`];
}

function goBack(facts: StatusFacts, config: MigrationConfig, pod: PodView): Diagnosis["remedy"] {
  return mayReplace(facts, pod)
    ? ["If a Secret holds your keys, save the new ones, and put the old ones back.", ...replace(pod)]
    : revertChange(facts, config);
}
