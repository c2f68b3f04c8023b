// Diagnoses a second store. When the server config is switched to PebbleDB or Raft, the server starts empty
// next to the old file storage, and a person or a tool may then initialise that empty store.
import type { PodView } from "../../cluster/readWorkload";
import { clean } from "../../text/text";
import { docsPath, setConfig } from "../../config/commands";
import type { MigrationConfig } from "../../config/configSchema";
import { newestProof } from "../../openbao/keys/unsealMethod";
import { valueOr } from "../read/observed";
import type { StatusFacts } from "../read/readStatusFacts";
import type { Diagnosis } from "./finding";
import { isSecondStore } from "./nextStart";
import { mayReplace, replace } from "./replacePod";
import { revertChange } from "./revertChange";
import { pod0 } from "../derived/progress";

/**
 * Returns a diagnosis if the data was in file storage and the first server now runs on an initialised store
 * of another type. Otherwise returns undefined.
 */
export function secondStore(facts: StatusFacts, config: MigrationConfig): Diagnosis | undefined {
  const pod = pod0(facts);
  const answer = pod && facts.servers[pod.name];
  if (pod === undefined || answer?.known !== true || !isSecondStore(facts, answer.value.seal))
    return undefined;
  const { version, sealed, storageType } = answer.value.seal;
  const isUpdate = storageType === "pebbledb";
  const [change, type] = isUpdate ? ["update", "PebbleDB"] : ["change", "Raft"];
  const happened = isUpdate
    ? `was updated to OpenBao ${clean(version)}, which has no file storage`
    : "was switched to Raft before this program had copied the data";
  return {
    state: "second-store",
    // Availability is unknown for an unsealed server, because a store that the user copied on purpose looks
    // the same as a new one.
    served: sealed ? false : null,
    cause: `${pod.name} ${happened}, and runs on a ${type} store that somebody has initialised`,
    warning: `The ${change} copies no secret. Unless you have copied the store to ${type} yourself, this store is a new one, and your secrets are still intact in the old files on the same volume. Do not delete the volume claim or any key, and do not initialise again.`,
    evidence: unsealKeyAdvice(facts),
    remedy: [
      `What clients have written since the ${change} is only in the new store, so export it before you go back. That store stays on the volume, and only the new keys unseal it: keep them. ${docsPath("troubleshooting.md#the-empty-server-was-initialised")} has the details.`,
      ...returnToFileStorage(facts, config, pod),
      ...(isUpdate
        ? []
        : [
            "Only if you have copied the data yourself, and have read your secrets from this server, keep it instead:",
            setConfig({ carry: "none", "snapshot.file": "raft.snap" }),
          ]),
    ],
  };
}

function unsealKeyAdvice({ nextPod, journal }: StatusFacts): string[] {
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

function returnToFileStorage(facts: StatusFacts, config: MigrationConfig, pod: PodView): Diagnosis["remedy"] {
  return mayReplace(facts, pod)
    ? ["If a Secret holds your keys, save the new ones, and put the old ones back.", ...replace(pod)]
    : revertChange(facts, config);
}
