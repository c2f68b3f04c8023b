// Gives every built-in secrets engine settings that differ from its defaults, and items of every kind.
import { textAt } from "../../../../components/cluster/fields.ts";
import { isBaoSince } from "../../../support/realServer/baoBinary.ts";
import type { ApiClient } from "../apiClient.ts";
import { placeAcmeOrder } from "./acmeOrder.ts";
import { writeAll, type Filling } from "./filling.ts";

/** Each engine is mounted at a path that is named after its type. */
const ENGINES = "database kubernetes kv kv-v2 pki rabbitmq ssh totp transit".split(" ");
/** OpenBao 2.7 no longer includes the LDAP engine, and the auth methods LDAP, Kerberos and RADIUS. */
export const HAS_DIRECTORIES = !isBaoSince("2.7");

export async function enableEngines(api: ApiClient): Promise<void> {
  for (const type of [...ENGINES, ...(HAS_DIRECTORIES ? ["ldap"] : [])]) await api.mount(type, type);
}

export async function fillEngines(filling: Filling): Promise<void> {
  await fillKv(filling);
  await fillTransit(filling);
  await fillPki(filling);
  await fillSshAndTotp(filling);
  await fillDatabase(filling);
  await fillEnginesWithoutService(filling);
  if (HAS_DIRECTORIES) await fillLdap(filling);
}

async function fillKv({ api, round, name }: Filling): Promise<void> {
  await writeAll(api, {
    "sys/mounts/kv/tune": { description: name, max_lease_ttl: `${round}h`, allowed_response_headers: name },
    [`cubbyhole/folder/${name}`]: { round },
    [`kv/folder/${name}`]: { round },
    "kv-v2/config": { max_versions: 4 + round, delete_version_after: "1000h" },
    [`kv-v2/data/folder/${name}`]: { data: { nested: { round } } },
    [`kv-v2/metadata/folder/${name}`]: { max_versions: 3, custom_metadata: { owner: name } },
    "kv-v2/data/rewritten": { data: { round } },
  });
}

async function fillTransit({ api, round, name }: Filling): Promise<void> {
  await writeAll(api, {
    "transit/config/keys": { disable_upsert: round === 1 },
    "transit/cache-config": { size: 100 * round },
    [`transit/keys/${name}`]: { exportable: true, auto_rotate_period: "1000h" },
    [`transit/keys/${name}/rotate`]: {},
    [`transit/keys/${name}/config`]: { deletion_allowed: true, min_encryption_version: 2 },
    [`transit/keys/${name}-signing`]: { type: "ed25519", exportable: true },
  });
  // The first read creates this key.
  await api.read("transit/wrapping_key");
}

async function fillPki({ api, round, name, host }: Filling): Promise<void> {
  const url = `http://${host}/${name}`;
  await writeAll(api, {
    "pki/config/cluster": { path: url, aia_path: url },
    "pki/config/urls": { issuing_certificates: url, crl_distribution_points: url, ocsp_servers: url },
    "pki/config/crl": { expiry: `${100 * round}h`, auto_rebuild: true, enable_delta: true },
    "pki/config/auto-tidy": { enabled: true, tidy_cert_store: true, interval_duration: `${100 * round}h` },
    "pki/root/generate/internal": { common_name: name, issuer_name: name, key_name: name, key_type: "ec" },
    [`pki/issuer/${name}`]: { issuer_name: name, leaf_not_after_behavior: "truncate" },
    "pki/config/issuers": { default: name, default_follows_latest_issuer: true },
    "pki/config/keys": { default: name },
    [`pki/roles/${name}`]: { allow_any_name: true, key_type: "ec", ttl: "10h", generate_lease: true },
    [`pki/cel/roles/${name}`]: { cel_program: { expression: `"${name} issues nothing"` } },
    "pki/config/acme": { enabled: true, dns_resolver: host, allow_role_ext_key_usage: round === 1 },
    "pki/acme/new-eab": {},
  });
  const issue = () => api.write(`pki/issue/${name}`, { common_name: "leaf.test" });
  await issue();
  await api.write("pki/revoke", { serial_number: textAt(await issue(), "data", "serial_number") });
  await api.read("pki/crl/rotate");
  await placeAcmeOrder(api, "pki", url);
}

async function fillSshAndTotp({ api, name }: Filling): Promise<void> {
  await writeAll(api, {
    [`ssh/issuers/import/${name}`]: { generate_signing_key: true, key_type: "ssh-ed25519" },
    "ssh/config/issuers": { default: name },
    [`ssh/roles/${name}`]: { key_type: "ca", allow_user_certificates: true, allowed_users: name },
    [`ssh/roles/${name}-otp`]: { key_type: "otp", default_user: name, cidr_list: "127.0.0.0/8" },
    "ssh/config/zeroaddress": { roles: `${name}-otp` },
    [`ssh/creds/${name}-otp`]: { ip: "127.0.0.1" },
    [`totp/keys/${name}`]: { generate: true, issuer: name, account_name: name, digits: 8, qr_size: 0 },
  });
}

async function fillDatabase({ api, round, name, databaseUrl }: Filling): Promise<void> {
  await writeAll(api, {
    [`database/config/${name}`]: {
      plugin_name: "postgresql-database-plugin",
      connection_url: databaseUrl,
      allowed_roles: "*",
      max_open_connections: 2,
    },
    [`database/roles/${name}`]: {
      db_name: name,
      creation_statements: 'CREATE ROLE "{{name}}"',
      default_ttl: `${10 * round}h`,
    },
    [`database/static-roles/${name}-static`]: { db_name: name, username: name, rotation_period: "1000h" },
  });
  await api.read(`database/creds/${name}`);
}

/** These engines accept their settings without the service that they manage. */
async function fillEnginesWithoutService({ api, round, name, host }: Filling): Promise<void> {
  await writeAll(api, {
    "kubernetes/config": { kubernetes_host: `https://${host}/${name}`, disable_local_ca_jwt: true },
    [`kubernetes/roles/${name}`]: { allowed_kubernetes_namespaces: "*", service_account_name: name },
    "rabbitmq/config/connection": {
      connection_uri: `http://${host}`,
      username: name,
      password: name,
      verify_connection: false,
    },
    "rabbitmq/config/lease": { ttl: 100 * round, max_ttl: 1000 },
    [`rabbitmq/roles/${name}`]: { tags: name, vhosts: '{"/":{"read":".*"}}' },
  });
}

async function fillLdap({ api, name, host }: Filling): Promise<void> {
  const ldif = "dn: cn={{.Username}},dc=test\nchangetype: delete";
  await writeAll(api, {
    "ldap/config": { url: `ldap://${host}`, binddn: `cn=${name}`, bindpass: name, schema: "ad" },
    [`ldap/role/${name}`]: { creation_ldif: ldif, deletion_ldif: ldif, default_ttl: "10h" },
    [`ldap/static-role/${name}`]: { username: name, rotation_period: "1000h", skip_import_rotation: true },
  });
}
