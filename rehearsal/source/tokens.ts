import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";
import { clientAccount, LOAD_NAMESPACE, LOAD_TOKEN_SECRET } from "../objects/clientObjects.ts";
import { SAMPLE_ROLE, sampleRole } from "../standins/externalSecrets/objects.ts";
import type { BaoSession } from "./baoSession.ts";
import { IDENTITY_ROLE } from "./identityTokens.ts";
import { collectionOf, OWN_LABELS } from "../objects/namespaces.ts";
import { runScript, type Shell } from "./podShell.ts";
import { secret } from "./sourceSecrets.ts";

const PERIOD = "72h";
export const ROOT_TOKEN_SECRET = "openbao-root-token";
/** A policy of the client load's token. It exists only on a server whose client deletes items. */
export const CHANGES_POLICY = "client-changes";
const LOAD_POLICY = `path "secret/data/load/*" { capabilities = ["create", "update", "read"] }
path "transit/encrypt/load-*" { capabilities = ["create", "update"] }
path "transit/decrypt/load-*" { capabilities = ["update"] }
path "identity/oidc/token/${IDENTITY_ROLE}" { capabilities = ["read"] }
path "identity/oidc/introspect" { capabilities = ["update"] }
`;

/**
 * A shell script that runs, unchanged, the commands documented at the top of docs/openbao-policy.hcl. It
 * first stores the root token where `bao login` would. The script reads the root token and then the policy
 * file from standard input.
 */
const AS_DOCUMENTED = `umask 077
HOME=$(mktemp -d)
trap 'rm -rf "$HOME"' EXIT
cd "$HOME"
read -r token
printf %s "$token" > .vault-token
mkdir docs
cat > docs/openbao-policy.hcl
sed -n 's/^#  *bao /bao /p' docs/openbao-policy.hcl > commands
sh -e commands
`;

/**
 * Creates a token with the commands that docs/openbao-policy.hcl gives to users, and returns it.
 * @throws Error if the commands fail or print no token
 */
export async function documentedToken(shell: Shell, rootToken: string): Promise<string> {
  const policy = readFileSync(join(PROJECT_ROOT, "docs", "openbao-policy.hcl"), "utf8");
  const printed = await runScript(shell, AS_DOCUMENTED, [], `${rootToken}\n${policy}`);
  const token = /^s\.\S+$/m.exec(printed)?.[0];
  if (token !== undefined) return token;
  throw new Error(
    "the commands at the top of docs/openbao-policy.hcl printed no token; expected one on a line of its own",
  );
}

/**
 * Creates the client namespace, which contains the client load and the other helper workloads around the
 * source server.
 */
export async function makeLoadNamespace(kube: KubeClient): Promise<void> {
  const labels = { ...OWN_LABELS, "pod-security.kubernetes.io/enforce": "baseline" };
  await kube.create<KubeObject>("/api/v1/namespaces", {
    apiVersion: "v1",
    kind: "Namespace",
    metadata: { name: LOAD_NAMESPACE, labels },
  });
}

/**
 * Creates a token for the client load with only the permissions that it needs, and stores the token in a
 * Secret.
 */
export async function makeLoadToken(
  kube: KubeClient,
  root: BaoSession,
  ca: string | undefined,
): Promise<void> {
  await root.call("PUT", "sys/policies/acl/client-load", { policy: LOAD_POLICY });
  await root.call("POST", `auth/kubernetes/role/${SAMPLE_ROLE}`, sampleRole("client-load"));
  const token = await tokenWithEntity(root, "client-load", ["client-load", CHANGES_POLICY]);
  for (const [collection, object] of clientAccount()) await kube.create(collection, object);
  await put(kube, LOAD_TOKEN_SECRET, { token, ...(ca !== undefined && { "ca.crt": ca }) });
}

/**
 * Stores the root token in a Secret for the rehearsal's own checks of OpenBao. The migration itself may be
 * given a token with fewer permissions.
 */
export async function keepRootToken(kube: KubeClient, token: string): Promise<void> {
  await put(kube, ROOT_TOKEN_SECRET, { token });
}

/**
 * Returns the root token of the source server.
 * @throws KubeError if no source server was installed
 */
export async function readSourceRootToken(kube: KubeClient): Promise<string> {
  const path = `/api/v1/namespaces/${LOAD_NAMESPACE}/secrets/${ROOT_TOKEN_SECRET}`;
  const { data } = await kube.get<KubeObject & { data?: { token?: string } }>(path);
  return Buffer.from(data?.token ?? "", "base64").toString("utf8");
}

/** Creates a periodic orphan token that has an entity, without which OpenBao issues no identity token. */
async function tokenWithEntity(root: BaoSession, name: string, policies: readonly string[]): Promise<string> {
  const role = { orphan: true, token_period: PERIOD, allowed_entity_aliases: [name] };
  await root.call("POST", `auth/token/roles/${name}`, role);
  const answer = await root.reply("POST", `auth/token/create/${name}`, { policies, entity_alias: name });
  return (answer.body as { auth: { client_token: string } }).auth.client_token;
}

async function put(kube: KubeClient, name: string, data: Record<string, string>): Promise<void> {
  const object = secret(LOAD_NAMESPACE, name, data);
  await kube.create(collectionOf(object), object);
}
