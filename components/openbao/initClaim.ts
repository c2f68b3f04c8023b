import { KubeError, type KubeClient, type KubeReader } from "../cluster/kubeClient.ts";
import type { KubeObject } from "../cluster/kubeObject.ts";
import { OUR_LABELS } from "../cluster/fieldOwners.ts";
import { configMapsPath } from "../cluster/paths.ts";

/**
 * The name of the ConfigMap (the "claim") that records which run may initialise the store, and how far the
 * initialisation got. Only one run can create it. It contains no secret.
 */
export const CLAIM_NAME = "openbao-raft-migration-init";

/**
 * The states of the init claim:
 * - "calling": recorded before the init request, so the request may or may not have been sent.
 * - "initialised": the response to the init request was received.
 * - "not-made": the request created no store, or a rollback has set the store aside. Any existing store was
 *   created by someone else.
 * - "kept": the store has data, or its keys are saved, so it must never be emptied again.
 */
const CLAIM_STATES = ["calling", "initialised", "not-made", "kept"] as const;
export type ClaimState = (typeof CLAIM_STATES)[number];

export interface InitClaim {
  readonly state: ClaimState;
  /** The run that owns the right to initialise the store, identified by its holder identity in the Lease. */
  readonly holder: string;
  readonly pod: string;
  /** The cluster id of the store that was initialised by the run that this record names, once it is known. */
  readonly clusterId?: string;
  readonly resourceVersion: string;
}

/**
 * Thrown when another run owns the right to initialise the store, or the ConfigMap that records this right
 * has changed since it was read.
 */
export class ClaimLost extends Error {
  override readonly name = "ClaimLost";
}

interface ClaimObject extends KubeObject {
  data?: Record<string, string>;
}

/**
 * Reads the ConfigMap that records which run may initialise the store. Returns undefined if no run has
 * created one.
 * @throws Error if the ConfigMap's content is invalid
 */
export async function readClaim(kube: KubeReader, namespace: string): Promise<InitClaim | undefined> {
  const object = await kube.find<ClaimObject>(configMapsPath(namespace, CLAIM_NAME));
  return object === undefined ? undefined : parseClaim(object);
}

/**
 * Claims the right to initialise `pod`. Creates the ConfigMap, or takes it over from a run that has ended.
 * The takeover uses the resourceVersion as a precondition, so only one of two competing runs succeeds
 * (hazards F8, F51).
 * @param existing the result of `readClaim`. A claim in state "kept" is never taken over.
 * @throws ClaimLost
 */
export async function takeClaim(
  kube: KubeClient,
  namespace: string,
  existing: InitClaim | undefined,
  wanted: { readonly holder: string; readonly pod: string },
): Promise<InitClaim> {
  if (existing?.state === "kept") throw new ClaimLost("the store was initialised and is in use");
  const data = { state: "calling", ...wanted };
  const labels = OUR_LABELS;
  const configMap: ClaimObject = {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name: CLAIM_NAME, labels },
    data,
  };
  try {
    return parseClaim(
      existing === undefined
        ? await kube.create(configMapsPath(namespace), configMap)
        : await kube.mergePatch(configMapsPath(namespace, CLAIM_NAME), {
            metadata: { resourceVersion: existing.resourceVersion },
            // Clear the recorded cluster id, because it identifies the store that the run that previously
            // owned this ConfigMap initialised.
            data: { ...data, clusterId: null },
          }),
    );
  } catch (error) {
    throw conflictToClaimLost(error);
  }
}

/**
 * Updates the state in the ConfigMap that records how far the store's initialisation got.
 * @throws ClaimLost if another run has taken over the right to initialise
 */
export async function updateClaim(
  kube: KubeClient,
  namespace: string,
  claim: InitClaim,
  to: { readonly state: ClaimState; readonly clusterId?: string },
): Promise<InitClaim> {
  const data = {
    state: to.state,
    holder: claim.holder,
    pod: claim.pod,
    ...((to.clusterId ?? claim.clusterId) !== undefined && { clusterId: to.clusterId ?? claim.clusterId! }),
  };
  try {
    return parseClaim(
      await kube.mergePatch<ClaimObject>(configMapsPath(namespace, CLAIM_NAME), {
        metadata: { resourceVersion: claim.resourceVersion },
        data,
      }),
    );
  } catch (error) {
    throw conflictToClaimLost(error);
  }
}

function parseClaim(object: ClaimObject): InitClaim {
  const { state: storedState, holder, pod, clusterId } = object.data ?? {};
  const state = CLAIM_STATES.find((known) => known === storedState);
  if (state === undefined || holder === undefined || pod === undefined) {
    throw new Error(
      `ConfigMap "${CLAIM_NAME}" lacks a valid state, holder or pod (state ${JSON.stringify(storedState ?? null)}), so somebody has edited it. Find out who did before you continue`,
    );
  }
  return {
    state,
    holder,
    pod,
    ...(clusterId !== undefined && { clusterId }),
    resourceVersion: object.metadata?.resourceVersion ?? "",
  };
}

function conflictToClaimLost(error: unknown): unknown {
  if (!(error instanceof KubeError) || error.status !== 409) return error;
  return new ClaimLost(`another run is initialising the store (ConfigMap "${CLAIM_NAME}")`, {
    cause: error,
  });
}
