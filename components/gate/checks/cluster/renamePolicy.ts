import { createHash } from "node:crypto";
import type { Policy } from "../../../cluster/networkPolicies.ts";
import { POLICY_NAME } from "../../../cluster/raftPolicyObjects.ts";
import { kubectl } from "../../../config/commands.ts";
import type { MigrationConfig } from "../../../config/configSchema.ts";
import { snippetOf, type RemedyPart } from "../../../config/remedy.ts";
import { toYaml } from "../../../text/toYaml.ts";

/** Returns how to give the policy openbao-raft another name, without a moment in which its pods lack it. */
export function renamePolicy(
  why: string,
  { kind, specs }: Policy,
  { namespace }: MigrationConfig,
): RemedyPart[] {
  const [spec, ...more] = specs;
  const rest = {
    apiVersion: kind === "NetworkPolicy" ? "networking.k8s.io/v1" : "cilium.io/v2",
    kind,
    metadata: { name: `${POLICY_NAME}-${digestOf(specs)}`, namespace },
    ...(more.length > 0 && { specs: more }),
  };
  return [
    `${why}, so give the policy another name. If Git or a chart has the policy, rename it there. Otherwise apply this copy:`,
    snippetOf(toYaml({ spec, ...rest }, { sortMapEntries: true })),
    "Only when the policy exists under its new name, delete the old one:",
    kubectl(["delete", kind.toLowerCase(), POLICY_NAME, "--ignore-not-found"]),
  ];
}

/** Makes the copy's name differ from that of an earlier copy, which a third release would otherwise overwrite. */
function digestOf(specs: readonly unknown[]): string {
  return createHash("sha256").update(JSON.stringify(specs)).digest("hex").slice(0, 8);
}
