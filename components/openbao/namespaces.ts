import { refuseClosed } from "./inventory/inventoryReader";
import { encodePath, type OpenBao } from "./openBaoClient";
import { record, unexpected } from "./openBaoStatus";

/** One namespace of a store. */
export interface Namespace {
  /** "" for the root namespace, else with a slash at its end. */
  readonly path: string;
  /** What its mounts name as `namespace_id`. */
  readonly id: string;
  /** Where its entries lie in the storage: "" for the root namespace, else "namespaces/UUID/". */
  readonly storage: string;
}

const ROOT: Namespace = { path: "", id: "root", storage: "" };

/** A namespace whose content is out of reach, now or after each start of the server. */
export interface ClosedNamespace {
  readonly path: string;
  /** "own-seal": it is open now. */
  readonly by: "lock" | "sealed" | "own-seal";
}

/** All namespaces of a store, parents first. @throws Error for one that is locked or sealed; UnexpectedReply */
export async function listNamespaces(bao: OpenBao, token: string): Promise<Namespace[]> {
  const found = [ROOT];
  for (const parent of found) {
    for (const [name, { id, uuid }] of await childrenOf(bao, token, parent.path))
      found.push({ path: parent.path + name, id: String(id), storage: `namespaces/${String(uuid)}/` });
  }
  return found;
}

/** Those below `parent` that are locked or have a seal of their own (from OpenBao 2.6 on), but none inside such a one. */
export async function closedNamespaces(bao: OpenBao, token: string, parent = ""): Promise<ClosedNamespace[]> {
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

/** Each by its name, with a slash at its end. */
async function childrenOf(bao: OpenBao, token: string, namespace: string) {
  const reply = await bao.request("LIST", "/v1/sys/namespaces", { token, namespace });
  // None, or a server that knows no namespaces.
  if (reply.status === 404 || reply.status === 405) return [];
  refuseClosed(reply, namespace.replace(/\/$/, ""));
  if (reply.status !== 200) throw unexpected(bao, "the list of namespaces", reply);
  return Object.entries(record(record(record(reply.body)["data"])["key_info"])).map(
    ([name, about]) => [name.endsWith("/") ? name : `${name}/`, record(about)] as const,
  );
}
