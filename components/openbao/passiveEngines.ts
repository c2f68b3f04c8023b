import { AUTH_SHAPES } from "./inventory/readCollections.ts";
import { listNamespaces } from "./namespaces.ts";
import type { OpenBao } from "./openBaoClient.ts";
import { record, unexpected } from "./openBaoStatus.ts";
import type { Credential } from "./keys/concealed.ts";

/**
 * Secrets engines that never change external systems on their own ("quiet" engines). Other engines may rotate
 * passwords or remove partly created accounts in the background.
 */
const QUIET_ENGINES: readonly string[] = [
  "kv",
  "generic",
  "transit",
  "pki",
  "ssh",
  "totp",
  "cubbyhole",
  "identity",
  "system",
];
/**
 * The built-in auth methods, which never change external systems. The behaviour of a plugin is unknown, so
 * plugins are not included.
 */
const QUIET_METHODS = Object.keys(AUTH_SHAPES);

/**
 * Divides the mounts of a store into those whose data an isolated copy may contain, and those that could make
 * the copy change external systems.
 */
export interface MountsOfCopy {
  readonly all: readonly Mount[];
  /** The storage paths of the mounts that never change external systems. The copy may contain their data. */
  readonly quiet: readonly string[];
  /**
   * The namespace and API path of each mount that could change external systems. The copy contains none of
   * their data.
   */
  readonly asleep: readonly string[];
  /** The distinct types of the mounts that could change external systems. */
  readonly acting: readonly string[];
  /** The path of each such mount, followed by its type in parentheses, as in `Inventory.notCompared`. */
  readonly described: readonly string[];
}

const TABLES = [
  { table: "mounts", folder: "logical", prefix: "", types: QUIET_ENGINES },
  { table: "auth", folder: "auth", prefix: "auth/", types: QUIET_METHODS },
] as const;

export async function mountsOfCopy(bao: OpenBao, token: Credential): Promise<MountsOfCopy> {
  const mounts = await listMounts(bao, token);
  const asleep = mounts.filter(({ isQuiet }) => !isQuiet);
  return {
    all: mounts,
    quiet: mounts.filter(({ isQuiet }) => isQuiet).map(({ storage }) => storage),
    asleep: asleep.map(({ path }) => path),
    described: asleep.map(({ path, type }) => `${path} (${type})`),
    acting: [...new Set(asleep.map(({ type }) => type))].sort(),
  };
}

/** A secrets engine or an auth method. */
export interface Mount {
  /** Namespace and API path. */
  readonly path: string;
  /** The namespace's path with a trailing slash, or "" for the root namespace. */
  readonly namespace: string;
  /** The storage path of the mount's data, without a trailing slash. */
  readonly storage: string;
  readonly type: string;
  /** The type of a built-in engine or auth method, with "kv-v2" for that version. It is absent for a plugin of any name. */
  readonly builtIn?: string;
  /** The checksum of the external plugin that it is running. */
  readonly sha256?: string;
  /** The version of its plugin, if the mount names one. */
  readonly version?: string;
  /** True if the mount never changes external systems on its own. */
  readonly isQuiet: boolean;
}

/** The mounts of all namespaces. */
export async function listMounts(bao: OpenBao, token: Credential): Promise<Mount[]> {
  const mounts: Mount[] = [];
  for (const { path: namespace, storage } of await listNamespaces(bao, token)) {
    for (const { table, folder, prefix, types } of TABLES) {
      const reply = await bao.request("GET", `/v1/sys/${table}`, { token, namespace });
      if (reply.status !== 200) throw unexpected(bao, "the list of mounts", reply);
      for (const [path, about] of Object.entries(record(record(reply.body)["data"]))) {
        const { type, uuid, options, running_sha256: pluginHash, plugin_version: version } = record(about);
        // Inside a namespace, the types of the built-in mounts have the prefix "ns_".
        const plainType = String(type).replace(/^ns_/, "");
        const isKv2 = plainType === "kv" && record(options)["version"] === "2";
        mounts.push({
          path: namespace + prefix + path,
          namespace,
          storage: `${storage}${folder}/${String(uuid)}`,
          type: String(type),
          ...(!pluginHash && { builtIn: isKv2 ? "kv-v2" : plainType }),
          ...(typeof pluginHash === "string" && pluginHash !== "" && { sha256: pluginHash }),
          ...(typeof version === "string" && version !== "" && { version }),
          isQuiet: types.includes(plainType),
        });
      }
    }
  }
  return mounts;
}
