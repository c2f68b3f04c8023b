// Diagnoses a second store. When the server config is switched to PebbleDB or Raft, the server starts empty
// next to the old file storage, and a person or a tool may then initialise that empty store. It may also find an incomplete copy there.
import { clean } from "../../text/text.ts";
import { docsPath, setConfig } from "../../config/commands.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import { newestProof } from "../../openbao/keys/unsealMethod.ts";
import { valueOr } from "../read/observed.ts";
import type { StatusFacts } from "../read/readStatusFacts.ts";
import type { Diagnosis } from "./finding.ts";
import { isSecondStore, neverHadFileStorage } from "./dataPlace.ts";
import { mayReplace, replace } from "./replacePod.ts";
import { revertChange } from "./revertChange.ts";
import { describeCopy, describeStore, originOf, seenStores, STORES_PAGE, type Origin } from "./seenStores.ts";
import { pod0, server0, recordsIn } from "../derived/progress.ts";
import { storageName, isSource } from "../../sources/sourceKinds.ts";
import { isPebbleDb } from "../../sources/pebbleDb/pebbleDb.ts";

const DETAILS = "troubleshooting.md#the-empty-server-was-initialised";

/**
 * Returns a diagnosis if the data was in file storage and the first server now runs on an initialised store
 * of another type. Otherwise returns undefined.
 */
export function secondStore(facts: StatusFacts, config: MigrationConfig): Diagnosis | undefined {
  const pod = pod0(facts);
  const answer = pod && facts.servers[pod.name];
  if (pod === undefined || answer?.known !== true || !isSecondStore(facts, answer.value.seal))
    return undefined;
  const { sealed, storageType } = answer.value.seal;
  const type = storageName(storageType);
  const origin = originOf(facts, storageType);
  const files = "files" in origin ? describeStore(origin.files) : "the store that stage backup has found";
  const keep = "Do not delete the volume claim or any key, and do not initialise again.";
  const isCopy = "copy" in origin;
  const [relation, state] = relationOf(origin, files);
  return {
    state: "second-store",
    // Clients may use the new store on purpose.
    served: sealed ? false : null,
    cause: `${pod.name} runs on a ${type} store ${relation}`,
    warning: `${state} ${keep}`,
    evidence: isCopy ? [] : unsealKeyAdvice(facts),
    remedy: [
      `If this server has all the secrets that you need, keep it. Otherwise return to ${"files" in origin ? "the file storage" : "the earlier store"}. What clients have written to ${type} is only in that store, so export it first. That store stays on the volume${isCopy ? "" : ", and only the new keys unseal it: keep them"}. ${docsPath(isCopy ? STORES_PAGE : DETAILS)} has the details.`,
      ...(isCopy ? [] : ["If a Secret holds your keys, save the new ones, and put the old ones back."]),
      ...(mayReplace(facts, pod) ? replace(pod) : revertChange(facts, config)),
      ...(storageType === "raft"
        ? [
            "Only if you have read your secrets from this server, and keep it, select the method for Raft:",
            setConfig({ carry: "none", "snapshot.file": "raft.snap" }),
          ]
        : []),
      ...(isSource(storageType) && "files" in origin
        ? [
            `Only if you have read your newest secrets from this server, and want to migrate it, mark the files as outdated, as ${docsPath(STORES_PAGE)} describes.`,
          ]
        : []),
      ...(isSource(storageType) && !facts.volumeStores.known
        ? [
            "If you have converted the store on purpose, use a kubeconfig with the permission for pods/exec, so that the program can compare the stores.",
          ]
        : []),
    ],
  };
}

/** Returns a clause that relates the running store to the file storage, and what that means for the secrets. */
function relationOf({ kind }: Origin, files: string): [relation: string, state: string] {
  if (kind === "unfinished")
    return [
      `whose copy from ${files} was not finished`,
      "Secrets may be missing on this server. The file storage is intact.",
    ];
  if (kind === "diverged")
    return [
      `that was copied from ${files} before the last write to those files`,
      "Secrets may be missing or outdated on this server. Both stores are intact, and each may have writes that the other lacks.",
    ];
  const comparison =
    kind === "new"
      ? `This store has none of the mounts of ${files}, so it is not a copy of it.`
      : `This program cannot tell whether this store is a copy of ${files}.`;
  return [
    `that somebody has initialised beside ${files}`,
    `${comparison} Your earlier secrets are intact in that store.`,
  ];
}

/** Adds what is known about the origin of the PebbleDB store on which the first server runs. */
export function withOrigin(facts: StatusFacts, diagnosis: Diagnosis): Diagnosis {
  const seal = server0(facts)?.seal;
  const isOnPebbleDb = seal?.initialized === true && isPebbleDb(seal.storageType);
  if (!isOnPebbleDb || ["second-store", "old-values"].includes(diagnosis.state)) return diagnosis;
  return { ...diagnosis, evidence: [...diagnosis.evidence, ...originEvidence(facts)] };
}

function originEvidence(facts: StatusFacts): string[] {
  const origin = originOf(facts, "pebbledb");
  if (origin.kind === "converted" || origin.kind === "diverged")
    return [
      `The store was converted to PebbleDB from ${describeStore(origin.files)}.`,
      describeCopy(origin.copy, origin.files),
    ];
  if (origin.kind === "only-store") return [];
  const check = `Read one of your secrets from this server. If it is missing, see ${docsPath(DETAILS)}.`;
  if (!facts.volumeStores.known)
    return neverHadFileStorage(facts)
      ? []
      : [
          `The volume could not be searched: ${facts.volumeStores.why}. So this program cannot tell whether the store was converted from file storage or initialised as a new one. ${check}`,
        ];
  const stores = (seenStores(facts) ?? []).map(describeStore).join(" and ");
  return stores === ""
    ? []
    : [`The volume has ${stores}. This program cannot tell how they are related. ${check}`];
}

function unsealKeyAdvice({ nextPod, journal }: StatusFacts): string[] {
  const copy = newestProof(recordsIn(journal))?.observed.keyCopy;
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
