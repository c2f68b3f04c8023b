import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import type { JournalEntry } from "../../components/cluster/journal.ts";
import type { LoadLog } from "../load/loadLog.ts";
import { servedClaim } from "./servedClaim.ts";
import { rehearsesWithArgoCd, type RehearsalOptions } from "../options/options.ts";
import { includesStage } from "../options/lastStage.ts";
import { REHEARSED_METHODS } from "../options/rehearsedMethod.ts";
import type { ArgoCdKind } from "../argoCd/chartApplier.ts";
import { syncedClaim } from "./argoCdClaims.ts";
import { unreviewedClaims } from "./driftClaims.ts";
import { cleanupClaims } from "./cleanupClaims.ts";
import { landedClaims, alertClaim, otherClusterClaim } from "./landedClaims.ts";
import type { ArgoCdReview } from "./argoCdReview.ts";
import type { FluxReview } from "./fluxReview.ts";
import type { Claim } from "./claim.ts";
import { handedBackClaim } from "./handedBackClaim.ts";
import { keepsOldStore, oldStoreClaims } from "./oldStoreClaims.ts";

export interface AfterMigration {
  readonly options: RehearsalOptions;
  readonly kube: KubeClient;
  /** Folder of the Git checkout that contains the source server's manifests. */
  readonly checkout: string;
  /** With `--flux` or `--delivery argocd`, the simulated reviewer that merges the branch of stage land. */
  readonly review: FluxReview | ArgoCdReview | undefined;
  /** The Argo CD that applies the chart, if there is one. */
  readonly argoCd: ArgoCdKind | undefined;
}

/**
 * Checks the cluster and Git after the last stage, and returns the assertions that apply to these options.
 * Add any new assertion about the end state here.
 */
export async function claimsAfterMove(
  { options, kube, checkout, review, argoCd }: AfterMigration,
  load: LoadLog,
  journal: readonly JournalEntry[],
): Promise<Claim[]> {
  const { names } = options;
  // Only a migration that copies the entries changes which Service the Ingress points to.
  const isRerouted = REHEARSED_METHODS[options.method].copiesEntries && (load.roads ?? []).length > 0;
  const sinceCutover = [
    ...(isRerouted ? [servedClaim(load, journal)] : []),
    ...(keepsOldStore(options) ? await oldStoreClaims(kube, options) : []),
  ];
  if (!includesStage(options, "land")) return sinceCutover;
  return [
    ...sinceCutover,
    await handedBackClaim(kube, options),
    ...(rehearsesWithArgoCd(options)
      ? []
      : [...(await landedClaims(kube, checkout, options.replicas)), await otherClusterClaim(checkout)]),
    ...(options.cleanup ? await cleanupClaims(kube, options) : []),
    ...(options.context === undefined ? [await alertClaim(kube, names)] : []),
    ...((await review?.claims()) ??
      (argoCd === undefined
        ? await unreviewedClaims(kube, checkout, options)
        : [await syncedClaim(kube, "at the end")])),
  ];
}
