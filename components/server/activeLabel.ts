// Once the Helm values select Raft, the chart routes its Ingress, its routes and the UI Service to the pod
// that is labelled as active. A server on the old storage never sets that label on itself, nor does a Raft node
// without service registration, so this program sets it until that server is stopped.
import type { PlannedWrite } from "../cluster/dryRun.ts";
import { KubeError } from "../cluster/kubeClient.ts";
import { podsPath } from "../cluster/paths.ts";
import { deliveryOf } from "../release/deliveryOf.ts";
import type { StepContext } from "../run/step.ts";
import { readServerState, type ServerState } from "./serverState.ts";
import { kubectl } from "../config/commands.ts";
import { ACTIVE_LABEL, activeService } from "../chart/objects.ts";

/**
 * Returns the patch that sets the active label on the first server pod, or removes the label if `value` is
 * null.
 */
export function activeLabelWrite(release: string, value: "true" | null = "true"): Required<PlannedWrite> {
  return {
    object: { apiVersion: "v1", kind: "Pod", metadata: { name: `${release}-0` } },
    patch: { metadata: { labels: { [ACTIVE_LABEL]: value } } },
  };
}

/**
 * Sets or removes the active label on the single server. If the API server rejects the
 * patch, this is only logged, because one of three things is true: the preflight gate reported the problem
 * and the user waived it, no client needs the label, or the migration is in progress and must finish.
 */
export async function labelActive(ctx: StepContext, state: ServerState, active: boolean): Promise<void> {
  const isLabelled = state.pod0?.metadata?.labels?.[ACTIVE_LABEL] === "true";
  const isSoleNode = ctx.input.method.keepsStore && state.status0?.sealed === false;
  const mayChange = state.isOnOldStore || (isSoleNode && active);
  if (!mayChange || isLabelled === active) return;
  const { namespace, release } = ctx.input;
  const { patch } = activeLabelWrite(release, active ? "true" : null);
  try {
    await ctx.kube.mergePatch(`${podsPath(namespace)}/${release}-0`, patch);
  } catch (error) {
    if (!(error instanceof KubeError) || ![400, 403, 404, 422].includes(error.status)) throw error;
    const command = kubectl(["label", "pod", `${release}-0`, `${ACTIVE_LABEL}${active ? "=true" : "-"}`]);
    const effect = active
      ? `Service ${activeService(release)} has no endpoint until the server has restarted`
      : `the pod keeps the label ${ACTIVE_LABEL}`;
    ctx.log(
      `the label of ${release}-0 could not be changed (HTTP ${error.status}), so ${effect}. To change it yourself:`,
      [command],
    );
  }
}

/**
 * Sets the active label in advance if the user applies the Helm values. Clients then keep reaching the server
 * even if the values for Raft are merged before the cutover asks for them. Until then nothing selects the label.
 */
export async function labelAheadOfValues(ctx: StepContext): Promise<void> {
  if (deliveryOf(ctx.input).userAppliesValues && !ctx.input.method.startsEmpty)
    await labelActive(ctx, await readServerState(ctx), true);
}
