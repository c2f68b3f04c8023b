// The client's use of the transit engine. ../../claims/ciphertextClaim.ts judges the events that it logs.
import { bodyOf, type Answer } from "./caller.ts";
import { reachLeader, type Connection } from "./leader.ts";

/** Each key adds to the program's inventories, so the client creates few of them while the leader stays the same. */
const KEY_INTERVAL_MS = 10_000;

export interface Ciphertext {
  readonly key: string;
  readonly ciphertext: string;
  /** True if the first request for the key was malformed, and OpenBao has rejected its plaintext. */
  readonly isProvoked: boolean;
}

type Observation =
  | { readonly kind: "new-leader" | "tried-all" }
  | ({ readonly kind: "encrypted" } & Ciphertext)
  | { readonly kind: "lost"; readonly key: string };

export type TransitEvent = Observation & {
  readonly leader: string;
  readonly atMs: number;
};

export interface Encryption {
  /** Distinguishes this client's keys from those of other clients. */
  readonly id: string;
  /**
   * Whether a malformed request creates each key. A Raft server with a cache then keeps the key only in its memory,
   * although it encrypts with it.
   */
  readonly provokes: boolean;
}

/** The fields that the client uses in the answers of encrypt and decrypt. */
interface Body {
  readonly data: { readonly ciphertext?: string; readonly plaintext?: string };
}

export function plaintextOf(key: string): string {
  return Buffer.from(key).toString("base64");
}

/** Encrypts with new keys under each leader, and has each new leader decrypt all earlier ciphertexts. */
export class Encrypter {
  private readonly ciphertexts: Ciphertext[] = [];
  /** The ciphertexts that the current leader has yet to decrypt. Undefined once it has tried them all. */
  private pending: Ciphertext[] | undefined;
  private leader = "";
  private keys = 0;
  private nextKeyMs = 0;
  private readonly server: Connection;
  private readonly settings: Encryption;
  private readonly print: (event: TransitEvent) => void;

  constructor(server: Connection, settings: Encryption, print: (event: TransitEvent) => void) {
    this.server = server;
    this.settings = settings;
    this.print = print;
  }

  /** Does the work that is due. The next round continues whatever a failed request has left undone. */
  async runRound(): Promise<void> {
    const leader = await reachLeader(this.server);
    if (leader === undefined) return;
    if (leader !== this.leader) {
      this.leader = leader;
      this.pending = [...this.ciphertexts];
      this.nextKeyMs = 0;
      this.log({ kind: "new-leader" });
    }
    if (Date.now() >= this.nextKeyMs) await this.encryptWithNewKey();
    await this.decryptPending();
  }

  private async encryptWithNewKey(): Promise<void> {
    const { id, provokes } = this.settings;
    const key = `load-${id}-${++this.keys}`;
    if (provokes) {
      const { code, body } = await this.post(`encrypt/${key}`, { plaintext: "not base64!" });
      if (code !== 400 || !body.includes("base64")) return;
    }
    const { data } = bodyOf<Body>(await this.post(`encrypt/${key}`, { plaintext: plaintextOf(key) }));
    if (data?.ciphertext === undefined) return;
    const made = { key, ciphertext: data.ciphertext, isProvoked: provokes };
    this.ciphertexts.push(made);
    this.nextKeyMs = Date.now() + KEY_INTERVAL_MS;
    this.log({ kind: "encrypted", ...made });
  }

  private async decryptPending(): Promise<void> {
    if (this.pending === undefined) return;
    for (const { key, ciphertext } of [...this.pending]) {
      const answer = await this.post(`decrypt/${key}`, { ciphertext });
      // A leader that is stepping down fails in other ways, which say nothing about the key.
      if (answer.code !== 200 && !/key not found|message authentication failed/.test(answer.body)) return;
      if (bodyOf<Body>(answer).data?.plaintext !== plaintextOf(key)) this.log({ kind: "lost", key });
      this.pending.shift();
    }
    this.pending = undefined;
    this.log({ kind: "tried-all" });
  }

  private post(path: string, body: object): Promise<Answer> {
    return this.server.call("POST", `/v1/transit/${path}`, JSON.stringify(body));
  }

  private log(observation: Observation): void {
    this.print({ ...observation, leader: this.leader, atMs: Date.now() });
  }
}
