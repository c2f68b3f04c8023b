import assert from "node:assert/strict";
import { keptWritesClaim, requestsClaim, routingClaim } from "../../../rehearsal/claims/failureClaims";
import { resultOf } from "../../../rehearsal/claims/claim";
import { FAILURE_KINDS } from "../../../rehearsal/failures/failures";
import type { ObservedFailure } from "../../../rehearsal/failures/observeFailure";
import type { Attempt } from "../../../rehearsal/load/loadLog";

const { "sealed-follower": SEALED, "killed-leader": KILLED, "lost-node": LOST } = FAILURE_KINDS;

function write(sequence: number, endMs: number, code: number, attempt: number = 1): Attempt {
  return { op: "write", sequence, try: attempt, startMs: endMs - 5, endMs, ok: code === 200, code };
}

/** A failure from 0 s to 90 s, near whose end both Services acknowledge a write. */
function observed(...attempts: Attempt[]): ObservedFailure {
  return {
    injectedMs: 0,
    sinceMs: 0,
    undoneMs: 90_000,
    routing: [],
    services: ["main", "ui"],
    load: { prefix: "", attempts: [...attempts, write(100, 80_000, 200), write(101, 80_000, 200)] },
    acknowledged: { checked: 2, lost: [], wrong: [] },
  };
}

describe("the claims about a failed server", () => {
  it("allow a retry for a follower, but no failed request", () => {
    assert.equal(requestsClaim(SEALED, observed(write(1, 10, 503), write(1, 1200, 200, 2))).holds, true);
    const { holds, seen } = requestsClaim(SEALED, { ...observed(write(1, 1200, 503)), sinceMs: 9000 });
    assert.equal(holds, false);
    assert.match(seen, /^1 of 3 requests failed \(main 0, ui 1\), the last after 1\.2 s/);
  });

  it("date a failed request by the end of its last attempt, and allow exactly 10 s", () => {
    const endingAt = (ms: number): ObservedFailure => observed(write(1, 100, 0), write(1, ms, 0, 2));
    assert.equal(requestsClaim(KILLED, endingAt(10_000)).holds, true);
    assert.equal(requestsClaim(KILLED, endingAt(10_001)).holds, false);
    assert.equal(requestsClaim(LOST, { ...endingAt(60_000), sinceMs: 50_000 }).holds, true);
    assert.equal(requestsClaim(LOST, { ...endingAt(60_001), sinceMs: 50_000 }).holds, false);
  });

  it("do not hold if a Service answered only after the repair", () =>
    assert.equal(requestsClaim(KILLED, { ...observed(), undoneMs: 70_000 }).holds, false));

  it("fail the rehearsal for a lost write, and for a Service that routes to the sealed server", () => {
    const acknowledged = { checked: 2, lost: [100], wrong: [] };
    assert.equal(resultOf(keptWritesClaim(KILLED, observed())), "holds");
    assert.equal(resultOf(keptWritesClaim(KILLED, { ...observed(), acknowledged })), "FAILS");
    assert.equal(resultOf(routingClaim(SEALED, { ...observed(), routing: ["ui"] })), "FAILS");
  });
});
