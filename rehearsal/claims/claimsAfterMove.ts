import type { KubeClient } from "../../components/cluster/kubeClient";
import type { JournalEntry } from "../../components/cluster/journal";
import type { LoadLog } from "../load/loadLog";
import { servedClaim } from "./servedClaim";
import { rehearsesWithArgoCd, type RehearsalOptions } from "../options/options";
import { includesStage } from "../options/lastStage";
import { REHEARSED_METHODS } from "../options/rehearsedMethod";
import type { ArgoCdKind } from "../argoCd/chartApplier";
import { syncedClaim } from "./argoCdClaims";
import { unreviewedClaims } from "./driftClaims";
import { cleanupClaims } from "./cleanupClaims";
import { fileStorageClaims, keepsFileStorage } from "./fileStorageClaim";
import { landedClaims, alertClaim, otherClusterClaim } from "./landedClaims";
import type { ArgoCdReview } from "./argoCdReview";
import type { FluxReview } from "./fluxReview";
import type { Claim } from "./claim";
import { handedBackClaim } from "./handedBackClaim";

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
  // Only a migration from file storage changes which Service the Ingress points to.
  const isRerouted = REHEARSED_METHODS[options.method].fromFileStorage && (load.roads ?? []).length > 0;
  const sinceCutover = [
    ...(isRerouted ? [servedClaim(load, journal)] : []),
    ...(keepsFileStorage(options) ? await fileStorageClaims(kube, names) : []),
  ];
  if (!includesStage(options, "land")) return sinceCutover;
  return [
    ...sinceCutover,
    await handedBackClaim(kube, options),
    ...(rehearsesWithArgoCd(options)
      ? []
      : [...(await landedClaims(kube, checkout, options.replicas)), await otherClusterClaim(checkout)]),
    ...(options.cleanup ? await cleanupClaims(kube, names) : []),
    ...(options.context === undefined ? [await alertClaim(kube, names)] : []),
    ...((await review?.claims()) ??
      (argoCd === undefined
        ? await unreviewedClaims(kube, checkout, options)
        : [await syncedClaim(kube, "at the end")])),
  ];
}
