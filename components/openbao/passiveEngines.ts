import { AUTH_SHAPES } from "./inventory/readCollections";
import { listNamespaces } from "./namespaces";
import type { OpenBao } from "./openBaoClient";
import { record, unexpected } from "./openBaoStatus";

/** Secrets engines that do nothing outside the server by themselves. Others rotate passwords or undo half-made accounts. */
const QUIET_ENGINES: readonly string[] = [
  ...["kv", "generic", "transit", "pki", "ssh", "totp"],
  ...["cubbyhole", "identity", "system"],
];
/** The built-in auth methods change nothing outside. Of a plugin nobody knows. */
const QUIET_METHODS = Object.keys(AUTH_SHAPES);

/** The mounts of a store, for a copy that must change nothing outside. */
export interface MountsOfCopy {
  /** Where the data of quiet mounts lies in the storage: the copy may have it. */
  readonly quiet: readonly string[];
  /** Namespace and API path of all other mounts: the copy has none of their data. */
  readonly asleep: readonly string[];
  /** The types of those mounts, each once. */
  readonly acting: readonly string[];
}

const TABLES = [
  { table: "mounts", folder: "logical", prefix: "", types: QUIET_ENGINES },
  { table: "auth", folder: "auth", prefix: "auth/", types: QUIET_METHODS },
] as const;

export async function mountsOfCopy(bao: OpenBao, token: string): Promise<MountsOfCopy> {
  const mounts = await listMounts(bao, token);
  const asleep = mounts.filter(({ isQuiet }) => !isQuiet);
  return {
    quiet: mounts.filter(({ isQuiet }) => isQuiet).map(({ storage }) => storage),
    asleep: asleep.map(({ path }) => path),
    acting: [...new Set(asleep.map(({ type }) => type))].sort(),
  };
}

/** A secrets engine or an auth method. */
export interface Mount {
  /** Namespace and API path. */
  readonly path: string;
  /** Where its data lies in the storage, without a slash at its end. */
  readonly storage: string;
  readonly type: string;
  /** It does nothing outside by itself. */
  readonly isQuiet: boolean;
}

/** The mounts of all namespaces. */
export async function listMounts(bao: OpenBao, token: string): Promise<Mount[]> {
  const mounts: Mount[] = [];
  for (const { path: namespace, storage } of await listNamespaces(bao, token)) {
    for (const { table, folder, prefix, types } of TABLES) {
      const reply = await bao.request("GET", `/v1/sys/${table}`, { token, namespace });
      if (reply.status !== 200) throw unexpected(bao, "the list of mounts", reply);
      for (const [path, about] of Object.entries(record(record(reply.body)["data"]))) {
        const { type, uuid } = record(about);
        mounts.push({
          path: namespace + prefix + path,
          storage: `${storage}${folder}/${String(uuid)}`,
          type: String(type),
          // Inside a namespace the types of the built-in mounts carry a prefix.
          isQuiet: types.includes(String(type).replace(/^ns_/, "")),
        });
      }
    }
  }
  return mounts;
}
