import assert from "node:assert/strict";
import type { OpenBao } from "../../../components/openbao/openBaoClient.ts";
import { ciphertextClaim, type CiphertextScope } from "../../../rehearsal/claims/ciphertextClaim.ts";
import type { Claim } from "../../../rehearsal/claims/claim.ts";
import { Encrypter } from "../../../rehearsal/load/client/encryption.ts";
import { parseLoadLog } from "../../../rehearsal/load/loadLog.ts";
import { baoSession } from "../../../rehearsal/source/baoSession.ts";

type Fields = Readonly<Record<string, string>>;

/**
 * Runs the real client against a model of the transit engine. In the model, a malformed request can leave a
 * key only in the cache.
 */
class Transit {
  readonly stored = new Set<string>();
  readonly decrypted: string[] = [];
  /** Requests whose path contains this text fail, as they do during an election. */
  failing: string | undefined;
  isStandby = false;
  /** The model's clock, which advances with each line of the log. */
  nowMs = 0;
  readonly client: Encrypter;
  private readonly cached = new Set<string>();
  private readonly lines: string[] = [];
  private term = 0;
  private readonly caches: boolean;

  constructor(caches: boolean = false, provokes: boolean = true) {
    this.caches = caches;
    const call = (_: string, path: string, text: string = "{}") => {
      const { status, body } = this.answer(path, JSON.parse(text) as Fields);
      return Promise.resolve({ code: status, body: JSON.stringify(body) });
    };
    this.client = new Encrypter(
      { call, disconnect: () => (this.isStandby = false) },
      { id: "a", provokes },
      (event) => this.lines.push(JSON.stringify({ o: "transit", event: { ...event, atMs: ++this.nowMs } })),
    );
  }

  /** Elects the same server again, which empties its cache. The client runs one round after each election. */
  async elect(times: number = 1): Promise<this> {
    for (let done = 0; done < times; done++) {
      this.term++;
      this.cached.clear();
      await this.client.runRound();
    }
    return this;
  }

  acknowledgeManyWrites(): void {
    for (let n = 0; n < 500; n++)
      this.lines.push(JSON.stringify({ o: "W", n, t: 1, s: this.nowMs, e: ++this.nowMs, ok: true, c: 200 }));
  }

  claim(scope: Partial<CiphertextScope> = {}): Promise<Claim> {
    const request = (_: string, path: string, { body = {} }: { body?: Fields }) =>
      Promise.resolve(this.answer(path, body));
    // A reopened log stream repeats lines.
    const log = parseLoadLog([...this.lines, ...this.lines]);
    return ciphertextClaim(baoSession({ request } as unknown as OpenBao, "t"), [log], {
      when: "now",
      leastLeaders: 2,
      ...scope,
    });
  }

  private answer(path: string, { plaintext, ciphertext }: Fields): { status: number; body: object } {
    const refuse = (error: string) => ({ status: 400, body: { errors: [error] } });
    const send = (data: object) => ({ status: 200, body: { data } });
    const [action, key = ""] = path.split("/").slice(3);
    if (this.failing !== undefined && path.includes(this.failing)) return refuse("context canceled");
    if (action === "leader") {
      const body = {
        ha_enabled: this.term > 0,
        is_self: !this.isStandby,
        leader_address: "bao-0",
        active_time: this.term,
      };
      return { status: 200, body };
    }
    if (action === "decrypt") {
      this.decrypted.push(`${this.term}:${key}`);
      return this.stored.has(key) || this.cached.has(key)
        ? send({ plaintext: ciphertext })
        : refuse("encryption key not found");
    }
    if (action !== "encrypt") return send({ keys: [...this.stored] });
    if (plaintext?.includes("!")) {
      if (this.caches) this.cached.add(key);
      return refuse("illegal base64 data at input byte 3");
    }
    if (!this.cached.has(key)) this.stored.add(key);
    return send({ ciphertext: plaintext });
  }
}

async function assertClaim(claim: Promise<Claim>, holds: boolean, seen: RegExp): Promise<void> {
  assert.match((await claim).seen, seen);
  assert.equal((await claim).holds, holds);
}

describe("the rehearsal's claim that the client's transit ciphertexts can still be decrypted", () => {
  it("holds if the server has no key cache, and each new leader has decrypted all earlier ciphertexts", async () => {
    const transit = new Transit();
    await transit.client.runRound();
    await transit.elect(2);
    assert.deepEqual(transit.decrypted, ["1:load-a-1", "2:load-a-1", "2:load-a-2"]);
    await assertClaim(
      transit.claim(),
      true,
      /^3 ciphertexts, 0 lost, 0 .*; 3 followed .* of 2 Raft leaders, 2 encrypted/,
    );
  });

  it("fails if the client's malformed requests leave keys only in a leader's cache, and holds if the client sends no such requests", async () => {
    await assertClaim(
      (await new Transit(true).elect(3)).claim(),
      false,
      /2 lost, 1 with a key that is only in memory/,
    );
    await assertClaim((await new Transit(true).elect()).claim({ leastLeaders: 1 }), false, /0 lost, 1 with/);
    await assertClaim((await new Transit(true, false).elect(3)).claim(), true, /; 0 followed/);
  });

  it("counts a key as lost if only one leader lacked it, or if it disappears after the client has ended", async () => {
    const transit = await new Transit().elect();
    transit.stored.clear();
    await transit.elect();
    transit.stored.add("load-a-1").delete("load-a-2");
    await assertClaim(transit.claim(), false, /2 lost/);
  });

  it("exempts a lost key only if it was created in a store that was discarded, and only after that store went out of use", async () => {
    const transit = await new Transit().elect();
    const fromMs = transit.nowMs;
    const discarded = { fromMs, toMs: (await transit.elect()).nowMs };
    transit.stored.delete("load-a-2");
    await transit.elect();
    await assertClaim(transit.claim({ discarded }), true, /1 keys were discarded/);
    await assertClaim(transit.claim({ discarded: { fromMs, toMs: transit.nowMs } }), false, /1 lost/);
    transit.stored.delete("load-a-1");
    await assertClaim(transit.claim({ discarded }), false, /1 lost/);
  });

  it("still holds if the client has reached a standby, or got errors other than a missing key", async () => {
    const transit = await new Transit().elect();
    Object.assign(transit, { isStandby: true, failing: "transit" });
    await transit.elect(2);
    transit.failing = undefined;
    await transit.client.runRound();
    await assertClaim(transit.claim(), true, /of 2 Raft leaders, 2 encrypted and 2 were asked/);
  });

  it("fails if the client encrypted nothing, if the leader never changed, or if the client has stopped encrypting", async () => {
    const transit = new Transit();
    await assertClaim(transit.claim(), false, /encrypted nothing/);
    await assertClaim((await transit.elect()).claim(), false, /at least 2 Raft leaders/);
    (await transit.elect()).acknowledgeManyWrites();
    await assertClaim(transit.claim(), false, /stopped encrypting/);
  });

  for (const failing of ["encrypt", "decrypt"])
    it(`fails if every ${failing} request failed under one leader, unless that leader was soon replaced`, async () => {
      for (const isBrief of [true, false]) {
        const transit = await new Transit().elect();
        transit.failing = failing;
        await transit.elect();
        if (!isBrief) transit.acknowledgeManyWrites();
        transit.failing = undefined;
        await assertClaim(
          (await transit.elect()).claim(),
          isBrief,
          isBrief ? /of 3 Raft/ : /bao-0 since 2 was not tested/,
        );
      }
    });
});
