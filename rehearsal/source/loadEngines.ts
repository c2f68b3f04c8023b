import { until } from "../../components/run/until.ts";
import type { BaoSession } from "./baoSession.ts";
import { canaryText, KV1_MOUNT, KV2_MOUNT, namespaceNames, type SourceContent } from "./content.ts";
import type { Issuer } from "./jwtIssuer.ts";
import { mountKv2 } from "./loadKv.ts";
import { randomStream } from "./randomStream.ts";
import { loadReader, type Reader } from "./reader.ts";

/**
 * The path of the witness, a KV v2 secret. It stores the values that cannot be regenerated from the
 * seed and are needed to check the server later: ciphertexts, tokens and the CA certificate.
 */
export const WITNESS_PATH = "rehearsal/witness";

/**
 * The content of the KV secret at WITNESS_PATH, in which the rehearsal records the ciphertexts, tokens and
 * logins that it created. Everything listed here must still work after the migration.
 */
export interface Witness {
  /** Pairs of a plaintext (base64) and its transit ciphertext, each with the name of the key. */
  readonly transit: readonly { key: string; plaintext: string; ciphertext: string }[];
  /** Tokens that must still be valid, keyed by the kind of token. */
  readonly tokens: Readonly<Record<string, string>>;
  readonly userpass: { readonly username: string; readonly password: string };
  readonly approle: { readonly role_id: string; readonly secret_id: string };
  /** Serial number of a certificate that the CA issued. */
  readonly serial: string;
  readonly ca: string;
  /**
   * Users who must still be able to read a secret. There is at least one in each namespace other than the
   * root.
   */
  readonly readers: readonly Reader[];
  /** The request body of each additional login, keyed by its path below auth/. */
  readonly logins?: Readonly<Record<string, object>>;
  /** The field `value` of each additional KV v1 secret, keyed by its path. */
  readonly secrets?: Readonly<Record<string, string>>;
  /** The issuer of identity tokens, keyed by the OpenBao namespace. */
  readonly issuers?: Readonly<Record<string, string>>;
}

const USERS = 6;
const ISSUER_SECONDS = 120;
const TRANSIT_KEYS = ["aes256-gcm96", "chacha20-poly1305", "rsa-2048"] as const;

/**
 * Loads policies, auth methods, the transit and PKI engines, identities, leases and tokens into the server,
 * and records in the KV secret at WITNESS_PATH what must still work after the migration.
 * @param inPod false for a server that runs outside a pod, where Kubernetes auth cannot read a CA from a
 * service account. @default true
 */
export async function loadEngines(
  root: BaoSession,
  { seed, namespaces }: SourceContent,
  inPod = true,
): Promise<void> {
  await loadPolicies(root);
  const { userpass, accessor } = await loadUserpass(root, seed);
  const approle = await loadApprole(root);
  const transit = await loadTransit(root, seed);
  const pki = await loadPki(root);
  await loadKubernetesAuth(root, inPod ? {} : { disable_local_ca_jwt: true, kubernetes_ca_cert: pki.ca });
  await loadIdentity(root, accessor);
  const tokens = await loadTokens(root, userpass, approle);
  const readers = await loadNamespaceParts(root, seed, namespaceNames(namespaces));
  const witness: Witness = { transit, tokens, userpass, approle, ...pki, readers };
  await root.call("POST", `${KV2_MOUNT}/data/${WITNESS_PATH}`, { data: witness });
}

/** The name of the KV mount and of the auth method that are added after OpenBao has been upgraded. */
export const LATE = "late";

/**
 * Adds a KV mount and an auth method after an upgrade, in the root namespace and in the first child
 * namespace, each with a user who can read a secret.
 */
export async function loadLate(root: BaoSession, { seed, namespaces }: SourceContent): Promise<void> {
  const added: Reader[] = [];
  for (const namespace of ["", ...namespaceNames(namespaces).slice(0, 1)]) {
    await mountKv2(root.inNamespace(namespace), LATE);
    added.push(await loadReader(root, seed, { namespace, mount: LATE, auth: LATE }));
  }
  await amendWitness(root, ({ readers }) => ({ readers: [...readers, ...added] }));
}

/**
 * Enables JWT auth with OIDC discovery. After every restart, OpenBao contacts the issuer at the first login
 * or the first read of the auth method's configuration.
 */
export async function loadJwtAuth(root: BaoSession, { url, audience, jwt }: Issuer): Promise<void> {
  await root.call("POST", "sys/auth/jwt", { type: "jwt" });
  await until(`the server to reach the issuer ${url}`, ISSUER_SECONDS, async () => {
    const config = { oidc_discovery_url: url, bound_issuer: url };
    const { status, body } = await root.reply("POST", "auth/jwt/config", config, [400]);
    return status === 400 ? { seen: JSON.stringify(body) } : { value: true };
  });
  const role = {
    role_type: "jwt",
    user_claim: "sub",
    bound_audiences: [audience],
    token_policies: ["team-7"],
  };
  await root.call("POST", "auth/jwt/role/pipeline", role);
  await addLogin(root, "jwt/login", { role: "pipeline", jwt });
}

/**
 * Writes names that end in ".temp", like the temporary files of file storage: a secret, a folder of secrets,
 * and a user whose login creates a folder of leases. The secrets go into KV v1, which stores names unchanged,
 * whereas KV v2 encrypts them.
 */
export async function loadTempNames(root: BaoSession, seed: string): Promise<void> {
  const random = randomStream("openbao-rehearsal", seed, "temp");
  const paths = [`${KV1_MOUNT}/notes.temp`, `${KV1_MOUNT}/build.temp/key`];
  const secrets = Object.fromEntries(paths.map((path) => [path, canaryText(random, "temp", 40)]));
  for (const [path, value] of Object.entries(secrets)) await root.call("POST", path, { value });
  await amendWitness(root, () => ({ secrets }));
  const password = canaryText(random, "password", 40);
  await root.call("POST", "auth/userpass/users/bob.temp", { password });
  await addLogin(root, "userpass/login/bob.temp", { password });
}

/**
 * Logs in once and records the login, so that it can be repeated after the migration. The first login creates
 * an identity entity, and that must happen now so that a later check does not change the stored data.
 */
async function addLogin(root: BaoSession, path: string, body: object): Promise<void> {
  await root.call("POST", `auth/${path}`, body);
  await amendWitness(root, ({ logins }) => ({ logins: { ...logins, [path]: body } }));
}

/** Replaces some fields of the witness. */
export async function amendWitness(
  root: BaoSession,
  more: (witness: Witness) => Partial<Witness>,
): Promise<void> {
  const path = `${KV2_MOUNT}/data/${WITNESS_PATH}`;
  const witness = (await root.call("GET", path))["data"] as Witness;
  await root.call("POST", path, { data: { ...witness, ...more(witness) } });
}

async function loadPolicies(root: BaoSession): Promise<void> {
  for (let team = 0; team < 8; team++) {
    const rules = ["data", "metadata"].map(
      (part) => `path "${KV2_MOUNT}/${part}/team-${team}/*" { capabilities = ["read", "list"] }`,
    );
    await root.call("PUT", `sys/policies/acl/team-${team}`, { policy: rules.join("\n") + "\n" });
  }
  await root.call("PUT", "sys/policies/acl/with%20comment", {
    policy: '# kept as written: "ünïcode"\npath "kv1/+/app-1/*" {\n  capabilities = ["deny"]\n}\n',
  });
}

async function loadUserpass(root: BaoSession, seed: string) {
  await root.call("POST", "sys/auth/userpass", { type: "userpass", description: "people" });
  const random = randomStream("openbao-rehearsal", seed, "userpass");
  const users = Array.from({ length: USERS }, (_, at) => ({
    username: `user-${at}`,
    password: canaryText(random, "password", 40),
  }));
  for (const [at, { username, password }] of users.entries()) {
    await root.call("POST", `auth/userpass/users/${username}`, {
      password,
      token_policies: [`team-${at}`],
      token_ttl: "24h",
      token_max_ttl: "72h",
    });
  }
  const mounts = await root.call("GET", "sys/auth");
  const accessor = (mounts["userpass/"] as { accessor: string }).accessor;
  return { userpass: users[0]!, accessor };
}

async function loadApprole(root: BaoSession) {
  await root.call("POST", "sys/auth/approle", { type: "approle" });
  for (const role of ["ci", "batch"]) {
    await root.call("POST", `auth/approle/role/${role}`, {
      token_policies: ["team-1"],
      token_type: role === "batch" ? "batch" : "service",
      token_ttl: "48h",
      secret_id_num_uses: 0,
    });
  }
  const role = await root.call("GET", "auth/approle/role/ci/role-id");
  const secret = await root.call("POST", "auth/approle/role/ci/secret-id", {});
  await root.call("POST", "auth/approle/role/batch/secret-id", { metadata: '{"for":"batch"}' });
  return { role_id: role["role_id"] as string, secret_id: secret["secret_id"] as string };
}

async function loadKubernetesAuth(root: BaoSession, more: object): Promise<void> {
  await root.call("POST", "sys/auth/kubernetes", { type: "kubernetes" });
  const config = { kubernetes_host: "https://kubernetes.default.svc", ...more };
  await root.call("POST", "auth/kubernetes/config", config);
  for (const role of ["external-secrets", "vault-config"]) {
    await root.call("POST", `auth/kubernetes/role/${role}`, {
      bound_service_account_names: [role],
      bound_service_account_namespaces: [role],
      token_policies: ["team-2"],
      token_ttl: "20m",
    });
  }
}

async function loadTransit(root: BaoSession, seed: string): Promise<Witness["transit"]> {
  await root.call("POST", "sys/mounts/transit", { type: "transit" });
  const random = randomStream("openbao-rehearsal", seed, "transit");
  const ciphertexts: { key: string; plaintext: string; ciphertext: string }[] = [];
  const encrypt = async (key: string) => {
    const plaintext = Buffer.from(canaryText(random, "transit", 48)).toString("base64");
    const answer = await root.call("POST", `transit/encrypt/${key}`, { plaintext });
    ciphertexts.push({ key, plaintext, ciphertext: answer["ciphertext"] as string });
  };
  for (const type of TRANSIT_KEYS) {
    const key = `key-${type}`;
    await root.call("POST", `transit/keys/${key}`, { type });
    await encrypt(key);
    // Ciphertexts of an old key version must stay readable, too.
    await root.call("POST", `transit/keys/${key}/rotate`, {});
    await encrypt(key);
  }
  await root.call("POST", "transit/keys/signing", { type: "ed25519" });
  return ciphertexts;
}

async function loadPki(root: BaoSession): Promise<{ serial: string; ca: string }> {
  await root.call("POST", "sys/mounts/pki", { type: "pki", config: { max_lease_ttl: "8760h" } });
  const ca = await root.call("POST", "pki/root/generate/internal", {
    common_name: "rehearsal root",
    ttl: "8760h",
    key_type: "ec",
  });
  await root.call("POST", "pki/roles/server", {
    allowed_domains: ["rehearsal.example"],
    allow_subdomains: true,
    key_type: "ec",
    key_bits: 256,
    max_ttl: "720h",
    generate_lease: true,
  });
  // Because the role has generate_lease, issuing these certificates gives the server active leases.
  const issued = await root.call("POST", "pki/issue/server", {
    common_name: "one.rehearsal.example",
    ttl: "240h",
  });
  const revoked = await root.call("POST", "pki/issue/server", {
    common_name: "two.rehearsal.example",
    ttl: "240h",
  });
  await root.call("POST", "pki/revoke", { serial_number: revoked["serial_number"] });
  return { serial: issued["serial_number"] as string, ca: ca["certificate"] as string };
}

async function loadIdentity(root: BaoSession, userpassAccessor: string): Promise<void> {
  const entities: string[] = [];
  for (let at = 0; at < 4; at++) {
    const entity = await root.call("POST", "identity/entity", {
      name: `person-${at}`,
      metadata: { team: `team-${at}`, note: "ünïcode = ok" },
      policies: [`team-${at}`],
    });
    const id = entity["id"] as string;
    entities.push(id);
    await root.call("POST", "identity/entity-alias", {
      name: `user-${at}`,
      canonical_id: id,
      mount_accessor: userpassAccessor,
    });
  }
  const group = await root.call("POST", "identity/group", {
    name: "staff",
    member_entity_ids: entities,
    policies: ["team-5"],
  });
  await root.call("POST", "identity/group", { name: "everyone", member_group_ids: [group["id"]] });
  const external = await root.call("POST", "identity/group", { name: "outside", type: "external" });
  await root.call("POST", "identity/group-alias", {
    name: "outside-of-userpass",
    mount_accessor: userpassAccessor,
    canonical_id: external["id"],
  });
}

async function loadTokens(
  root: BaoSession,
  userpass: Witness["userpass"],
  approle: Witness["approle"],
): Promise<Record<string, string>> {
  const createToken = async (path: string, body: object): Promise<string> => {
    const answer = await root.reply("POST", path, body);
    return (answer.body as { auth: { client_token: string } }).auth.client_token;
  };
  const tokens = {
    service: await createToken("auth/token/create", {
      policies: ["team-3"],
      ttl: "48h",
      no_default_policy: true,
    }),
    orphan: await createToken("auth/token/create-orphan", { policies: ["team-4"], ttl: "48h" }),
    periodic: await createToken("auth/token/create", { policies: ["team-5"], period: "48h" }),
    batch: await createToken("auth/token/create", { policies: ["team-6"], ttl: "48h", type: "batch" }),
    userpass: await createToken(`auth/userpass/login/${userpass.username}`, { password: userpass.password }),
    approle: await createToken("auth/approle/login", approle),
  };
  // Also write to the root token's cubbyhole, because cubbyholes are part of the data to migrate.
  await root.call("POST", "cubbyhole/note", { of: "the root token" });
  return tokens;
}

async function loadNamespaceParts(
  root: BaoSession,
  seed: string,
  namespaces: readonly string[],
): Promise<Reader[]> {
  const readers: Reader[] = [];
  for (const namespace of namespaces) {
    const inside = root.inNamespace(namespace);
    readers.push(await loadReader(root, seed, { namespace, mount: KV2_MOUNT, auth: "userpass" }));
    await inside.call("POST", "identity/entity", { name: "inside", policies: ["reader"] });
    await inside.call("POST", "sys/mounts/transit", { type: "transit" });
    await inside.call("POST", "transit/keys/inside", {});
  }
  return readers;
}
