import assert from "node:assert/strict";
import type { JournalEntry } from "../../../components/cluster/journal.ts";
import { longestOutage, parseLoadLog, type LoadLog } from "../../../rehearsal/load/loadLog.ts";
import { servedClaim } from "../../../rehearsal/claims/servedClaim.ts";

type Span = readonly [fromSeconds: number, toSeconds: number];

/**
 * Returns a client's log of one minute, in which the Ingress changes at 10 s and the old server answers until
 * 17 s.
 */
function log(cutOff: readonly Span[], roads: Record<number, string> = { 0: "bao", 10: "bao-active" }) {
  const within = (spans: readonly Span[], ms: number) =>
    spans.some(([a, b]) => ms > a * 1000 && ms < b * 1000);
  const down: Span = [17, 25];
  const lines: object[] = Object.entries(roads).map(([at, service]) => ({
    o: "road",
    s: Number(at) * 1000,
    address: `${service}.openbao.svc:8200`,
  }));
  for (let s = 0; s < 60_000; s += 100) {
    lines.push({ o: "W", n: s, t: 1, s, e: s + 10, ok: !within([down, ...cutOff], s), c: 0 });
    lines.push({ o: "R", n: s, t: 1, s, e: s + 10, ok: !within([down], s), c: 0 });
  }
  return parseLoadLog(lines.map((line) => JSON.stringify(line)));
}

function entry(step: string, seconds: number, kind: JournalEntry["beat"] = "done"): JournalEntry {
  return { time: new Date(seconds * 1000).toISOString(), holder: "tester", step, beat: kind, observed: {} };
}

const STOP = [entry("stop", 8, "act"), entry("stop", 18)];

describe("the rehearsal's claim that clients behind the Ingress were served until the source was stopped", () => {
  it("holds if the Ingress's new Service needs one second to reach the server", () => {
    const { holds, seen } = servedClaim(log([[10, 11]]), STOP);
    assert.equal(
      seen,
      "61 writes through bao-active in the server's last 7.0 s, at most 1.0 s without one (allowed: 3.0 s)",
    );
    assert.equal(holds, true);
  });

  it("fails if the Ingress's new Service has no endpoint until the server is on Raft", () => {
    const { holds, seen } = servedClaim(log([[10, 25]]), STOP);
    assert.match(
      seen,
      /^0 writes through bao-active in the server's last 7\.0 s, at most 7\.0 s without one/,
    );
    assert.equal(holds, false);
  });

  it("fails if no write succeeds through the new Service, even if the server stops a second later", () =>
    assert.equal(servedClaim(log([[16, 25]], { 0: "bao", 16: "bao-active" }), STOP).holds, false));

  it("fails if the new Service gets its endpoint late, or loses it before the stop", () => {
    assert.equal(servedClaim(log([[10, 15]]), STOP).holds, false);
    assert.equal(servedClaim(log([[12, 25]]), STOP).holds, false);
  });

  describe("when the client process itself is paused for 4 s", () => {
    const paused = (load: LoadLog) => ({
      ...load,
      pauses: parseLoadLog(['{"o":"pause","s":2100,"e":6000}']).pauses ?? [],
      attempts: load.attempts.filter(({ startMs }) => startMs <= 2000 || startMs >= 6000),
    });

    it("holds, and counts no outage, if every request succeeded", () => {
      assert.equal(servedClaim(paused(log([])), STOP).holds, true);
      assert.equal(longestOutage(paused(log([])), 0, 9000).lengthMs, 100);
    });

    it("fails if the client has not reported the pause, because the log may have lost lines", () =>
      assert.equal(servedClaim({ ...paused(log([])), pauses: [] }, STOP).holds, false));

    it("fails, and counts the whole pause as an outage, if a request failed just before or after the pause", () => {
      for (const cutOff of [[1.9, 3] as const, [5, 6.1] as const]) {
        assert.equal(servedClaim(paused(log([cutOff])), STOP).holds, false);
        assert.equal(longestOutage(paused(log([cutOff])), 0, 9000).lengthMs, 4100);
      }
    });
  });

  it("fails if the server hangs for 4 s, even though it then answers every request", () => {
    const load = log([]);
    const attempts = load.attempts.map((attempt) =>
      attempt.startMs > 2000 && attempt.startMs < 6000 ? { ...attempt, endMs: 6000 } : attempt,
    );
    assert.equal(servedClaim({ ...load, attempts }, STOP).holds, false);
  });

  it("takes the time of the stop from the first run that found the server stopped, and not from later runs", () => {
    const journal = [entry("stop", 19, "found"), entry("stop", 40, "found")];
    assert.equal(servedClaim(log([]), journal).holds, true);
  });

  it("judges only the time until the copy finished, if the stop was recorded after the cluster had finished the copy without the program", () => {
    const copied = { ...entry("carry", 51), observed: { finishedAt: entry("", 19).time } };
    const late = entry("stop", 50, "found");
    assert.equal(servedClaim(log([[20, 30]]), [late]).holds, false);
    assert.equal(servedClaim(log([[20, 30]]), [late, copied]).holds, true);
  });

  it("also judges a second migration after a rollback, and ignores the rollback's own outage", () => {
    const journal = [...STOP, entry("rollback-resume", 40), entry("stop", 59)];
    assert.equal(servedClaim(log([[30, 38]]), journal).holds, true);
    assert.equal(servedClaim(log([[50, 60]]), journal).holds, false);
  });

  it("fails if the journal has no stop or the log has no Ingress, because that proves nothing", () => {
    assert.equal(servedClaim(log([]), []).holds, false);
    assert.equal(servedClaim(log([], {}), STOP).holds, false);
  });
});
