import { listNamespaces } from "./namespaces";
import type { OpenBao, OpenBaoReply } from "./openBaoClient";
import { record, sealStatus, unexpected } from "./openBaoStatus";

/** Tables that a namespace has of its own. */
const TABLES = ["mounts", "auth", "local-mounts", "local-auth"] as const;

/**
 * Puts each namespace's mounts where the next start looks for them. OpenBao 2.6.0 to 2.6.2 writes those of child namespaces
 * below the root's when it first opens moved storage, and leaves the children's old tables behind: from the second start on
 * it reads these alone, and every mount of the root namespace is gone (openbao#3921). Where a server did it right, nothing
 * is found and nothing written.
 * @param bao a server with `raw_storage_endpoint`, opened for the first time, which nobody else uses
 * @returns how many entries were put right
 */
export async function repairMountTables(bao: OpenBao, token: string): Promise<number> {
  const raw = new RawStorage(bao, token);
  const children = (await listNamespaces(bao, token)).filter(({ storage }) => storage !== "");
  const storageOf = new Map(children.map(({ id, storage }) => [id, storage]));
  let repaired = 0;
  for (const table of TABLES) {
    for (const mount of await raw.list(`core/${table}/`)) {
      const value = await raw.read(`core/${table}/${mount}`);
      const storage = storageOf.get(namespaceOf(value));
      if (storage === undefined) continue;
      await raw.write(`${storage}core/${table}/${mount}`, value);
      await raw.remove(`core/${table}/${mount}`);
      repaired++;
    }
    for (const { storage } of children) {
      if (!(await raw.list(`${storage}core/`)).includes(table)) continue;
      await raw.remove(`${storage}core/${table}`);
      repaired++;
    }
  }
  return repaired;
}

/**
 * Writes each mount table as one entry, which is all that a server on file storage reads. Raft has an entry for each mount.
 * @param bao a server with `raw_storage_endpoint` on a copy of a Raft store, which nobody else uses
 */
export async function joinMountTables(bao: OpenBao, token: string): Promise<void> {
  const raw = new RawStorage(bao, token);
  const [namespaces, { version }] = await Promise.all([listNamespaces(bao, token), sealStatus(bao)]);
  // Before 2.6 the root namespace has the tables of all.
  const groups = /^v?2\.[0-5]\./.test(version) ? [namespaces] : namespaces.map((one) => [one]);
  for (const table of TABLES) {
    const entries = new Map<string, { readonly namespace: string; readonly text: string }>();
    for (const { storage } of namespaces) {
      for (const mount of await raw.list(`${storage}core/${table}/`)) {
        const value = await raw.read(`${storage}core/${table}/${mount}`);
        entries.set(mount, {
          namespace: namespaceOf(value),
          text: Buffer.from(value, "base64").toString("utf8"),
        });
      }
    }
    const textsOf = new Map(namespaces.map(({ id }): [string, string[]] => [id, []]));
    for (const { namespace, text } of entries.values()) textsOf.get(namespace)?.push(text);
    for (const group of groups) {
      // As text: a duration in nanoseconds is more than a number of JavaScript holds.
      const texts = group.flatMap(({ id }) => textsOf.get(id) ?? []);
      const joined = `{"type":"${table.replace("local-", "")}","entries":[${texts.join(",")}]}`;
      await raw.write(`${group[0]!.storage}core/${table}`, Buffer.from(joined).toString("base64"));
    }
  }
}

function namespaceOf(value: string): string {
  const entry = JSON.parse(Buffer.from(value, "base64").toString("utf8")) as unknown;
  return String(record(entry)["namespace_id"]);
}

/** The server's own storage, entry by entry, as base64. */
class RawStorage {
  constructor(
    private readonly bao: OpenBao,
    private readonly token: string,
  ) {}

  async list(path: string): Promise<string[]> {
    const reply = await this.send("LIST", path);
    if (reply.status === 404) return [];
    const keys = record(this.succeeded(reply, "list")["data"])["keys"];
    return Array.isArray(keys) ? keys.map(String) : [];
  }

  async read(path: string): Promise<string> {
    const reply = await this.send("GET", `${path}?encoding=base64`);
    return String(record(this.succeeded(reply, "read")["data"])["value"]);
  }

  async write(path: string, value: string): Promise<void> {
    this.succeeded(await this.send("PUT", path, { value, encoding: "base64" }), "write");
  }

  async remove(path: string): Promise<void> {
    this.succeeded(await this.send("DELETE", path), "delete");
  }

  private send(method: string, path: string, body?: object): Promise<OpenBaoReply> {
    return this.bao.request(method, `/v1/sys/raw/${path}`, { token: this.token, ...(body && { body }) });
  }

  private succeeded(reply: OpenBaoReply, what: string): Record<string, unknown> {
    if (reply.status !== 200 && reply.status !== 204)
      throw unexpected(this.bao, `${what} of a mount table`, reply);
    return record(reply.body);
  }
}
