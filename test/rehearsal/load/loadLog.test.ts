import assert from "node:assert/strict";
import {
  acknowledgedSequences,
  availability,
  longestOutage,
  outages,
  parseLoadLog,
  summarise,
} from "../../../rehearsal/load/loadLog.ts";

type Extra = { t?: number; o?: "W" | "R"; c?: number; why?: string; took?: number };

/** Returns the client's log line for attempt `n`, which starts at `s` and takes 10 ms. */
function line(n: number, s: number, ok = true, extra: Extra = {}): string {
  const { took = 10, ...more } = extra;
  return JSON.stringify({ o: "W", n, t: 1, s, e: s + took, ok, c: ok ? 200 : 0, ...more });
}

/** Writes 1 to `count`, one every 50 ms from `from`; those with a number in `failed` fail. */
function steady(count: number, from: number, failed: readonly number[] = []): string[] {
  return Array.from({ length: count }, (_, at) => line(at + 1, from + at * 50, !failed.includes(at + 1)));
}

describe("parsing the load client's log", () => {
  it("returns the prefix of the secrets, and the attempts in the order in which they ended", () => {
    const start = JSON.stringify({ o: "start", prefix: "secret/data/load/x", s: 1 });
    const log = parseLoadLog([start, line(1, 100, true, { took: 500 }), line(2, 150)]);
    assert.equal(log.prefix, "secret/data/load/x");
    assert.deepEqual(
      log.attempts.map(({ sequence }) => sequence),
      [2, 1],
    );
    assert.equal(log.counted, undefined);
  });

  it("counts a line once if a reopened stream repeats it, and skips partial lines and other text", () => {
    const lines = steady(4, 1000);
    const log = parseLoadLog([
      ...lines,
      "",
      lines[3]!.slice(0, 20),
      "no JSON",
      "null",
      "[]",
      ...lines.slice(2),
    ]);
    assert.equal(log.attempts.length, 4);
  });

  it("takes the client's own count of acknowledged writes from the last line", () => {
    const log = parseLoadLog([line(1, 5), '{"o":"end","s":9,"acknowledged":1}']);
    assert.equal(log.counted, 1);
  });

  it("counts a write as acknowledged only if one of its tries got status 200", () => {
    const lines = [
      line(3, 0),
      line(1, 10, false, { c: 503 }),
      line(1, 20, true, { t: 2 }),
      line(2, 30, false, { c: 503 }),
      line(2, 40, false, { t: 2 }),
      line(9, 50, true, { o: "R" }),
    ];
    assert.deepEqual(acknowledgedSequences(parseLoadLog(lines)), [1, 3]);
  });
});

describe("an outage in the load client's log", () => {
  it("lasts from the end of the last acknowledged write to the end of the next acknowledged write", () => {
    const log = parseLoadLog([
      ...steady(3, 0),
      ...[4, 5, 6].map((n) => line(n, n * 50, false)),
      line(7, 5000),
    ]);
    assert.deepEqual(longestOutage(log), { startMs: 110, endMs: 5010, lengthMs: 4900 });
  });

  it("is not ended by a successful read while no write succeeds", () => {
    const log = parseLoadLog([line(1, 0), line(1, 500, true, { o: "R" }), line(2, 1000)]);
    assert.equal(longestOutage(log).lengthMs, 1000);
  });

  it("is measured on the reads if their gap is longer than that of the writes", () => {
    const reads = [
      line(1, 0, true, { o: "R" }),
      line(2, 50, false, { o: "R" }),
      line(3, 900, true, { o: "R" }),
    ];
    assert.equal(longestOutage(parseLoadLog([...steady(20, 0), ...reads])).lengthMs, 900);
  });

  it("begins at the first attempt if no write succeeded before it, and lasts until the last attempt if none succeeds after it", () => {
    const log = parseLoadLog([line(1, 0, false), line(2, 400), line(3, 800, false, { took: 500 })]);
    assert.deepEqual(
      outages(log, 400).map(({ startMs, endMs }) => [startMs, endMs]),
      [
        [410, 1300],
        [0, 410],
      ],
    );
  });

  it("is searched for only in the given time window", () => {
    const lines = [line(1, 0), line(2, 3000), line(3, 3050), line(4, 4050)];
    const log = parseLoadLog(lines);
    assert.equal(longestOutage(log).lengthMs, 3000);
    assert.equal(longestOutage(log, 3040, 5000).lengthMs, 1000);
  });

  it("has length 0 if the log has no write", () => {
    assert.equal(longestOutage(parseLoadLog([])).lengthMs, 0);
  });
});

describe("the availability that is computed from the load client's log", () => {
  it("has a bucket for every quarter of a second, even if no request ended in it", () => {
    const log = parseLoadLog([line(1, 0), line(2, 100, false), line(3, 760)]);
    assert.deepEqual(availability(log), [
      { atMs: 0, ok: 1, failed: 1 },
      { atMs: 250, ok: 0, failed: 0 },
      { atMs: 500, ok: 0, failed: 0 },
      { atMs: 750, ok: 1, failed: 0 },
    ]);
  });

  it("counts every successful and every failed write attempt in its buckets", () => {
    const buckets = availability(parseLoadLog(steady(100, 12345, [7, 8, 9])), 1000);
    const sum = (pick: "ok" | "failed") => buckets.reduce((total, bucket) => total + bucket[pick], 0);
    assert.deepEqual([sum("ok"), sum("failed")], [97, 3]);
  });
});

describe("the summary of the load client's log", () => {
  it("counts a write as failed only if none of its retries succeeded", () => {
    const log = parseLoadLog([
      line(1, 0),
      line(2, 50, false, { c: 503, why: "status" }),
      line(2, 60, true, { t: 2 }),
      line(3, 100, false, { why: "timeout" }),
      line(3, 110, false, { t: 2, why: "refused" }),
      line(1, 900, true, { o: "R" }),
    ]);
    assert.deepEqual(summarise(log), { acknowledged: 2, failedWrites: 1 });
  });
});
