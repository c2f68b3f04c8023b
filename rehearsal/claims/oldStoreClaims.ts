import type { RehearsalOptions } from "../options/options.ts";
import { REHEARSED_METHODS } from "../options/rehearsedMethod.ts";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import type { Claim } from "./claim.ts";
import { volumeFolder } from "../cluster/claimVolume.ts";
import { dataClaim } from "../objects/names.ts";
import { samePebbleDbFilesClaim, pebbleDbFenceClaim } from "./pebbleDbClaims.ts";
import { recordsOf } from "../../components/cluster/stepRecords.ts";
import { readJournal } from "../../components/cluster/journal.ts";
import { SOURCE_NAMESPACE } from "../objects/namespaces.ts";
import { sameManifestClaim, fenceClaim } from "./fileStorageClaim.ts";

/** Returns true if the old store still exists at the end of the rehearsal, on a volume that this machine can read. */
export function keepsOldStore({
  context,
  method,
  cleanup,
}: Pick<RehearsalOptions, "context" | "method" | "cleanup">): boolean {
  return context === undefined && REHEARSED_METHODS[method].copiesEntries && !cleanup;
}

/**
 * Checks that the old store is unchanged except for its fence, because a rollback may start the server on it. The rehearsal
 * hashes the files itself, independently of the program.
 */
export async function oldStoreClaims(
  kube: KubeClient,
  { names, storage }: Pick<RehearsalOptions, "names" | "storage">,
): Promise<Claim[]> {
  const folder = await volumeFolder(kube, dataClaim(names));
  if (storage === "pebbledb") return [samePebbleDbFilesClaim(folder), pebbleDbFenceClaim(folder)];
  const carryEntry = recordsOf(await readJournal(kube, SOURCE_NAMESPACE)).step("carry").result;
  return [sameManifestClaim(folder, carryEntry?.observed ?? {}), fenceClaim(folder)];
}
