import { assertNamespaceAccessible } from "./inventory/inventoryReader.ts";
import { encodePath, type OpenBao } from "./openBaoClient.ts";
import { record, unexpected } from "./openBaoStatus.ts";
import type { Credential } from "./keys/concealed.ts";

/** An OpenBao namespace. */
export interface Namespace {
  /** The namespace's path with a trailing slash, or "" for the root namespace. */
  readonly path: string;
  /** The id that the namespace's mounts refer to in `namespace_id`. */
  readonly id: string;
  /** The prefix of the namespace's storage keys: "namespaces/UUID/", or "" for the root namespace. */
  readonly storage: string;
}

const ROOT: Namespace = { path: "", id: "root", storage: "" };

/** A namespace whose content cannot be read, either now or after the server restarts. */
export interface ClosedNamespace {
  readonly path: string;
  /**
   * Why the namespace is inaccessible. "own-seal" means that it is unsealed now, but has its own seal and is
   * sealed by every restart.
   */
  readonly by: "lock" | "sealed" | "own-seal";
}

/**
 * Lists all namespaces, parents first.
 * @throws Error if a namespace is locked or sealed; UnexpectedReply
 */
export async function listNamespaces(bao: OpenBao, token: Credential): Promise<Namespace[]> {
  const found = [ROOT];
  for (const parent of found) {
    for (const [name, { id, uuid }] of await childrenOf(bao, token, parent.path))
      found.push({ path: parent.path + name, id: String(id), storage: `namespaces/${String(uuid)}/` });
  }
  return found;
}

/**
 * Returns the namespaces below `parent` that are locked or have their own seal (possible since OpenBao 2.6).
 * Does not descend into those namespaces.
 */
export async function closedNamespaces(
  bao: OpenBao,
  token: Credential,
  parent = "",
): Promise<ClosedNamespace[]> {
  const found: ClosedNamespace[] = [];
  for (const [name, { locked }] of await childrenOf(bao, token, parent)) {
    const path = parent + name;
    const seal = await bao.request("GET", `/v1/sys/namespaces/${encodePath(name)}seal-status`, {
      token,
      namespace: parent,
    });
    const { sealed } = record(record(seal.body)["data"]);
    if (typeof sealed === "boolean") found.push({ path, by: sealed ? "sealed" : "own-seal" });
    else if (locked === true) found.push({ path, by: "lock" });
    else found.push(...(await closedNamespaces(bao, token, path)));
  }
  return found;
}

/** Returns the direct children of a namespace as pairs of name and details. Each name ends with a slash. */
async function childrenOf(bao: OpenBao, token: Credential, namespace: string) {
  const reply = await bao.request("LIST", "/v1/sys/namespaces", { token, namespace });
  // There are no child namespaces, or this server version does not support namespaces.
  if (reply.status === 404 || reply.status === 405) return [];
  assertNamespaceAccessible(reply, namespace.replace(/\/$/, ""));
  if (reply.status !== 200) throw unexpected(bao, "the list of namespaces", reply);
  return Object.entries(record(record(record(reply.body)["data"])["key_info"])).map(
    ([name, about]) => [name.endsWith("/") ? name : `${name}/`, record(about)] as const,
  );
}
