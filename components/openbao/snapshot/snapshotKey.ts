import { createDecipheriv } from "node:crypto";
import { keyBytes } from "../keys/shamir.ts";
import { SnapshotProblem, type SnapshotFacts } from "./readSnapshot.ts";
import { reveal, type Credential } from "../keys/concealed.ts";
import { firstField } from "../protobuf.ts";

const NONCE_BYTES = 12;
const TAG_BYTES = 16;

/**
 * Verifies offline that the unseal key can unseal a snapshot. SHA256SUMS.sealed is SHA256SUMS encrypted with
 * that key using AES-256-GCM (observed with OpenBao 2.4.0 and a Shamir seal with one share). Restoring a
 * snapshot from another cluster, or from before a rekey, would leave a store that cannot be unsealed (hazard
 * F29).
 * @param key the unseal key as `bao operator init` prints it, in base64 or hex
 * @throws SnapshotProblem
 */
export function assertKeyDecryptsSnapshot(
  facts: Pick<SnapshotFacts, "sums" | "sealedSums">,
  key: Credential,
): void {
  // The seal writes a protobuf message whose field 1 is the ciphertext.
  const sealed = firstField(facts.sealedSums);
  const raw = keyBytes(reveal(key));
  if (sealed === undefined || sealed.length <= NONCE_BYTES + TAG_BYTES) {
    throw new SnapshotProblem(
      "the snapshot was not sealed by one Shamir key, so the stored key cannot be tested on it",
      "F29",
    );
  }
  if (raw === undefined || !decryptsToSums(sealed, raw, facts.sums)) {
    throw new SnapshotProblem(
      "the stored unseal key does not decrypt it: the snapshot is from another cluster, or the store was rekeyed since. Take another snapshot, or add the key that was valid then under a new name, and point the config key keySecret.unsealKey or keyFile at it. Do not overwrite the stored key",
      "F29",
    );
  }
}

function decryptsToSums(sealed: Buffer, key: Buffer, sums: Buffer): boolean {
  try {
    const decipher = createDecipheriv("aes-256-gcm", key, sealed.subarray(0, NONCE_BYTES));
    decipher.setAuthTag(sealed.subarray(-TAG_BYTES));
    const body = sealed.subarray(NONCE_BYTES, -TAG_BYTES);
    return sortLines(Buffer.concat([decipher.update(body), decipher.final()])) === sortLines(sums);
  } catch {
    return false;
  }
}

/**
 * Sorts the lines of a text for comparison, because the server writes them in a different order each time
 * (observed with OpenBao 2.4.0).
 */
function sortLines(text: Buffer): string {
  return text.toString("latin1").split("\n").sort().join("\n");
}
