// Gives every built-in auth method settings that differ from its defaults, and items of every kind.
import { generateKeyPairSync } from "node:crypto";
import { textAt } from "../../../../components/cluster/fields.ts";
import type { ApiClient } from "../apiClient.ts";
import { HAS_DIRECTORIES } from "./fillEngines.ts";
import { writeAll, type Filling } from "./filling.ts";

/** Each method is enabled at a path that is named after its type. The type `oidc` is another name for `jwt`. */
const AUTH_METHODS = [
  "approle",
  "cert",
  "jwt",
  "kubernetes",
  "userpass",
  ...(HAS_DIRECTORIES ? ["kerberos", "ldap", "radius"] : []),
];

/** A keytab of version 2 with one key of zeros, for the principal "a" in the realm "R". */
const KEYTAB = Buffer.from(`050200000025000100015200016100000001000000000100110010${"00".repeat(16)}`, "hex");
const TOKEN_SETTINGS = { token_policies: "reader", token_ttl: "10h", token_bound_cidrs: "127.0.0.0/8" };

export async function enableAuthMethods(api: ApiClient): Promise<void> {
  for (const type of AUTH_METHODS) await api.write(`sys/auth/${type}`, { type });
}

/** The PKI engine must have been filled, because its certificate and CRL are used here. */
export async function fillAuthMethods(filling: Filling): Promise<void> {
  await fillMethodsWithKeys(filling);
  if (HAS_DIRECTORIES) await fillDirectoryMethods(filling);
  await fillMethodsWithLogins(filling);
}

async function fillMethodsWithKeys({ api, round, name, host }: Filling): Promise<void> {
  const [certificate, crl] = [await api.read("pki/ca/pem"), await api.read("pki/crl/pem")];
  const { publicKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const pem = publicKey.export({ type: "spki", format: "pem" });
  await writeAll(api, {
    "auth/cert/config": { disable_binding: true, ocsp_cache_size: 200 * round },
    [`auth/cert/certs/${name}`]: { certificate, allowed_common_names: name, ...TOKEN_SETTINGS },
    [`auth/cert/crls/${name}`]: { crl },
    "auth/jwt/config": { jwt_validation_pubkeys: [pem], bound_issuer: name, default_role: name },
    [`auth/jwt/role/${name}`]: {
      role_type: "jwt",
      user_claim: "sub",
      bound_subject: name,
      ...TOKEN_SETTINGS,
    },
    [`auth/jwt/cel/role/${name}`]: { cel_program: { expression: "false" }, bound_audiences: name },
    "auth/kubernetes/config": {
      kubernetes_host: `https://${host}/${name}`,
      kubernetes_ca_cert: certificate,
      pem_keys: [pem],
      disable_local_ca_jwt: true,
    },
    [`auth/kubernetes/role/${name}`]: {
      bound_service_account_names: name,
      bound_service_account_namespaces: "*",
      ...TOKEN_SETTINGS,
    },
  });
}

async function fillDirectoryMethods({ api, name, host }: Filling): Promise<void> {
  const ldap = { url: `ldap://${host}`, binddn: `cn=${name}`, bindpass: name, ...TOKEN_SETTINGS };
  await writeAll(api, {
    "auth/kerberos/config": { keytab: KEYTAB.toString("base64"), service_account: name },
    "auth/kerberos/config/ldap": ldap,
    "auth/ldap/config": ldap,
    "auth/radius/config": { host: "127.0.0.1", port: host.split(":")[1], secret: name, nas_identifier: name },
  });
  for (const folder of ["kerberos/groups", "ldap/groups", "ldap/groups/folder", "ldap/users", "radius/users"])
    await api.write(`auth/${folder}/${name}`, { policies: "reader" });
}

async function fillMethodsWithLogins({ api, round, name }: Filling): Promise<void> {
  await writeAll(api, {
    "sys/auth/userpass/tune": {
      description: name,
      listing_visibility: "unauth",
      user_lockout_config: { lockout_threshold: "1", lockout_duration: `${10 * round}h` },
    },
    [`auth/userpass/users/${name}`]: { password: name, ...TOKEN_SETTINGS },
    [`auth/userpass/users/${name}-locked`]: { password: name },
    [`auth/userpass/login/${name}`]: { password: name },
    [`auth/approle/role/${name}`]: {
      role_id: name,
      secret_id_ttl: "10h",
      secret_id_num_uses: 5,
      ...TOKEN_SETTINGS,
    },
    [`auth/approle/role/${name}-local`]: { local_secret_ids: true, token_period: "10h" },
    [`auth/approle/role/${name}-local/secret-id`]: {},
    [`auth/token/roles/${name}`]: { allowed_policies: "reader", path_suffix: name, orphan: true },
    [`auth/token/create/${name}`]: { ttl: "10h" },
  });
  const secretId = textAt(await api.write(`auth/approle/role/${name}/secret-id`), "data", "secret_id");
  await api.write("auth/approle/login", { role_id: name, secret_id: secretId });
  await api.send("POST", `auth/userpass/login/${name}-locked`, { password: "wrong" });
}
