import { objectIn, type JsonObject } from "./inventoryReader.ts";
import type { InventoryWalk, Place } from "./inventoryWalk.ts";
import { readOptionalSetting, type OptionalSetting } from "./optionalSettings.ts";
import { AUTH_SHAPES, ENGINE_SHAPES, IDENTITY_SHAPE, readShape, readTransit } from "./readCollections.ts";
import { readKv1, readKv2 } from "./readKv.ts";
import { normaliseSettings, without } from "./settledFields.ts";
import { workflowNames } from "./workflowNames.ts";

const MOUNT_IDENTITY = ["uuid", "accessor", "type"];
const MOUNT_SETTINGS = [
  "description",
  "options",
  "config",
  "local",
  "seal_wrap",
  "external_entropy_access",
  "plugin_version",
];
/** The fields of a policy that change when it is written again with the same text. */
const CHANGED_BY_REWRITE = ["modified", "version"];

const KEY_ROTATION: OptionalSetting = {
  path: "rotate/config",
  defaults: { enabled: true, interval: 0, max_operations: 3_865_470_566 },
};
const QUOTA_SETTINGS: OptionalSetting = {
  path: "quotas/config",
  defaults: {
    enable_rate_limit_audit_logging: false,
    enable_rate_limit_response_headers: false,
    rate_limit_exempt_paths: [
      "sys/generate-recovery-token/attempt",
      "sys/generate-recovery-token/update",
      "sys/generate-root/attempt",
      "sys/generate-root/update",
      "sys/health",
      "sys/seal-status",
      "sys/unseal",
    ],
  },
};

/** Reads one namespace: its policies and other system settings, every mount, and its child namespaces. */
export async function readNamespace(walk: InventoryWalk): Promise<void> {
  const mounts = await walk.need("sys/mounts");
  const methods = await walk.need("sys/auth");
  for (const [path, mount] of Object.entries(mounts)) readMount(walk, path, mount as JsonObject);
  for (const [path, method] of Object.entries(methods)) readAuth(walk, `auth/${path}`, method as JsonObject);
  readNamed(walk, "policy", "policies/acl");
  readNamed(walk, "policy", "policies/password");
  readSettings(walk);
  if (walk.namespace === "") {
    readNamed(walk, "quota", "quotas/rate-limit");
    readOptionalSetting(walk, "quota", "sys/", QUOTA_SETTINGS);
    walk.later(() => readAudit(walk));
  }
  walk.later(async () => walk.tokens((await walk.list("auth/token/accessors")).keys.length));
  const leasing = [...Object.keys(mounts), ...Object.keys(methods).map((path) => `auth/${path}`)];
  for (const mount of leasing) countLeases(walk, mount);
  walk.later(() => readChildren(walk));
}

function readMount(walk: InventoryWalk, mount: string, about: JsonObject): void {
  noteMount(walk, { kind: "mount", mount: "sys/", path: `mounts/${mount}` }, about);
  const type = typeOf(about);
  const options = objectIn(about, "options");
  if (type === "kv" || type === "generic") {
    (options["version"] === "2" ? readKv2 : readKv1)(walk, mount);
  } else if (type === "transit") {
    readTransit(walk, mount);
  } else if (type === "identity") {
    readShape(walk, "identity", mount, IDENTITY_SHAPE);
  } else if (Object.hasOwn(ENGINE_SHAPES, type)) {
    readShape(walk, "engine-item", mount, ENGINE_SHAPES[type]!);
  } else if (type !== "system" && type !== "cubbyhole") {
    walk.leaveOut(`${mount} (${type})`);
  }
}

function readAuth(walk: InventoryWalk, mount: string, about: JsonObject): void {
  noteMount(walk, { kind: "auth", mount: "sys/", path: mount }, about);
  const type = typeOf(about);
  if (Object.hasOwn(AUTH_SHAPES, type)) readShape(walk, "auth-item", mount, AUTH_SHAPES[type]!);
  else walk.leaveOut(`${mount} (${type})`);
}

/**
 * Records a mount with separate digests for its identity and its settings, because a mount with the same path
 * but a different uuid is a different mount.
 */
function noteMount(walk: InventoryWalk, place: Place, about: JsonObject): void {
  const part = (fields: readonly string[]) => fields.map((field) => about[field] ?? null);
  walk.note(place, [
    `i:${walk.digestAt(place, "i", part(MOUNT_IDENTITY))}`,
    `c:${walk.digestAt(place, "c", part(MOUNT_SETTINGS))}`,
  ]);
}

/** Returns a mount's type without the "ns_" prefix that built-in mounts have inside a namespace. */
function typeOf(about: JsonObject): string {
  return String(about["type"] ?? "unknown").replace(/^ns_/, "");
}

function readNamed(walk: InventoryWalk, kind: "policy" | "quota", path: string): void {
  walk.later(async () => {
    const { status, keys } = await walk.list(`sys/${path}`);
    if (status !== 200 && status !== 404) walk.listingFailed(`sys/${path}`, status);
    const content = (data: JsonObject) =>
      walk.format === undefined ? data : without(data, CHANGED_BY_REWRITE);
    for (const key of keys)
      walk.later(() => walk.noteRead({ kind, mount: "sys/", path: `${path}/${key}` }, content));
  });
}

async function readAudit(walk: InventoryWalk): Promise<void> {
  for (const [path, device] of Object.entries(await walk.need("sys/audit"))) {
    walk.noteContent({ kind: "audit", mount: "sys/", path: `audit/${path}` }, device);
  }
}

/**
 * Counts the leases of one mount. Leases are never listed from the top-level path sys/leases/lookup, because
 * the "default" policy has a rule for exactly that path, which overrides any "*" rule and does not allow
 * listing.
 */
function countLeases(walk: InventoryWalk, mount: string, prefix = mount): void {
  walk.later(async () => {
    const { keys } = await walk.list(`sys/leases/lookup/${prefix}`);
    const folders = keys.filter((key) => key.endsWith("/") && key !== "/");
    for (const folder of folders) countLeases(walk, mount, prefix + folder);
    if (keys.length > folders.length) walk.leases(mount, keys.length - folders.length);
  });
}

async function readChildren(walk: InventoryWalk): Promise<void> {
  const { status, keys, info } = await walk.list("sys/namespaces");
  // There are no child namespaces, or this server version does not support namespaces. Any other failure is
  // fatal, because the inventory would miss the content of those namespaces.
  if (status === 404 || status === 405) return;
  if (status !== 200)
    throw new Error(`LIST sys/namespaces answered ${status}, expected 200 or 404; the inventory needs it`);
  for (const key of keys) {
    walk.noteContent({ kind: "namespace", mount: "sys/", path: `namespaces/${key}` }, objectIn(info, key));
    const child = walk.into(walk.namespace + key);
    walk.later(() => readNamespace(child));
  }
}

/**
 * Reads system settings other than mounts, policies and quotas. Defaults that every new store has are
 * skipped, because a migration that starts with an empty store (reseed) would otherwise have to list them in
 * its config.
 */
function readSettings(walk: InventoryWalk): void {
  queueSystemRead(walk, "workflows/manage", async (path) => {
    for (const name of await workflowNames(walk, `sys/${path}/`)) await readSetting(walk, `${path}/${name}`);
  });
  queueSystemRead(walk, "external-keys/configs", (path) => readExternalKeys(walk, path));
  if (walk.namespace !== "") return;
  readOptionalSetting(walk, "setting", "sys/", KEY_ROTATION);
  queueSystemRead(walk, "config/cors", async (path) => {
    const { data } = await walk.read(`sys/${path}`);
    if (data["enabled"] === true) recordSetting(walk, path, data);
  });
  queueSystemRead(walk, "config/auditing/request-headers", async (path) => {
    const { data } = await walk.read(`sys/${path}`);
    for (const [name, header] of Object.entries(objectIn(data, "headers")))
      recordSetting(walk, `${path}/${name}`, header as JsonObject);
  });
  queueSystemRead(walk, "config/ui/headers", (path) => readFolder(walk, `${path}/`));
  queueSystemRead(walk, "plugins/catalog", async (path) => {
    const { detailed } = (await walk.read(`sys/${path}`)).data;
    for (const plugin of Array.isArray(detailed) ? (detailed as JsonObject[]) : [])
      if (plugin["builtin"] === false) {
        const names = [plugin["type"], plugin["name"], plugin["version"]].filter(Boolean);
        recordSetting(walk, [path, ...names].join("/"), plugin);
      }
  });
}

function queueSystemRead(walk: InventoryWalk, path: string, read: (path: string) => Promise<void>): void {
  walk.later(() => read(path));
}

/**
 * Records every entry under a sys/ folder, recursively. A folder that does not exist, or that this server
 * version does not support, counts as empty.
 */
async function readFolder(walk: InventoryWalk, folder: string): Promise<void> {
  for (const key of (await walk.list(`sys/${folder}`)).keys) {
    if (key.endsWith("/")) await readFolder(walk, folder + key);
    else await readSetting(walk, folder + key);
  }
}

/** Records the key services that OpenBao 2.7 can use, the references to their keys, and the mounts that may use each key. */
async function readExternalKeys(walk: InventoryWalk, configs: string): Promise<void> {
  const pathsBelow = async (folder: string): Promise<string[]> =>
    (await walk.list(`sys/${folder}`)).keys.map((name) => `${folder}/${name}`);
  for (const config of await pathsBelow(configs)) {
    await readSetting(walk, config);
    for (const key of await pathsBelow(`${config}/keys`)) {
      await readSetting(walk, key);
      for (const grant of await pathsBelow(`${key}/grants`)) recordSetting(walk, grant, {});
    }
  }
}

function readSetting(walk: InventoryWalk, path: string): Promise<void> {
  return walk.noteRead({ kind: "setting", mount: "sys/", path }, normaliseSettings);
}

function recordSetting(walk: InventoryWalk, path: string, data: JsonObject): void {
  walk.noteContent({ kind: "setting", mount: "sys/", path }, normaliseSettings(data));
}
