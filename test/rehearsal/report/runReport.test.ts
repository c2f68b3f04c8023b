import assert from "node:assert/strict";
import { bars } from "../../../rehearsal/report/availabilityChart.ts";
import { htmlReport } from "../../../rehearsal/report/htmlReport.ts";
import { markdownReport } from "../../../rehearsal/report/reportTables.ts";
import { verdict, type RunReport } from "../../../rehearsal/report/runReport.ts";
import { lookSeconds } from "../../../rehearsal/pulumi/runStages.ts";
import { measuresOf } from "../../../rehearsal/report/measures.ts";
import { unnoticedClaim } from "../../../rehearsal/claims/unnoticedClaim.ts";
import { parseLoadLog } from "../../../rehearsal/load/loadLog.ts";
import { finishRun } from "../../../rehearsal/report/finishRun.ts";
import { tempFolder } from "../../support/tempFolder.ts";
import { parseOptions } from "../../../rehearsal/options/parseOptions.ts";
import { omittedClaims } from "../../../rehearsal/report/omittedClaims.ts";

const REPORT: RunReport = {
  title: "Rehearsal <b>",
  startedAt: "2026-01-01T00:00:00.000Z",
  endedAt: "2026-01-01T00:10:00.000Z",
  keys: 10,
  seed: "1",
  claims: [{ claim: "three voters", holds: true, seen: "a | b" }],
  versions: {},
  machine: "2 cores",
  stages: [],
  gate: [`<script>alert("x")</script>`],
  peers: [],
  clusterId: { before: "a", after: "a" },
  inventory: { lost: 0, warnings: ["few leases are left"] },
  manifest: { entries: 1, digest: "d", seconds: 1, keysPerSecond: 1 },
  outage: { longestMs: 1500, from: "", to: "", acknowledged: 1, failedWrites: 0, lost: 0, wrong: 0 },
  availability: Array.from({ length: 1000 }, (_, i) => ({ atMs: i * 250, ok: 3, failed: i % 2 })),
  failoverSeconds: 1,
  standIns: [],
  journal: [],
};

describe("the rehearsal's report", () => {
  it("has the verdict failed if a single claim does not hold", () => {
    const failing = { ...REPORT, claims: [...REPORT.claims, { claim: "x", holds: false, seen: "" }] };
    assert.equal(verdict(REPORT), "passed");
    assert.equal(verdict(failing), "failed");
    assert.match(htmlReport(failing), /class="verdict failed-run">failed</);
    assert.match(htmlReport(REPORT), /class="verdict passed">passed</);
  });

  it("labels the counts of the content comparison with words instead of field names", () => {
    const markdown = markdownReport({ ...REPORT, inventory: { lost: 0, entriesNotCompared: 2 } });
    assert.match(markdown, /Items lost +\| +0 \|\n\| Items that could not be read +\| +2 /);
    assert.doesNotMatch(markdown, /NotCompared/);
  });

  it("shows the longest preview and the gate's longest read time beside their target times, and passes even if they exceed those targets", () => {
    const look = lookSeconds("Reading the cluster took 6.5 s, at 2026-01-01T00:00:00Z.\n");
    const measures = measuresOf([
      { name: "network", previewSeconds: 12.34, lookSeconds: look, upSeconds: 1 },
      { name: "rollback", previewSeconds: 4, lookSeconds: lookSeconds("no gate"), upSeconds: 42.19 },
    ]);
    const report = { ...REPORT, measures };
    assert.match(markdownReport(report), /longest preview of a stage \| +10 s \| +12\.3 s/);
    assert.match(markdownReport(report), /longest time for the gate to read the cluster \| +5 s \| +6\.5 s/);
    assert.match(markdownReport(report), /rollback, the whole pulumi up \| 60 s plus .* \| 42\.2 s/);
    assert.equal(verdict(report), "passed");
    assert.deepEqual(
      measuresOf([]).map(({ seen }) => seen),
      ["not measured", "not measured"],
    );
  });

  it("shows how many acknowledged writes were discarded on purpose with an old store (F30)", () => {
    const report = { ...REPORT, outage: { ...REPORT.outage, givenUp: 4020 } };
    assert.match(markdownReport(report), /writes to the store that was discarded \| 4,020/);
    assert.match(htmlReport(report), /<dd>4,020<\/dd><dt>acknowledged writes discarded as announced</);
    assert.doesNotMatch(markdownReport(REPORT) + htmlReport(REPORT), /given up/);
  });

  it("passes despite failed requests outside the cutover, and shows their number beside the verdict", async () => {
    const stages = Object.entries({ backup: 0, cutover: 40, verify: 2, harden: NaN }).map(
      ([name, failedRequests]) => ({
        name,
        failedRequests,
        startedAt: REPORT.startedAt,
        endedAt: REPORT.endedAt,
        previewSeconds: 1,
        upSeconds: 1,
        summary: "",
      }),
    );
    const failedRead = JSON.stringify({ o: "R", n: 1, t: 1, s: 1, e: 2, ok: false, c: 500 });
    const missed = unnoticedClaim(parseLoadLog([failedRead]), [
      { name: "verify", startedAt: REPORT.startedAt },
    ]);
    const report = { ...REPORT, stages, claims: [...REPORT.claims, missed] };
    const lines: string[] = [];
    assert.equal(await finishRun(report, tempFolder("report"), (line) => lines.push(line)), 0);
    assert.match(
      lines.join("\n"),
      /aim missed: no request failed[^]*rehearsal passed[^]*: 2 \(aim: 0\): 2 in stage verify/,
    );
    assert.doesNotMatch(lines.join("\n") + markdownReport(report), /FAILS|on purpose/);
    assert.match(markdownReport(report), /PASSED\*\*\n\n## Summary[^#]*cutover \| 2 \(aim: 0\)/);
    assert.match(htmlReport(report), /<dd>1 of 1<.*<dd>2<\/dd><dt>failed requests outside the cutover/);
    assert.match(markdownReport({ ...report, hasPlannedOutages: true }), /stops servers on purpose/);
    const early = [{ ...stages[0]!, name: "network", failedRequests: 2 }];
    const earlyReport = markdownReport({ ...report, stages: early, hasPlannedOutages: true });
    assert.match(earlyReport, /2 in stage network/);
    assert.doesNotMatch(earlyReport, /on purpose/);
    assert.equal(verdict({ ...report, outage: { ...REPORT.outage, lost: 1 } }), "failed");
    assert.equal(verdict({ ...report, claims: [{ ...missed, holds: true }] }), "failed");
  });

  it("says that the rehearsal ran on kind, and lists what was not checked there", () => {
    const omitted = (...words: string[]) => omittedClaims(parseOptions(words));
    const text = markdownReport({
      ...REPORT,
      cluster: "kind v0.33.0",
      notChecked: omitted("--context", "kind"),
    });
    assert.match(text, /Cluster \| kind v0\.33\.0/);
    for (const what of ["Roles", "audit log", "alerts", "External Secrets", "old store"])
      assert.match(text, new RegExp(`Not checked \\| .*${what}`));
    assert.doesNotMatch(omitted("--context", "kind", "--carry", "none").join(), /file storage/);
    assert.deepEqual([omitted().length, omitted("--tls").length], [0, 1]);
  });

  it("has the verdict failed if it contains no claim", () =>
    assert.equal(verdict({ ...REPORT, claims: [] }), "failed"));

  it("escapes HTML markup in its title and in text that comes from the cluster", () => {
    const page = htmlReport(REPORT);
    assert.doesNotMatch(page, /<script>|Rehearsal <b>/);
    assert.match(page, /&lt;script&gt;/);
  });

  it("lets only very long strings in a table, such as digests, break across lines on a narrow screen", () => {
    const digest = "9f86d081884c7d65".repeat(4);
    const claims = [{ claim: "three voters", holds: true, seen: `digest ${digest} on both sides` }];
    const page = htmlReport({ ...REPORT, claims });
    assert.match(page, /<td><span class="short">holds<\/span><\/td>/);
    assert.ok(page.includes(`<td>digest <span class="long">${digest}</span> on both sides</td>`));
  });

  it("escapes a vertical bar in a cell of a Markdown table", () =>
    assert.match(markdownReport(REPORT), /a \\\| b/));

  it("merges time buckets to fit the chart, without dropping any attempt", () => {
    const drawn = bars(REPORT.availability, 300);
    assert.equal(drawn.length <= 300, true);
    assert.equal(
      drawn.reduce((sum, bar) => sum + bar.ok, 0),
      3000,
    );
    assert.equal(
      drawn.reduce((sum, bar) => sum + bar.failed, 0),
      500,
    );
  });
});
