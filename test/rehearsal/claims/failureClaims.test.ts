import assert from "node:assert/strict";
import {
  freedClaims,
  keptWritesClaim,
  requestsClaim,
  routingClaim,
} from "../../../rehearsal/claims/failureClaims.ts";
import { resultOf } from "../../../rehearsal/claims/claim.ts";
import { FAILURE_KINDS } from "../../../rehearsal/failures/failures.ts";
import type { ObservedFailure } from "../../../rehearsal/failures/observeFailure.ts";
import type { Attempt } from "../../../rehearsal/load/loadLog.ts";

const { "sealed-follower": SEALED, "killed-leader": KILLED, "frozen-leader": FROZEN } = FAILURE_KINDS;

function write(client: string, startMs: number, endMs: number, code: number): Attempt {
  return { op: "write", client, sequence: startMs, try: 1, startMs, endMs, ok: code === 200, code };
}

/**
 * Returns the observation of a failure that lasts from 0 s to 90 s. Each client gets a write acknowledged
 * near its end.
 */
function observed(...attempts: Attempt[]): ObservedFailure {
  const clients = [
    { name: "main", address: "" },
    { name: "ui", address: "" },
    { name: "new", address: "", newConnections: true },
  ];
  const last = clients.map(({ name }) => write(name, 79_995, 80_000, 200));
  return {
    injectedMs: 0,
    sinceMs: 0,
    undoneMs: 90_000,
    routing: [],
    services: ["main", "ui"],
    clients,
    load: { prefix: "", attempts: [...attempts, ...last].sort((a, b) => a.endMs - b.endMs) },
    acknowledged: { checked: 2, lost: [], wrong: [] },
  };
}

describe("the rehearsal's claims about clients while one server has failed", () => {
  it("allow a slow request while a follower is sealed, but no failed request", () => {
    assert.equal(requestsClaim(SEALED, observed(write("ui", 5, 1200, 200))).holds, true);
    const { holds, seen } = requestsClaim(SEALED, { ...observed(write("ui", 5, 1200, 503)), sinceMs: 9000 });
    assert.equal(holds, false);
    assert.match(seen, /^1 of 3 requests failed, the last after 1\.2 s; main: 0 failed, .*; ui: 1 failed, /);
  });

  it("allow a failed request only if it ends at most 10 s after the leader was killed", () => {
    assert.equal(requestsClaim(KILLED, observed(write("ui", 100, 10_000, 500))).holds, true);
    assert.equal(requestsClaim(KILLED, observed(write("ui", 100, 10_001, 500))).holds, false);
  });

  it("allow a failed request on a new connection only if it starts at most 10 s after a frozen leader was noticed", () => {
    const holdsFor = (startMs: number): boolean =>
      requestsClaim(FROZEN, { ...observed(write("new", startMs, 85_000, 500)), sinceMs: 12_000 }).holds;
    assert.deepEqual([holdsFor(22_000), holdsFor(22_001)], [true, false]);
  });

  it("report how long connected clients were stuck on a frozen leader, and require that all are served within 30 s of its recovery", () => {
    const stuck = [write("ui", 0, 5, 200), write("ui", 100, 60_100, 500), write("main", 91_000, 91_005, 200)];
    const freedAt = (ms: number) => freedClaims(FROZEN, observed(...stuck, write("ui", 85_000, ms, 200)))[0]!;
    assert.deepEqual([freedAt(120_000).holds, freedAt(120_001).holds], [true, false]);
    assert.match(
      freedAt(102_000).seen,
      /ui: 1 failed, no write for 80\.0 s; .*all were served 12\.0 s later$/,
    );
    assert.match(freedClaims(FROZEN, observed(...stuck))[0]!.seen, /a client was not served again$/);
    assert.deepEqual(freedClaims(KILLED, observed()), []);
  });

  it("fail if a Service answered only after the killed leader was repaired", () =>
    assert.equal(requestsClaim(KILLED, { ...observed(), undoneMs: 70_000 }).holds, false));

  it("fail the rehearsal if a write is lost, or if a Service routes to the sealed server", () => {
    const acknowledged = { checked: 2, lost: [100], wrong: [] };
    assert.equal(resultOf(keptWritesClaim(KILLED, observed())), "holds");
    assert.equal(resultOf(keptWritesClaim(KILLED, { ...observed(), acknowledged })), "FAILS");
    assert.equal(resultOf(routingClaim(SEALED, { ...observed(), routing: ["ui"] })), "FAILS");
  });
});
