import type { KubeClient } from "../../components/cluster/kubeClient";
import { deliveryInfo } from "../../components/release/deliveryInfo";
import type { JournalEntry } from "../../components/cluster/journal";
import type { LoadLog } from "../load/loadLog";
import { servedClaim } from "./servedClaim";
import type { RehearsalOptions } from "../options/options";
import { REHEARSED_PATHS } from "../options/rehearsedPath";
import { unreviewedClaims, argoClaims } from "./driftClaims";
import { cleanupClaims } from "./cleanupClaims";
import { fileStorageClaims, keepsFileStorage } from "./fileStorageClaim";
import { landedClaims, alertClaim } from "./landedClaims";
import { FluxReview } from "./fluxReview";
import type { Claim } from "./claim";

export interface AfterMove {
  readonly options: RehearsalOptions;
  readonly kube: KubeClient;
  /** The platform's Git checkout. */
  readonly checkout: string;
  /** Merges the landed branch, with `--flux`. */
  readonly review: FluxReview | undefined;
  /** Whether the cluster's own Argo CD applies the chart. */
  readonly realArgoCd: boolean;
}

/** The claims on the cluster and on Git after stage land, each with its condition. A new one gets its line here. */
export async function claimsAfterMove(
  { options, kube, checkout, review, realArgoCd }: AfterMove,
  load: LoadLog,
  journal: readonly JournalEntry[],
): Promise<Claim[]> {
  const { names } = options;
  // Only the values for a move from file storage change where the Ingress leads.
  const isRerouted = REHEARSED_PATHS[options.carry].fromFileStorage && (load.roads ?? []).length > 0;
  return [
    ...(isRerouted ? [servedClaim(load, journal)] : []),
    ...(deliveryInfo(options).asksPeople ? [] : await landedClaims(kube, checkout, options.replicas)),
    ...(options.cleanup ? await cleanupClaims(kube, names) : []),
    ...(options.context === undefined ? [await alertClaim(kube, names)] : []),
    ...(keepsFileStorage(options) ? await fileStorageClaims(kube, names) : []),
    ...((await review?.claims()) ??
      (realArgoCd ? await argoClaims(kube) : await unreviewedClaims(kube, checkout, options))),
  ];
}
