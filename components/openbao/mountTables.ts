import { listNamespaces } from "./namespaces.ts";
import type { OpenBao, OpenBaoReply } from "./openBaoClient.ts";
import { record, sealStatus, unexpected } from "./openBaoStatus.ts";
import type { Credential } from "./keys/concealed.ts";
import type { Mount } from "./passiveEngines.ts";

/** The mount tables that each namespace can have. */
const TABLES = ["mounts", "auth", "local-mounts", "local-auth"] as const;

/**
 * Moves each child namespace's mount entries to the storage path where the server reads them at its next
 * start. This works around openbao/openbao#3921. When OpenBao 2.6.0 to 2.6.2 first unseals migrated storage,
 * it writes the child namespaces' mounts under the root namespace's table and leaves their old tables in
 * place. From the second start on it reads only those old tables, and every mount of the root namespace is
 * gone. If the server is not affected, nothing is written.
 * @param bao a server with `raw_storage_endpoint` that has been unsealed for the first time and has no other
 * clients
 * @param live the mounts of the real server, if it has run on these tables. It may have disabled a misplaced mount since.
 * @returns the number of repaired entries
 */
export async function repairMountTables(
  bao: OpenBao,
  token: Credential,
  live?: readonly Pick<Mount, "storage">[],
): Promise<number> {
  const raw = new RawStorage(bao, token);
  const children = (await listNamespaces(bao, token)).filter(({ storage }) => storage !== "");
  const storageOf = new Map(children.map(({ id, storage }) => [id, storage]));
  let repaired = 0;
  for (const table of TABLES) {
    for (const mount of await raw.list(`core/${table}/`)) {
      const value = await raw.read(`core/${table}/${mount}`);
      const storage = storageOf.get(namespaceOf(value));
      if (storage === undefined) continue;
      const isDisabled = live?.some((one) => one.storage.endsWith(`/${mount}`)) === false;
      if (!isDisabled) await raw.write(`${storage}core/${table}/${mount}`, value);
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
 * Rewrites each mount table as a single storage entry, which is the only format that a server on file storage
 * reads. On Raft, each mount is a separate entry.
 * @param bao a server with `raw_storage_endpoint` that runs on a copy of a Raft store and has no other
 * clients
 */
export async function joinMountTables(bao: OpenBao, token: Credential): Promise<void> {
  const raw = new RawStorage(bao, token);
  const [namespaces, { version }] = await Promise.all([listNamespaces(bao, token), sealStatus(bao)]);
  // Before OpenBao 2.6, the root namespace's tables contain the mounts of all namespaces.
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
      // Join the entries as text without parsing them, because a duration in nanoseconds can exceed the
      // precision of a JavaScript number.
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

/** A client for OpenBao's raw storage endpoint (sys/raw). Values are base64-encoded. */
class RawStorage {
  private readonly bao: OpenBao;
  private readonly token: Credential;

  constructor(bao: OpenBao, token: Credential) {
    this.bao = bao;
    this.token = token;
  }

  async list(path: string): Promise<string[]> {
    const reply = await this.send("LIST", path);
    if (reply.status === 404) return [];
    const keys = record(this.requireSuccess(reply, "list")["data"])["keys"];
    return Array.isArray(keys) ? keys.map(String) : [];
  }

  async read(path: string): Promise<string> {
    const reply = await this.send("GET", `${path}?encoding=base64`);
    return String(record(this.requireSuccess(reply, "read")["data"])["value"]);
  }

  async write(path: string, value: string): Promise<void> {
    this.requireSuccess(await this.send("PUT", path, { value, encoding: "base64" }), "write");
  }

  async remove(path: string): Promise<void> {
    this.requireSuccess(await this.send("DELETE", path), "delete");
  }

  private send(method: string, path: string, body?: object): Promise<OpenBaoReply> {
    return this.bao.request(method, `/v1/sys/raw/${path}`, { token: this.token, ...(body && { body }) });
  }

  private requireSuccess(reply: OpenBaoReply, what: string): Record<string, unknown> {
    if (reply.status !== 200 && reply.status !== 204)
      throw unexpected(this.bao, `${what} of a mount table`, reply);
    return record(reply.body);
  }
}
