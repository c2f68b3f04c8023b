import type { RehearsalOptions } from "../options/options.ts";
import { isSource } from "../../components/sources/sourceKinds.ts";

/**
 * Lists the checks that this rehearsal skips, compared with a default rehearsal on the cluster that the
 * rehearsal builds itself.
 */
export function omittedClaims({
  context,
  storage,
  tls,
}: Pick<RehearsalOptions, "context" | "storage" | "tls">): string[] {
  const externalSecrets = "that External Secrets still syncs after the migration";
  if (context === undefined) return tls ? [externalSecrets] : [];
  return [
    "that the documented Roles are enough (the stages ran with the permissions of the kubeconfig)",
    "that no key or token is in the API server's audit log",
    "that the alerts are installed",
    externalSecrets,
    ...(isSource(storage) ? ["that the old store is unchanged and fenced"] : []),
  ];
}
