import type { BaoSession } from "./baoSession.ts";
import { namespaceNames, type SourceContent } from "./content.ts";
import { amendWitness } from "./loadEngines.ts";

/** The issuers of identity tokens in the root namespace and in a child namespace. Nothing contacts these hosts. */
export const ROOT_ISSUER = "https://id.rehearsal.example";
const CHILD_ISSUER = "https://child.rehearsal.example";
/** The role from which the client gets its identity tokens, and the key that signs them. */
export const IDENTITY_ROLE = "client-load";

/**
 * Sets the issuer of identity tokens in the root namespace and in the first child namespace, and creates the client's
 * role. OpenBao stores an issuer under a key that ends in a slash, which a plain copy to Raft loses.
 */
export async function loadIdentityTokens(root: BaoSession, { namespaces }: SourceContent): Promise<void> {
  const [child] = namespaceNames(namespaces);
  const issuers = { "": ROOT_ISSUER, ...(child !== undefined && { [child]: CHILD_ISSUER }) };
  for (const [namespace, issuer] of Object.entries(issuers))
    await root.inNamespace(namespace).call("POST", "identity/oidc/config", { issuer });
  await amendWitness(root, () => ({ issuers }));
  const key = { algorithm: "ES256", allowed_client_ids: ["*"] };
  await root.call("POST", `identity/oidc/key/${IDENTITY_ROLE}`, key);
  await root.call("POST", `identity/oidc/role/${IDENTITY_ROLE}`, { key: IDENTITY_ROLE, ttl: "24h" });
}
