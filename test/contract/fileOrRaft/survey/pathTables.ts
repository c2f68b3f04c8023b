// The survey's special cases for individual paths. The patterns match the paths of the OpenAPI document.

/** Each row gives a reason, and the paths to which it applies. */
export type Exclusions = Readonly<Record<string, RegExp>>;

export function isIn(table: Exclusions, template: string): boolean {
  return Object.values(table).some((pattern) => pattern.test(template));
}

export const NOT_READ: Exclusions = {
  "It issues a credential, or another new value.":
    /\/creds\/|^totp\/code\/|^identity\/oidc\/token\/|\/generate$|\/new-nonce$|^pki\/ocsp\/|^transit\/byok-export\//,
  "It writes to the store.": /^pki\/crl\/rotate|^transit\/backup\//,
  "It is a step of a login.": /\/(login|callback|authorize|userinfo)$/,
  "It describes the running process.":
    /^sys\/(pprof|metrics|monitor|host-info|in-flight-req|loggers|health|init$|config\/state|internal\/(inspect|specs))|^kubernetes\/check$/,
  "It describes the storage or the cluster.": /^sys\/(storage\/|raw|leader$|ha-status$)/,
  "It shows an operation in progress, or the result of a change of the unseal keys.":
    /^sys\/(generate-root|rekey\/|rotate\/(root|recovery)\/|remount\/status\/)/,
  "It needs a wrapping token, an irrevocable lease, a namespace with its own seal or a real LDAP server.":
    /^sys\/(wrapping\/lookup|leases|leases\/count|namespaces\/.*\/seal-status)$|^ldap\/library/,
  "OpenBao 2.7.4 does not find it, and the role itself shows the same setting.": /\/bind-secret-id$/,
  "OpenBao lists it, but no longer serves it.":
    /^sys\/(internal\/counters\/requests|plugins\/catalog\/\{name\})$/,
};

/** The fields that change although nobody writes. */
const UNSTABLE_FIELDS: readonly (readonly [path: RegExp, field: string, reason: string])[] = [
  [/^identity\/group\//, "modify_index", "Each start increments it."],
  [/\/static-creds?\//, "ttl", "It counts down to the next rotation."],
  [/^sys\/key-status$/, "encryptions", "It also counts the server's own writes."],
  [/^sys\/seal-status$/, "storage_type", "The migration changes it on purpose."],
];

export function unstableFields(template: string): string[] {
  return UNSTABLE_FIELDS.flatMap(([path, field]) => (path.test(template) ? field : []));
}

/**
 * The values of a path parameter, by the path that precedes it. A row has either the values, or the path that
 * lists them. Without a row, the values come from listing the preceding path.
 */
export const PARAMETERS: readonly (readonly [prefix: RegExp, values: string | readonly string[]])[] = [
  [/^database\/static-creds\/$/, "database/static-roles/"],
  [/^kv-v2\//, "kv-v2/metadata/"],
  [/^ldap\/static-cred\/$/, "ldap/static-role/"],
  [/^pki\/cert\/$/, "pki/certs/"],
  [/^pki\/issuer\/$/, "pki/issuers/"],
  [/^pki\/issuer\/.*\/roles\/$/, "pki/roles/"],
  [/^pki\/key\/$/, "pki/keys/"],
  [/^ssh\/issuer\/$/, "ssh/issuers/"],
  [/^transit\/export\/$/, ["encryption-key", "signing-key", "hmac-key"]],
  [/^transit\/export\/[^/]+\/$/, "transit/keys/"],
  [/^transit\/export\//, ["1", "latest"]],
  [/^sys\/auth\/$/, "sys/auth"],
  [/^sys\/(internal\/ui\/)?mounts\/$/, "sys/mounts"],
  [/^sys\/config\/auditing\/request-headers\/$/, "sys/config/auditing/request-headers"],
  [/^sys\/plugins\/catalog\/$/, ["auth", "database", "secret"]],
  // OpenBao 2.6.2 closes the connection at each LIST below the top folder, so these names cannot be listed.
  [/^sys\/workflows\/manage\/$/, ["", "round1", "folder/round2"]],
];

/** The paths that can be written and read, and that the inventory does not record under their own name. */
export const NOT_IN_INVENTORY: Exclusions = {
  "Another item of the inventory shows the same.":
    /^auth\/approle\/role\/.*\/(?!role-id)|^identity\/((alias|persona)\/id|\w+\/name|mfa\/method\/\w+)\/|^ssh\/config\/issuers$|^sys\/(policy\/|rotate\/keyring\/)|\/tune$/,
  "The inventory takes these items from one answer that has them all.": /^sys\/(config\/auditing|plugins)\//,
  "The inventory names these items differently.":
    /^kv-v2\/(data|metadata)\/|^sys\/(auth|mounts|namespaces)\//,
  "Only its name is compared, because the server may download it again.": /^auth\/cert\/crls\//,
  "It belongs to one token.": /^cubbyhole\/|^auth\/token\/lookup/,
  "The read fails if the cache is disabled, as the migration may do.": /^transit\/cache-config$/,
};
