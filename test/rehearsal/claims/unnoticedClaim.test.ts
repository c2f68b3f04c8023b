import assert from "node:assert/strict";
import { expectsNoFailedRequests, unnoticedClaim } from "../../../rehearsal/claims/unnoticedClaim.ts";
import { parseLoadLog } from "../../../rehearsal/load/loadLog.ts";
import { parseOptions } from "../../../rehearsal/options/parseOptions.ts";

const STAGES = (["backup", "cutover", "replicas"] as const).map((name, at) => ({
  name,
  startedAt: new Date(at * 10_000).toISOString(),
}));

/** Returns the log lines of a request that begins at `second`. `codes` has the HTTP status of each try. */
function request(o: "W" | "R", second: number, ...codes: number[]): string[] {
  return codes.map((c, at) => {
    const s = (second + at) * 1000;
    return JSON.stringify({
      o,
      n: second,
      t: at + 1,
      s,
      e: s + 5,
      ok: c === 200,
      c,
      why: c === 404 ? "lost" : undefined,
    });
  });
}

const claimOf = (...requests: string[][]) => unnoticedClaim(parseLoadLog(requests.flat()), STAGES);

describe("the rehearsal's claim that no request failed outside the cutover", () => {
  it("holds if every request outside the cutover succeeded, at least on a retry", () => {
    const { holds, seen } = claimOf(
      request("W", 19, 0, 0, 0),
      request("W", 21, 503, 0, 200),
      request("R", 22, 200),
    );
    assert.deepEqual([holds, seen], [true, "failed of 3: backup 0, cutover 1, replicas 0"]);
  });

  it("fails if a single read failed, even though the write beside it succeeded, and if there were no requests", () => {
    assert.equal(claimOf(request("W", 25, 200), request("R", 25, 503, 503, 0)).holds, false);
    assert.equal(claimOf(request("W", 25, 200), request("R", 25, 404)).holds, false);
    assert.equal(claimOf().holds, false);
  });

  it("applies to the default rehearsal, but not with --kill, --replicas 1 or --rollback, which cause outages", () => {
    const words = [[], ["--kill"], ["--replicas", "1"], ["--rollback", "cutover"]];
    assert.deepEqual(
      words.map((one) => expectsNoFailedRequests(parseOptions(one))),
      [true, false, false, false],
    );
  });
});
