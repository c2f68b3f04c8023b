import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import type { KubeClient } from "../../components/cluster/kubeClient";
import type { KubeObject } from "../../components/cluster/kubeObject";
import { PROJECT_ROOT } from "../../components/config/projectRoot";
import { clientAccount, LOAD_NAMESPACE, LOAD_TOKEN_SECRET } from "../objects/clientObjects";
import { SAMPLE_ROLE, sampleRole } from "../standins/externalSecrets/objects";
import { toolPath } from "../tools/tools";
import type { BaoSession } from "./baoSession";
import { firstPod, type SourceNames } from "../objects/names";
import { collectionOf, OWNED_LABEL, SOURCE_NAMESPACE } from "../objects/namespaces";
import { secret } from "./sourceSecrets";

const COMMAND_SECONDS = 120;
const PERIOD = "72h";
export const ROOT_TOKEN_SECRET = "openbao-root-token";

/**
 * Runs the commands at the head of the policy's file as they stand there, logged in as `bao login` leaves one. The root
 * token and that file come by standard input.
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

/** A command that starts a shell whose `bao` reaches the server. */
export type Shell = readonly [program: string, ...args: string[]];

/** The shell of the source's own pod: a cluster of the user's own brings no `bao` to this machine. */
export function shellInPod(kube: KubeClient, names: SourceNames): Shell {
  const where = ["--context", kube.config.getCurrentContext(), "--namespace", SOURCE_NAMESPACE];
  return [
    toolPath("kubectl"),
    ...where,
    "exec",
    "--stdin",
    firstPod(names),
    "--container",
    "openbao",
    "--",
    "sh",
  ];
}

/** The token that users get from docs/openbao-policy.hcl. @throws Error when its commands fail, or print no token */
export async function documentedToken([program, ...args]: Shell, rootToken: string): Promise<string> {
  const policy = readFileSync(join(PROJECT_ROOT, "docs", "openbao-policy.hcl"), "utf8");
  const run = promisify(execFile)(program, [...args, "-ec", AS_DOCUMENTED], {
    timeout: COMMAND_SECONDS * 1000,
  });
  // A shell that has ended reads nothing, and its exit code says why.
  run.child.stdin?.on("error", () => undefined).end(`${rootToken}\n${policy}`);
  const token = /^s\.\S+$/m.exec((await run).stdout)?.[0];
  if (token !== undefined) return token;
  throw new Error(
    "the commands at the head of docs/openbao-policy.hcl printed no token; expected one on a line of its own",
  );
}

/** For the client load, and for all else that stands around a source. */
export async function makeLoadNamespace(kube: KubeClient): Promise<void> {
  const labels = { [OWNED_LABEL]: "true", "pod-security.kubernetes.io/enforce": "baseline" };
  await kube.create<KubeObject>("/api/v1/namespaces", {
    apiVersion: "v1",
    kind: "Namespace",
    metadata: { name: LOAD_NAMESPACE, labels },
  });
}

/** The client load gets a token of its own that can do no more than it needs. */
export async function makeLoadToken(
  kube: KubeClient,
  root: BaoSession,
  ca: string | undefined,
): Promise<void> {
  await root.call("PUT", "sys/policies/acl/client-load", {
    policy: 'path "secret/data/load/*" {\n  capabilities = ["create", "update", "read"]\n}\n',
  });
  await root.call("POST", `auth/kubernetes/role/${SAMPLE_ROLE}`, sampleRole("client-load"));
  const token = await orphan(root, { policies: ["client-load"] });
  for (const [collection, object] of clientAccount()) await kube.create(collection, object);
  await put(kube, LOAD_TOKEN_SECRET, { token, ...(ca !== undefined && { "ca.crt": ca }) });
}

/** The program may have a lesser token; what looks at OpenBao beside it takes this one. */
export async function keepRootToken(kube: KubeClient, token: string): Promise<void> {
  await put(kube, ROOT_TOKEN_SECRET, { token });
}

/** The source's root token. @throws KubeError where no source was installed */
export async function rootTokenOf(kube: KubeClient): Promise<string> {
  const path = `/api/v1/namespaces/${LOAD_NAMESPACE}/secrets/${ROOT_TOKEN_SECRET}`;
  const { data } = await kube.get<KubeObject & { data?: { token?: string } }>(path);
  return Buffer.from(data?.token ?? "", "base64").toString("utf8");
}

async function orphan(root: BaoSession, rights: object): Promise<string> {
  const answer = await root.reply("POST", "auth/token/create-orphan", { ...rights, period: PERIOD });
  return (answer.body as { auth: { client_token: string } }).auth.client_token;
}

async function put(kube: KubeClient, name: string, data: Record<string, string>): Promise<void> {
  const object = secret(LOAD_NAMESPACE, name, data);
  await kube.create(collectionOf(object), object);
}
