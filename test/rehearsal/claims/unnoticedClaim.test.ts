import assert from "node:assert/strict";
import { expectsNoFailedRequests, unnoticedClaim } from "../../../rehearsal/claims/unnoticedClaim";
import { parseLoadLog } from "../../../rehearsal/load/loadLog";
import { parseOptions } from "../../../rehearsal/options/parseOptions";

const STAGES = (["backup", "cutover", "replicas"] as const).map((name, at) => ({
  name,
  startedAt: new Date(at * 10_000).toISOString(),
}));

/** A request that begins at that second, with the status of each try. */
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

describe("the claim that no request failed outside the cutover", () => {
  it("holds if retries have saved the others", () => {
    const { holds, seen } = claimOf(
      request("W", 19, 0, 0, 0),
      request("W", 21, 503, 0, 200),
      request("R", 22, 200),
    );
    assert.deepEqual([holds, seen], [true, "failed of 3: backup 0, cutover 1, replicas 0"]);
  });

  it("fails for one read, whatever became of the write beside it, and where nobody asked", () => {
    assert.equal(claimOf(request("W", 25, 200), request("R", 25, 503, 503, 0)).holds, false);
    assert.equal(claimOf(request("W", 25, 200), request("R", 25, 404)).holds, false);
    assert.equal(claimOf().holds, false);
  });

  it("is made by the default rehearsal, and not by one with outages of its own", () => {
    const words = [[], ["--kill"], ["--replicas", "1"], ["--rollback", "cutover"]];
    assert.deepEqual(
      words.map((one) => expectsNoFailedRequests(parseOptions(one))),
      [true, false, false, false],
    );
  });
});
