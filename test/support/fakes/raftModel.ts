import { createHash } from "node:crypto";
import { Writable } from "node:stream";
import { pipeline } from "node:stream/promises";
import {
  OpenBaoUnreachable,
  type OpenBaoCall,
  type OpenBaoReply,
  type OpenBaoStream,
  type StreamingOpenBao,
} from "../../../components/openbao/openBaoClient.ts";
import { reveal } from "../../../components/openbao/keys/concealed.ts";

/** A store's unseal key, root token and cluster id. */
export interface ModelStore {
  readonly key: string;
  readonly token: string;
  readonly clusterId: string;
}

/**
 * A model of init, unseal and snapshot-force on one Raft node of OpenBao 2.4.0. A second init is refused, a
 * wrong key changes nothing, and snapshot-force installs the snapshot's keys and seals the server.
 */
export class RaftModel implements StreamingOpenBao {
  readonly where = "openbao-0";
  readonly requests: string[] = [];
  store: ModelStore | undefined;
  sealed = true;
  up = true;
  inits = 0;
  /** Whether the audit log can be opened. If not, the init call fails, but still creates the store. */
  auditOpens = true;
  /** The store that each snapshot contains, by the SHA-256 of its file. */
  readonly snapshots = new Map<string, ModelStore>();
  /** These run before each request, and can throw to make it fail without an effect. */
  readonly before: ((request: string) => void)[] = [];
  /** These run after each request has taken effect, and can throw to lose its reply. */
  readonly after: ((request: string) => void)[] = [];

  async request(method: string, path: string, call: OpenBaoCall = {}): Promise<OpenBaoReply> {
    const name = `${method} ${path}`;
    this.seen(name);
    const reply = this.answer(name, call);
    for (const each of this.after) each(name);
    return Promise.resolve(reply);
  }

  async stream(method: string, path: string, call: OpenBaoStream): Promise<number> {
    const name = `${method} ${path}`;
    this.seen(name);
    if (this.sealed || reveal(call.token) !== this.store?.token) return 403;
    const hash = createHash("sha256");
    const sink = new Writable({ write: (chunk: Buffer, _e, done) => (hash.update(chunk), done()) });
    await pipeline(call.body!.source, sink);
    const content = this.snapshots.get(hash.digest("hex"));
    if (content === undefined) return 400;
    this.store = content;
    this.sealed = true;
    for (const each of this.after) each(name);
    return 204;
  }

  /** Simulates a restart of the pod. */
  restart(): void {
    this.sealed = true;
  }

  close(): void {}

  private seen(name: string): void {
    this.requests.push(name);
    if (!this.up) throw new OpenBaoUnreachable(`${this.where}: connection refused`);
    for (const each of this.before) each(name);
  }

  private answer(name: string, call: OpenBaoCall): OpenBaoReply {
    const { store } = this;
    const body = (call.body ?? {}) as { key?: string };
    switch (name) {
      case "GET /v1/sys/seal-status":
        return ok({
          type: "shamir",
          initialized: store !== undefined,
          sealed: store === undefined || this.sealed,
          storage_type: "raft",
          version: "2.4.0",
          t: store === undefined ? 0 : 1,
          n: store === undefined ? 0 : 1,
          ...(store !== undefined && !this.sealed && { cluster_id: store.clusterId }),
        });
      case "GET /v1/sys/health":
        return { status: store === undefined ? 501 : this.sealed ? 503 : 200, body: {} };
      case "PUT /v1/sys/init":
        if (store !== undefined) return failed(400, "Vault is already initialized");
        this.inits++;
        this.store = {
          key: `made-key-${this.inits}`,
          token: `made-token-${this.inits}`,
          clusterId: `made-${this.inits}`,
        };
        if (!this.auditOpens) return failed(400, "error creating audit device: permission denied");
        return ok({ keys_base64: [this.store.key], root_token: this.store.token });
      case "PUT /v1/sys/unseal":
        if (store === undefined) return failed(400, "Vault is not initialized");
        if (body.key !== store.key) return failed(400, "cipher: message authentication failed");
        this.sealed = false;
        return ok({});
      case "GET /v1/auth/token/lookup-self":
        return !this.sealed && reveal(call.token) === store?.token
          ? ok({})
          : failed(403, "permission denied");
      default:
        return failed(404, "");
    }
  }
}

function ok(body: object): OpenBaoReply {
  return { status: 200, body };
}

function failed(status: number, text: string): OpenBaoReply {
  return { status, body: { errors: [text] } };
}
