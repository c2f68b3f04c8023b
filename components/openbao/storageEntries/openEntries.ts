// Proves that a server can decrypt storage entries under the names that they have on Raft.
//
// File storage cleans a key before it makes a file name of it, so `bao operator migrate` copies the entry "a//b" as "a/b".
// The bytes are equal, but the server asks for "a//b", and Raft no longer finds it. OpenBao's barrier binds each ciphertext
// to its original key, so exactly these entries fail to decrypt under the name that a listing shows.
import { at, textsAt } from "../../cluster/fields.ts";
import { ReadWindow } from "../inventory/readWindow.ts";
import { TaskStack } from "../inventory/taskStack.ts";
import type { Credential } from "../keys/concealed.ts";
import { encodePath, OpenBaoUnreachable, type OpenBao, type OpenBaoReply } from "../openBaoClient.ts";
import { UnexpectedReply } from "../openBaoStatus.ts";

/** The permissions that the proof needs. They have no effect on a server without `raw_storage_endpoint`. */
export const RAW_STORAGE = {
  path: "sys/raw/core/",
  capabilities: ["create", "update", "list", "sudo"],
};

/**
 * Reading an entry would send its plaintext to this machine, including the root key and private keys that no API exports. So
 * the proof asks to overwrite the entry with a compression that does not exist. OpenBao first decrypts the entry, to see how
 * it is compressed, and then rejects the request. docs/openbao-policy.hcl allows only this write, and no read.
 */
const INVALID_WRITE = { compression_type: "invalid" };
const DECRYPTED = /different compression scheme/;
const NOT_FOUND = /invalid compression type|entry does not exist/;
/** OpenBao does not tell a client why it could not read the entry that is to be overwritten. */
const NOT_DECRYPTED = /internal error/;
/**
 * The entries that are stored outside the barrier, or that sys/raw refuses: the keyring, the cluster's id, the seal's entries,
 * the locks, and the headers of the UI.
 */
const OUTSIDE_BARRIER =
  /^(?:namespaces\/[^/]+\/)?core\/(?:hsm\/|(?:canary.)?keyring|cluster\/local\/info|recovery-|seal-config|unseal-keys-backup|(?:initialize-)?lock|migration|poison-pill)|^sys\/uiconfig_plaintext$/;

const ATTEMPTS = 3;
const TIMEOUT_MS = 120_000;

export interface OpenOptions {
  /** The storage folders to examine, each with a final slash. @default the whole store */
  readonly folders?: readonly string[];
  /** Tells whether a folder is left out. */
  readonly isLeftOut: (folder: string) => boolean;
  readonly window?: ReadWindow;
  /** Called with the number of entries that have opened so far. */
  readonly progress?: (opened: number) => void;
}

export interface OpenedEntries {
  readonly opened: number;
  /** The keys of the entries that do not open, sorted. */
  readonly unopened: readonly string[];
}

/**
 * Has a test server decrypt each of its storage entries. It changes nothing, and receives no entry's content.
 * @param bao an unsealed server with `raw_storage_endpoint`, on Raft or on file storage
 * @throws UnexpectedReply with status 403 if the token lacks a permission
 */
export async function openEntries(
  bao: OpenBao,
  token: Credential,
  { folders = [""], isLeftOut, window = new ReadWindow(), progress }: OpenOptions,
): Promise<OpenedEntries> {
  const raw = new RawProbe(bao, token, window);
  const tasks = new TaskStack();
  const unopened: string[] = [];
  let opened = 0;
  const examine = async (key: string): Promise<void> => {
    const result = await raw.open(key);
    if (result === "fails") unopened.push(key);
    if (result !== "opens") return;
    opened++;
    progress?.(opened);
  };
  const walk = (folder: string): void =>
    tasks.push(async () => {
      for (const name of await raw.list(folder)) {
        if (!name.endsWith("/")) tasks.push(() => examine(folder + name));
        else if (!isLeftOut(folder + name)) walk(folder + name);
      }
    });
  folders.forEach(walk);
  await tasks.drain(window);
  return { opened, unopened: unopened.sort() };
}

class RawProbe {
  private readonly bao: OpenBao;
  private readonly token: Credential;
  private readonly window: ReadWindow;

  constructor(bao: OpenBao, token: Credential, window: ReadWindow) {
    this.bao = bao;
    this.token = token;
    this.window = window;
  }

  async list(folder: string): Promise<readonly string[]> {
    const reply = await this.send("LIST", folder);
    const keys = at(reply.body, "data", "keys");
    if (reply.status === 200 && Array.isArray(keys)) return keys.map(String);
    // No store is empty. A server without the raw endpoint would otherwise pass the proof.
    if (reply.status === 404 && folder !== "") return [];
    throw this.unexpected(reply);
  }

  /** "exempt" is an entry that the barrier does not bind to a name, or that the test server has just deleted. */
  async open(key: string): Promise<"opens" | "fails" | "exempt"> {
    const written = await this.send("PUT", key, INVALID_WRITE);
    if (says(written, DECRYPTED)) return "opens";
    if (says(written, NOT_FOUND)) return (await this.isListed(key)) ? "fails" : "exempt";
    if (written.status === 404) return "exempt";
    if (written.status !== 400 && !says(written, NOT_DECRYPTED)) throw this.unexpected(written);
    return OUTSIDE_BARRIER.test(key) ? "exempt" : "fails";
  }

  private async isListed(key: string): Promise<boolean> {
    const start = key.lastIndexOf("/") + 1;
    return (await this.list(key.slice(0, start))).includes(key.slice(start));
  }

  private async send(method: string, key: string, body?: object): Promise<OpenBaoReply> {
    const call = { token: this.token, timeoutMs: TIMEOUT_MS, ...(body && { body }) };
    for (let attempt = 1; ; attempt++) {
      const started = performance.now();
      try {
        const reply = await this.bao.request(method, `/v1/sys/raw/${encodePath(key)}`, call);
        this.window.record(performance.now() - started);
        if (reply.status === 403) throw this.unexpected(reply);
        return reply;
      } catch (error) {
        if (attempt === ATTEMPTS || !(error instanceof OpenBaoUnreachable)) throw error;
      }
    }
  }

  /** The server's own message is left out, because it may quote the name of an entry. */
  private unexpected({ status }: OpenBaoReply): UnexpectedReply {
    return new UnexpectedReply(`${this.bao.where}: sys/raw answered HTTP ${status}`, status);
  }
}

function says({ body }: OpenBaoReply, words: RegExp): boolean {
  return textsAt(body, "errors").some((text) => words.test(text));
}
