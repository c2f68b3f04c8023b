import assert from "node:assert/strict";
import { resultOf } from "../../../rehearsal/claims/claim.ts";
import { readsClaim, type ReadsScope } from "../../../rehearsal/claims/readsClaim.ts";
import { parseLoadLog } from "../../../rehearsal/load/loadLog.ts";

/** Write N is acknowledged at second N. */
const WRITES = [1, 15, 25].map((n) => ({ o: "W", n, t: 1, s: n * 1000, e: n * 1000, ok: true, c: 200 }));

function read(second: number, w: number, more: { why?: string; onStandby?: true } = {}): object {
  const ms = second * 1000;
  return { o: "R", n: second, w, t: 1, s: ms, e: ms + 5, ok: more.why === undefined, c: 200, ...more };
}

function claimOf(scope: ReadsScope, ...reads: object[]): string {
  const claim = readsClaim(parseLoadLog([...WRITES, ...reads].map((line) => JSON.stringify(line))), scope);
  return `${resultOf(claim)}: ${claim.seen}`;
}

describe("the rehearsal's claim that every read showed the acknowledged write", () => {
  it("fails if a read finds no secret or another value, or if there was no read, but ignores a read that timed out", () => {
    assert.equal(claimOf({}, read(2, 1), read(3, 1, { why: "timeout" })), "holds: 1 reads, none stale");
    assert.equal(
      claimOf({}, read(2, 1, { why: "lost" }), read(3, 1, { why: "other-data" }), read(4, 1)),
      "FAILS: 2 of 3 reads were stale: 1 found no secret, and 1 another value",
    );
    assert.match(claimOf({}), /^FAILS/);
  });

  it("requires a successful read from a standby after the restarts, if the cluster has standbys", () => {
    const scope = { standbysSinceMs: 20_000 };
    const early = [
      read(16, 15, { onStandby: true }),
      read(26, 25),
      read(27, 25, { onStandby: true, why: "cut" }),
    ];
    assert.match(claimOf(scope, ...early), /^FAILS: .* 0 of them after the servers' restarts$/);
    assert.match(claimOf(scope, ...early, read(28, 25, { onStandby: true })), /^holds: /);
    assert.match(claimOf({ standbysSinceMs: NaN }, read(28, 25, { onStandby: true })), /^FAILS: /);
  });

  it("accepts a missing secret only if its write was discarded on purpose, and only in reads after the discard", () => {
    const scope = { discarded: { fromMs: 10_000, toMs: 20_000 } };
    assert.match(
      claimOf(scope, read(22, 15, { why: "lost" })),
      /^holds: .*; 1 asked for a write that was discarded/,
    );
    for (const [second, write, why] of [
      [16, 15, "lost"],
      [22, 1, "lost"],
      [26, 25, "lost"],
      [22, 15, "other-data"],
    ] as const)
      assert.match(claimOf(scope, read(second, write, { why })), /^FAILS: 1 of 1 /);
  });
});
