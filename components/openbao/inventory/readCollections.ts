import { objectIn, type JsonObject, type Reading } from "./inventoryReader.ts";
import type { InventoryWalk, Place } from "./inventoryWalk.ts";
import type { EntryKind } from "./entries.ts";
import { NOT_SET, readOptionalSetting, type OptionalSetting } from "./optionalSettings.ts";
import { normaliseSettings, without } from "./settledFields.ts";
import { probeKey } from "./transitProbe.ts";

interface Collection {
  /** Path that is listed, below the mount. */
  readonly list: string;
  /** The path prefix for reading each item. If it is absent, only the names of the items are compared. */
  readonly item?: string;
  /** Additional subpaths to read under each item. */
  readonly also?: readonly string[];
  /**
   * Fields to leave out of the digest, because they change on their own, are derived from other entries, or
   * differ between nodes.
   */
  readonly drop?: readonly string[];
  /**
   * True if the settings of each name are recorded as a second item, `NAME/settings`. Stored inventories have these items
   * by name only, and their digests must stay the same. It is only used without `item`.
   */
  readonly hasSettingsItem?: boolean;
}

interface Shape {
  /** Configuration paths under the mount. Each becomes one entry, unless it has never been set. */
  readonly settings?: readonly string[];
  /**
   * True if the server tests the settings before it returns them, by contacting an issuer or reading a file.
   */
  readonly triesSettings?: boolean;
  /** Further configuration paths, which may have defaults, or fields that change on their own. */
  readonly optionalSettings?: readonly OptionalSetting[];
  /** Configuration paths that the server never returns. They are always reported as not compared. */
  readonly writeOnly?: readonly string[];
  readonly collections?: readonly Collection[];
}

const simpleCollection = (list: string): Collection => ({ list, item: `${list}/` });

const JWT: Shape = {
  settings: ["config"],
  triesSettings: true,
  collections: [simpleCollection("role"), simpleCollection("cel/role")],
};

/** The field of a static role that changes whenever the server rotates its password. */
const CHANGED_BY_ROTATION = ["last_vault_rotation"];

const LDAP_ENGINE: Shape = {
  optionalSettings: [{ path: "config", drop: ["last_bind_password_rotation"] }],
  collections: [
    simpleCollection("role"),
    { ...simpleCollection("static-role"), drop: CHANGED_BY_ROTATION },
    simpleCollection("library"),
  ],
};

/** The paths that the content inventory reads for each supported type of auth method. */
export const AUTH_SHAPES: Readonly<Record<string, Shape>> = {
  approle: { collections: [{ list: "role", item: "role/", also: ["role-id"] }] },
  // Only the names of CRLs are compared, because the server downloads those that have a URL again by itself.
  cert: {
    settings: ["config"],
    collections: [simpleCollection("certs"), { list: "crls" }],
  },
  jwt: JWT,
  kerberos: { settings: ["config", "config/ldap"], collections: [simpleCollection("groups")] },
  kubernetes: { settings: ["config"], collections: [simpleCollection("role")] },
  ldap: { settings: ["config"], collections: [simpleCollection("users"), simpleCollection("groups")] },
  oidc: JWT,
  radius: { settings: ["config"], collections: [simpleCollection("users")] },
  token: { collections: [simpleCollection("roles")] },
  userpass: { collections: [simpleCollection("users")] },
};

/**
 * The paths that the content inventory reads for each supported type of secrets engine. None of them creates
 * a lease. KV and transit have their own reader functions.
 */
export const ENGINE_SHAPES: Readonly<Record<string, Shape>> = {
  database: {
    collections: [
      { list: "config", hasSettingsItem: true },
      { list: "roles", hasSettingsItem: true },
      { list: "static-roles", hasSettingsItem: true, drop: CHANGED_BY_ROTATION },
    ],
  },
  kubernetes: { optionalSettings: [{ path: "config" }], collections: [simpleCollection("roles")] },
  ldap: LDAP_ENGINE,
  openldap: LDAP_ENGINE,
  pki: {
    settings: ["config/issuers", "config/keys", "config/urls", "config/crl", "config/auto-tidy"],
    optionalSettings: [
      { path: "config/cluster", defaults: { path: "", aia_path: "" } },
      {
        path: "config/acme",
        defaults: {
          enabled: false,
          allowed_issuers: ["*"],
          allowed_roles: ["*"],
          allow_role_ext_key_usage: false,
          default_directory_policy: "sign-verbatim",
          dns_resolver: "",
          eab_policy: "not-required",
        },
      },
    ],
    collections: [
      { list: "issuers", item: "issuer/" },
      { list: "keys", item: "key/" },
      simpleCollection("roles"),
      simpleCollection("cel/roles"),
    ],
  },
  rabbitmq: {
    optionalSettings: [{ path: "config/lease" }],
    writeOnly: ["config/connection"],
    collections: [simpleCollection("roles")],
  },
  ssh: {
    settings: ["config/ca"],
    optionalSettings: [{ path: "config/zeroaddress" }],
    collections: [{ list: "issuers", item: "issuer/" }, simpleCollection("roles")],
  },
  totp: { collections: [simpleCollection("keys")] },
};

/** Identity fields that change on every login, even if nothing else changes. */
const CHANGED_BY_LOGIN = ["last_update_time"];
/**
 * Fields that the server increments at each start for every group that it loads (observed with OpenBao
 * 2.4.0).
 */
const COUNTED_AT_START = ["modify_index"];
/**
 * Entity fields that are derived from aliases and groups, which the content inventory records as separate
 * entries.
 */
const DERIVED_FROM_OTHER_ENTRIES = ["aliases", "direct_group_ids", "inherited_group_ids", "group_ids"];

export const IDENTITY_SHAPE: Shape = {
  optionalSettings: [{ path: "oidc/config", defaults: { issuer: "" } }],
  collections: [
    { list: "entity/id", item: "entity/id/", drop: [...CHANGED_BY_LOGIN, ...DERIVED_FROM_OTHER_ENTRIES] },
    { list: "group/id", item: "group/id/", drop: [...CHANGED_BY_LOGIN, ...COUNTED_AT_START, "alias"] },
    { list: "entity-alias/id", item: "entity-alias/id/", drop: CHANGED_BY_LOGIN },
    { list: "group-alias/id", item: "group-alias/id/", drop: CHANGED_BY_LOGIN },
    simpleCollection("oidc/key"),
    simpleCollection("oidc/role"),
    simpleCollection("oidc/client"),
    // The issuer is not compared, because it defaults to the address of the node that responds.
    { ...simpleCollection("oidc/provider"), drop: ["issuer"] },
    simpleCollection("oidc/scope"),
    simpleCollection("oidc/assignment"),
    simpleCollection("mfa/method"),
    simpleCollection("mfa/login-enforcement"),
  ],
};

/** Queues the reads of all settings and collections that `shape` lists for one mount. */
export function readShape(walk: InventoryWalk, kind: EntryKind, mount: string, shape: Shape): void {
  const read = shape.triesSettings === true ? readTriedSetting : readSetting;
  for (const path of shape.settings ?? []) walk.later(() => read(walk, { kind, mount, path }));
  for (const setting of shape.optionalSettings ?? []) readOptionalSetting(walk, kind, mount, setting);
  for (const path of shape.writeOnly ?? []) walk.leaveOut(`${mount}${path} (the server does not return it)`);
  for (const collection of shape.collections ?? []) readCollection(walk, kind, mount, collection);
}

/**
 * Reads every key of a transit mount. For each key it records the settings, the creation time or public key
 * of each version, and a decryption test.
 */
export function readTransit(walk: InventoryWalk, mount: string): void {
  walk.later(() => readSetting(walk, { kind: "engine-item", mount, path: "config/keys" }));
  walk.later(async () => {
    for (const key of await listNames(walk, mount, "keys")) {
      walk.later(() => readTransitKey(walk, mount, key));
    }
  });
}

async function readTransitKey(walk: InventoryWalk, mount: string, key: string): Promise<void> {
  const place: Place = { kind: "transit-key", mount, path: `keys/${key}` };
  const { status, data } = await walk.read(place.mount + place.path);
  if (status === 404) return;
  if (status !== 200) return walk.noteUnreadable(place);
  const versions = objectIn(data, "keys");
  const settings: JsonObject = without(data, ["keys", "latest_version"]);
  const numbers = Object.keys(versions).sort((a, b) => Number(a) - Number(b));
  const digests = numbers.map((n) => `${n}:l:${walk.digestAt(place, n, versions[n])}`);
  const probe = await probeKey(walk, mount, key, data);
  walk.add(place, {
    digests: [`c:${walk.digestAt(place, "c", normaliseSettings(settings))}`, ...digests],
    version: Number(data["latest_version"] ?? 0),
    ...(probe && { probe }),
    ...(Number(data["auto_rotate_period"]) > 0 && { hasTimer: true }),
  });
}

async function readSetting(walk: InventoryWalk, place: Place): Promise<void> {
  noteSetting(walk, place, await walk.read(place.mount + place.path));
}

/**
 * Reads settings that the server tests before it returns them. The test result is ignored, because it does
 * not depend on the stored content: the issuer may be down, or unreachable from an isolated copy.
 */
async function readTriedSetting(walk: InventoryWalk, place: Place): Promise<void> {
  const reading = await walk.readIfAnswered(place.mount + place.path);
  if (reading === undefined) {
    walk.note(place, []);
    return walk.leaveOut(
      `${place.mount}${place.path} (settings of JWT or OIDC auth whose issuer does not answer)`,
    );
  }
  // Set `status` to a fixed value instead of removing it, so that the digest matches inventories that are
  // already saved.
  const data = "status" in reading.data ? { ...reading.data, status: "valid" } : reading.data;
  noteSetting(walk, place, { ...reading, data });
}

function noteSetting(walk: InventoryWalk, place: Place, { status, data }: Reading): void {
  if (NOT_SET.includes(status)) return;
  if (status === 200) walk.noteContent(place, normaliseSettings(data));
  else walk.noteUnreadable(place);
}

function readCollection(walk: InventoryWalk, kind: EntryKind, mount: string, collection: Collection): void {
  walk.later(async () => {
    for (const key of await listNames(walk, mount, collection.list, collection.item)) {
      if (collection.item === undefined) {
        const place: Place = { kind, mount, path: `${collection.list}/${key}` };
        walk.noteContent(place, null);
        if (collection.hasSettingsItem === true) readSettingsItem(walk, place, collection);
        continue;
      }
      const path = collection.item + key;
      walk.later(() =>
        walk.noteRead({ kind, mount, path }, (data) => normaliseSettings(data, collection.drop)),
      );
      for (const also of collection.also ?? []) {
        walk.later(() => walk.noteRead({ kind, mount, path: `${path}/${also}` }, normaliseSettings));
      }
    }
  });
}

function readSettingsItem(walk: InventoryWalk, named: Place, { drop }: Collection): void {
  walk.later(async () => {
    const { status, data } = await walk.read(named.mount + named.path);
    const place: Place = { ...named, path: `${named.path}/settings` };
    if (status === 200) walk.noteContent(place, normaliseSettings(data, drop));
    else if (status !== 404) walk.noteUnreadable(place);
  });
}

/** Returns true if a path below a secrets engine is that of an item that `hasSettingsItem` adds. */
export function isSettingsItem(path: string): boolean {
  return /^(config|roles|static-roles)\/[^/]+\/settings$/.test(path);
}

async function listNames(
  walk: InventoryWalk,
  mount: string,
  path: string,
  itemsAt = path,
): Promise<readonly string[]> {
  const { status, keys } = await walk.list(mount + path);
  if (status === 200) return keys;
  if (status !== 404) walk.listingFailed(mount + path, status, mount + itemsAt);
  return [];
}
