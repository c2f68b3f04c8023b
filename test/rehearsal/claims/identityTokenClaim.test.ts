import assert from "node:assert/strict";
import type { EntryKind, JournalEntry } from "../../../components/cluster/journal.ts";
import { identityTokenClaim } from "../../../rehearsal/claims/identityTokenClaim.ts";
import type { Answer } from "../../../rehearsal/load/client/caller.ts";
import { IdentityTokenHolder } from "../../../rehearsal/load/client/identityToken.ts";
import { parseLoadLog } from "../../../rehearsal/load/loadLog.ts";
import { ROOT_ISSUER } from "../../../rehearsal/source/identityTokens.ts";

const CONFIGURED = `${ROOT_ISSUER}/v1/identity/oidc`;
const POD_ADDRESS = "http://10.0.0.7:8200/v1/identity/oidc";

/**
 * Runs the real client against a model of OpenBao, which accepts a token if the token names the current
 * issuer.
 */
class Migration {
  /** The client's log. */
  readonly lines: string[] = [];
  readonly issued: string[] = [];
  readonly validated = new Set<string>();
  private readonly journal: JournalEntry[] = [];
  private readonly client: IdentityTokenHolder;
  private issuer = CONFIGURED;
  /** The Raft term of the current leader. It is 0 on file storage. */
  private term = 0;
  private terms = 0;
  private isFailing = false;
  private nowMs = 0;

  constructor() {
    const call = (_: string, path: string, body: string = "") => Promise.resolve(this.answer(path, body));
    this.client = new IdentityTokenHolder({ call, disconnect: () => undefined }, "role", (check) =>
      this.print({ o: "identity", check: { ...check, startMs: this.tick(), endMs: this.tick() } }),
    );
  }

  /** Plays events that are separated by spaces. Any word that is not a case below is a step that has finished. */
  async play(events: string): Promise<this> {
    for (const event of events.split(" ")) {
      if (event === "check") await this.client.runRound();
      else if (event === "lose" || event === "write")
        this.issuer = event === "lose" ? POD_ADDRESS : CONFIGURED;
      else if (event === "fail" || event === "recover") this.isFailing = event === "fail";
      else if (event === "files") this.term = 0;
      else if (event === "elect") this.elect();
      else if (event === "busy")
        for (let n = 0; n < 60; n++)
          this.print({ o: "W", n, t: 1, s: this.nowMs, e: this.tick(), ok: true, c: 200 });
      else {
        const [step = "", beat = "done"] = event.split(":");
        const time = new Date(this.tick()).toISOString();
        this.journal.push({ time, holder: "test", step, beat: beat as EntryKind, observed: {} });
      }
    }
    return this;
  }

  assertClaim(holds: boolean, seen: RegExp): void {
    // A reopened log stream repeats lines.
    const claim = identityTokenClaim(parseLoadLog([...this.lines, ...this.lines]), "now", this.journal);
    assert.match(claim.seen, seen);
    assert.equal(claim.holds, holds);
  }

  private elect(): void {
    this.term = ++this.terms;
    const event = { kind: "new-leader", leader: `bao-0 since ${this.term}`, atMs: this.tick() };
    this.print({ o: "transit", event });
  }

  private answer(path: string, body: string): Answer {
    const send = (data: object): Answer => ({ code: 200, body: JSON.stringify(data) });
    if (path.endsWith("/leader"))
      return send({
        ha_enabled: this.term > 0,
        is_self: true,
        leader_address: "bao-0",
        active_time: this.term,
      });
    const prefix = `header.${Buffer.from(JSON.stringify({ iss: this.issuer })).toString("base64url")}.`;
    if (path.endsWith("/token/role")) {
      this.issued.push(`${prefix}signature-${this.issued.length}`);
      return send({ data: { token: this.issued.at(-1) } });
    }
    if (this.isFailing) return { code: 500, body: "context canceled" };
    const { token } = JSON.parse(body) as { token: string };
    this.validated.add(token);
    return send({ active: token.startsWith(prefix) });
  }

  private tick(): number {
    return (this.nowMs += 100);
  }

  private print(line: object): void {
    this.lines.push(JSON.stringify(line));
  }
}

const CUTOVER = "elect lose check unseal-0 check write restore-issuer check";
const ROLLBACK = "files lose rollback-unseal check write rollback-issuer check";

/** Each case has a title, the events, and what the report must say. */
type Case = readonly [title: string, events: string, seen: RegExp];

const HOLDS: readonly Case[] = [
  [
    "if the token is rejected only between the cutover's unseal and the issuer's restoration, and reports for how long",
    `check ${CUTOVER} elect check`,
    /^3 checks passed, 2 of them under 2 Raft leaders; the client ran during the cutover; rejected for 0\.7 s after the unseal of the cutover$/,
  ],
  [
    "if the client made no check between the unseal and the issuer's restoration",
    "check elect unseal-0 restore-issuer check",
    /rejected for 0\.0 s/,
  ],
  [
    "if the token is rejected during a killed run, and the next run finds the issuer restored",
    "check elect lose check busy check unseal-0:found write restore-issuer:found check",
    /rejected for 6\.7 s/,
  ],
  [
    "if the token is rejected briefly in a cutover, in a rollback that keeps the writes, and in a second cutover",
    `check ${CUTOVER} rollback-trial ${ROLLBACK} rollback-unseal:found ${CUTOVER}`,
    /the cutover, then the rollback, then the cutover; .* the cutover; rejected for 0\.4 s .* the rollback; .* the cutover$/,
  ],
  [
    "if the token is accepted after a rollback that discards the writes",
    `check ${CUTOVER} files rollback-unseal check`,
    /then the rollback/,
  ],
  [
    "if the source is already on Raft and the token is never rejected",
    "elect check elect unseal-0 check",
    /during the cutover$/,
  ],
  [
    "if validation requests failed only under a leader that was soon replaced",
    "elect check fail elect check recover elect check",
    /^2 checks/,
  ],
];

const FAILS: readonly Case[] = [
  [
    "if the configured issuer is never restored after the cutover",
    "check elect lose unseal-0 check check",
    /2 checks failed .* rejected 2 times, and new tokens named http:\/\/10\.0\.0\.7.*; no check passed after the cutover$/,
  ],
  [
    "if the token was rejected and step restore-issuer never finished",
    "check elect lose unseal-0 check restore-issuer:act write check",
    /1 checks failed/,
  ],
  [
    "if the token is rejected after step restore-issuer has finished",
    "check elect lose unseal-0 restore-issuer check write check",
    /1 checks failed/,
  ],
  [
    "if the token is rejected before the source is stopped",
    `check lose check write ${CUTOVER}`,
    /1 checks failed/,
  ],
  [
    "if the token is rejected after it was accepted on Raft, even before step restore-issuer has finished",
    "check elect unseal-0 check lose check write restore-issuer check",
    /1 checks failed/,
  ],
  [
    "if the token is rejected under a later leader, after the cutover",
    `check ${CUTOVER} elect lose check write check`,
    /1 checks failed/,
  ],
  [
    "if the token is rejected after a rollback that discards the writes",
    `check ${CUTOVER} ${ROLLBACK}`,
    /1 checks failed/,
  ],
  [
    "if the token is rejected during the cutover of a source that is already on Raft",
    "elect check elect lose unseal-0 check write restore-issuer check",
    /1 checks failed/,
  ],
  [
    "if even the first token names another issuer than the configured one",
    "lose check",
    /rejected 0 times, and new tokens named http:/,
  ],
  ["if the client never had a token validated", "fail check", /never had a token validated/],
  [
    "if the client got its token only after the cutover had begun",
    "elect unseal-0 check",
    /no token before the cutover/,
  ],
  [
    "if no validation passed after a rollback",
    `check ${CUTOVER} rollback-one-node`,
    /no check passed after the rollback/,
  ],
  [
    "if no validation passed between a rollback and the next cutover",
    "check rollback-unseal elect unseal-0 check",
    /no check passed after the rollback/,
  ],
  [
    "if a leader served many writes but never validated the token",
    "elect check fail elect check busy recover elect check",
    /since 2 was not tested/,
  ],
];

describe("the rehearsal's claim that the client's identity token stays valid", () => {
  for (const [title, events, seen] of HOLDS)
    it(`holds ${title}`, async () => (await new Migration().play(events)).assertClaim(true, seen));

  for (const [title, events, seen] of FAILS)
    it(`fails ${title}`, async () => (await new Migration().play(events)).assertClaim(false, seen));

  it("is based on a client that validates only its first token, and logs no token", async () => {
    const { issued, validated, lines } = await new Migration().play(`check ${CUTOVER}`);
    assert.deepEqual([issued.length, [...validated]], [4, [issued[0]]]);
    assert.doesNotMatch(lines.join(), /header|signature/);
  });
});
