// Decides who unseals the servers, and whether the unseal key is still the key that was verified. The
// preflight checks and the steps read the cluster at different times, and both use these rules.
import type { Facts } from "../../cluster/stepFacts.ts";
import type { SealStatus } from "../openBaoStatus.ts";
import { keyFingerprint } from "./proveKey.ts";
import type { Credential } from "./concealed.ts";
import type { StepEntry, StepRecords } from "../../cluster/stepRecords.ts";

/**
 * Who unseals a server. With "secret", this program uses the key or key shares in the key Secret or the
 * key file. With "people", key holders submit their own shares. With "itself", the server uses auto-unseal.
 * The journal stores the method in the field `opener`.
 */
export type UnsealMethod = "secret" | "people" | "itself";

/** The config key `unseal`. It does not apply to auto-unseal. */
type Configured = Exclude<UnsealMethod, "itself">;

/** The journal's record of a successful verification of the unseal key. */
type Proof = Facts<"key-proof">;

/** Determines the unseal method from the configured method and a running server's seal status. */
export function unsealMethodOf(
  unseal: Configured,
  { type, recoverySeal, migrating }: Pick<SealStatus, "type" | "recoverySeal" | "migrating">,
): UnsealMethod {
  const isAutoUnseal = recoverySeal === true || !["shamir", "unknown"].includes(type);
  // During a seal migration, the server must still be unsealed with its old key.
  return isAutoUnseal && migrating !== true ? "itself" : unseal;
}

/**
 * Determines the unseal method when no server responds. It is auto-unseal if the journal's record of the
 * unseal key test (step key-proof) says so, and the configured method otherwise.
 */
export function recordedUnsealMethod(unseal: Configured, records: StepRecords): UnsealMethod {
  return newestProof(records)?.observed.opener === "itself" ? "itself" : unseal;
}

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    /** Any step writes this entry when it has tested a stored key that replaces the key holders. */
    "key-test": { file: never; facts: ProvenKey };
  }
}

/** Returns the journal's most recent successful verification of the unseal key. */
export function newestProof(records: StepRecords): StepEntry<"key-proof"> | undefined {
  return records.step(["key-proof", "key-proof-cutover", "key-test"]).result;
}

/**
 * Returns whether the unseal method is still the one that was recorded when the unseal key was tested (step
 * key-proof). Returns undefined if both methods use the key Secret. In that case, use `isProvenKey` to
 * compare the key itself.
 */
export function isProvenMethod({ opener: proven }: Proof, unseal: Configured): boolean | undefined {
  if (proven === "itself") return true;
  return proven === "people" || unseal === "people" ? proven === unseal : undefined;
}

/** Returns true if `unsealKey` is the key that step key-proof verified. */
export function isProvenKey({ store, fingerprint }: Proof, unsealKey: Credential | undefined): boolean {
  if (typeof store !== "string" || unsealKey === undefined) return false;
  return keyFingerprint(unsealKey, store) === fingerprint;
}
