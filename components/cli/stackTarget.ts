// Proves for a command that the kubeconfig leads to the stack's namespace.
import { proveTarget, UnprovenTarget, type Expectation, type ProvenTarget } from "../access/provenTarget.ts";
import { KubeError, type KubeReader } from "../cluster/kubeClient.ts";
import { kubectl } from "../config/commands.ts";
import type { MigrationConfig } from "../config/configSchema.ts";
import { ifForbidden } from "../release/ifForbidden.ts";
import { lastNamespaceUid } from "./askPulumi.ts";

const ROLE = "openbao-read-namespace";

/** Returns what the stack knows about its server. Pulumi is asked only if the config has no key namespaceUid. */
export async function expectationOf(stack: string, config: MigrationConfig): Promise<Expectation> {
  return { ...config, namespaceUid: config.namespaceUid ?? (await lastNamespaceUid(stack)) };
}

/** @throws UnprovenTarget, also if the user may not read the namespace */
export function proveStackTarget(kube: KubeReader, expected: Expectation): Promise<ProvenTarget> {
  const { namespace } = expected;
  return proveTarget(kube, expected).catch(async (error: unknown) => {
    if (!(error instanceof KubeError) || error.status !== 403) throw error;
    // The forbidden request may also have been the one for the journal.
    if (await kube.find(`/api/v1/namespaces/${namespace}`).catch(ifForbidden(false))) throw error;
    throw new UnprovenTarget(
      "forbidden",
      `this Kubernetes user may not get the namespace "${namespace}", whose uid shows whether this is the stack's cluster`,
      [
        "Use a kubeconfig with that permission, or look up your user name:",
        kubectl(["auth", "whoami"], "cluster"),
        "With that name in place of USER, an administrator can grant the permission:",
        kubectl(["create", "role", ROLE, "--verb=get", "--resource=namespaces"]),
        kubectl(["create", "rolebinding", ROLE, `--role=${ROLE}`, "--user=USER"]),
      ],
    );
  });
}
