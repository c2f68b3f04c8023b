// Who unseals, and with which key. The gate and the steps read the cluster at different moments, and share these rules.
import type { Facts } from "../../cluster/stepFacts";
import { isEntryOf, type JournalEntry } from "../../cluster/journal";
import type { SealStatus } from "../openBaoStatus";
import { keyFingerprint } from "./proveKey";

/**
 * Who unseals a server: this program, with the unseal key or the key shares of the key Secret; people, with key shares
 * of their own; or the server itself, by auto-unseal. The journal stores it under the key `opener`.
 */
export type UnsealMethod = "secret" | "people" | "itself";

/** The config key `unseal`. It does not apply to auto-unseal. */
type Configured = Exclude<UnsealMethod, "itself">;

/** What the journal has of a test of the key. */
type Proof = Facts<"key-proof">;

/** The unseal method of a server that answers. */
export function unsealMethodOf(
  unseal: Configured,
  { type, recoverySeal, migrating }: Pick<SealStatus, "type" | "recoverySeal" | "migrating">,
): UnsealMethod {
  const isAutoUnseal = recoverySeal === true || !["shamir", "unknown"].includes(type);
  // During a seal migration a server still takes its old key.
  return isAutoUnseal && migrating !== true ? "itself" : unseal;
}

/** The unseal method while no server answers: step key-proof has recorded an auto-unseal. */
export function recordedUnsealMethod(unseal: Configured, journal: readonly JournalEntry[]): UnsealMethod {
  return newestProof(journal)?.observed.opener === "itself" ? "itself" : unseal;
}

/** The newest proof in the journal. */
export function newestProof(journal: readonly JournalEntry[]): JournalEntry<"key-proof"> | undefined {
  return journal.findLast(isEntryOf(["key-proof", "key-proof-cutover"], "done"));
}

/** Whether the unseal method is still the proof's. Undefined if both are the key Secret: then `isProvenKey` decides. */
export function isProvenMethod({ opener: proven }: Proof, unseal: Configured): boolean | undefined {
  if (proven === "itself") return true;
  return proven === "people" || unseal === "people" ? proven === unseal : undefined;
}

/** Whether this is the unseal key that was tested. */
export function isProvenKey({ store, fingerprint }: Proof, unsealKey: string | undefined): boolean {
  if (typeof store !== "string" || unsealKey === undefined) return false;
  return keyFingerprint(unsealKey, store) === fingerprint;
}
