import { isDeepStrictEqual } from "node:util";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import { refresh, SERVER_APPLICATION, SYNC_POLICY } from "../argoCd/applications.ts";
import type { Claim } from "./claim.ts";

/**
 * Checks Argo CD's own comparison, because Helm stores no revision for what Argo CD applies.
 * @param when the moment, such as "at the end"
 */
export async function syncedClaim(kube: KubeClient, when: string): Promise<Claim> {
  const { spec, status } = await refresh(kube, SERVER_APPLICATION);
  const { resources = [], sync } = status ?? {};
  const others = resources
    .filter((one) => one.status !== "Synced")
    .map(({ kind, name }) => `${kind} ${name}`);
  const isOriginal = isDeepStrictEqual(spec.syncPolicy, SYNC_POLICY);
  return {
    claim: `${when}, the Application is Synced and has its original sync policy`,
    holds: sync?.status === "Synced" && isOriginal,
    seen: `${sync?.status} with ${resources.length} objects, ${others.join(", ") || "none differs"}; policy ${JSON.stringify(spec.syncPolicy)}`,
  };
}
