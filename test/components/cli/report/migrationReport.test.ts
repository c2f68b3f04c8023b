import assert from "node:assert/strict";
import { renderHtml, renderMarkdown } from "../../../../components/cli/report/document.ts";
import { buildMigrationReport } from "../../../../components/cli/report/migrationReport.ts";
import { readStatus } from "../../../../components/cli/statusCommand.ts";
import { readJournal } from "../../../../components/cluster/journal.ts";
import { readOpenTasks } from "../../../../components/gate/status/openTasks.ts";
import { withChartMonitor } from "../../../support/fixtures/monitors.ts";
import { programVersion } from "../../../../components/config/programVersion.ts";
import {
  configOf,
  NS,
  raftFixture,
  standaloneFixture,
  STATEFUL_SET,
  type GateFixture,
} from "../../../support/fixtures/gateFixture.ts";
import {
  landed,
  sealedInCutover,
  UNTIL_LAND,
  UNTIL_STOP,
  UNTIL_UNSEAL,
  withJournal,
  type Entries,
} from "../../../support/fixtures/movedStates.ts";
import { UNTIL_RESTART, unwatchedCutover } from "../../../support/fixtures/cutover/unwatchedCutover.ts";

async function reportOf(fixture: GateFixture, values: Record<string, unknown> = {}) {
  const config = configOf({ stage: "land", context: "eu", ...values });
  const [status, history] = [
    await readStatus(config, fixture.access, "prod"),
    await readJournal(fixture.kube, "openbao"),
  ];
  const tasks = await readOpenTasks(config, fixture.access);
  const report = buildMigrationReport({
    status,
    config,
    history,
    tasks,
    leftovers: [{ kind: "Secret", count: 2 }],
  });
  return { ...report, markdown: renderMarkdown(report), html: renderHtml(report) };
}

describe("the report of a migration", () => {
  it("shows who passed each stage, the outage, what was verified and what remains in the cluster", async () => {
    const { verdict, markdown } = await reportOf(landed());
    assert.equal(verdict, "complete");
    for (const row of [
      "| backup | passed | 2026-11-24 08:02:00 | me |",
      "| cutover | 2026-11-24 08:05:00 | 2026-11-24 08:09:00 | 240 to 300 s |",
      "6,184 storage entries are identical on Raft and in the old storage; SHA-256 of their list: ab12",
      "| Secret | 2 |  |",
      "Your old values alone would take OpenBao down.",
      "| npm run unseal -- prod |",
    ])
      assert.ok(markdown.includes(row), `${row}\n${markdown}`);
  });

  it("lists the open tasks with their whole fix in a code block, which text from the user's ServiceMonitor cannot break out of", async () => {
    const endpoint = { relabelings: [{ replacement: "</pre><script>\n```\n# a" }] };
    const { markdown, html } = await reportOf(withChartMonitor(landed(), { storage: "raft", endpoint }));
    assert.match(
      markdown,
      /## Still to do\n\n\*\*1\.\*\* Upgrade OpenBao[^]+\*\*2\.\*\* Schedule Raft snapshots/,
    );
    assert.match(markdown, /\n\n {4}apiVersion: monitoring\S+\n {4}kind: ServiceMonitor\n/);
    assert.doesNotMatch(markdown, /^ {0,3}(```|# a)/m);
    assert.match(html, /<pre>apiVersion: [^<]+openbao-all-servers[^<]+&lt;script&gt;[^<]+<\/pre>/);
  });

  it("has the versions of OpenBao and of the chart, during the migration and after an upgrade", async () => {
    const fixture = withJournal(raftFixture(), [
      ...UNTIL_LAND,
      ["ending", "done", { version: "2.6.6", chart: "0.29.6" }],
    ]);
    for (const { seal } of Object.values(fixture.servers)) seal["version"] = "2.7.4";
    fixture.patch(STATEFUL_SET, {
      spec: { template: { metadata: { labels: { "helm.sh/chart": "openbao-0.30.9" } } } },
    });
    const { markdown } = await reportOf(fixture);
    assert.ok(
      markdown.includes("| During the migration | 2.6.6 | 0.29.6 |\n| Now | 2.7.4 | 0.30.9 |"),
      markdown,
    );
    assert.doesNotMatch(markdown, /Upgrade OpenBao/);
  });

  it("has no list of tasks before stage land", async () => {
    assert.doesNotMatch((await reportOf(withJournal(raftFixture(), UNTIL_UNSEAL))).markdown, /Still to do/);
  });

  it("lists the mounts that behave differently on Raft, and escapes their names in HTML", async () => {
    const affected = { "counted-uses": { count: 2, mounts: ["auth/<b>/"] } };
    const { html } = await reportOf(
      withJournal(raftFixture(), [["inventory-cutover", "done", { affected }]]),
    );
    assert.match(html, /auth\/&[^;]+;b&[^;]+;\/ and 1 more[^]*secret_id_num_uses/);
  });

  it("lists the outage without a duration if the cutover finished while the program was not running", async () => {
    const fixture = unwatchedCutover("serving");
    assert.match((await reportOf(fixture)).markdown, /\| cutover \|.*\| not recorded \|/);
    withJournal(fixture, [...UNTIL_RESTART, ["carry", "done", { finishedAt: "2026-11-24T08:05:07Z" }]]);
    assert.match((await reportOf(fixture)).markdown, /the copy had finished at 2026-11-24 08:05:07 UTC/);
  });

  it("says that writes on Raft were discarded by a rollback of a cutover that had finished without the program", async () => {
    const rollback: Entries = [
      ["rollback-begin", "act"],
      ["rollback-swap", "done"],
      ["rollback-resume", "done"],
    ];
    const { markdown } = await reportOf(withJournal(standaloneFixture(), [...UNTIL_RESTART, ...rollback]));
    assert.match(markdown, /Any writes on Raft were discarded/);
  });

  it("names the version that wrote it, and the version that wrote each journal entry", async () => {
    const fixture = landed();
    const config = configOf({ stage: "land", context: "eu" });
    const status = await readStatus(config, fixture.access, "prod");
    const [old] = await readJournal(fixture.kube, "openbao");
    const history = [old!, { ...old!, programVersion: "1.2.3" }];
    const markdown = renderMarkdown(buildMigrationReport({ status, config, history, leftovers: [] }));
    assert.ok(markdown.includes(`read by openbao-raft-migration ${programVersion()}.`), markdown);
    assert.match(markdown, /\| me \| before 1\.0\.0 \|\n.*\| me \| 1\.2\.3 \|\n/);
  });

  it("ends with the number of verified storage entries, in Markdown and in HTML", async () => {
    const { markdown, html } = await reportOf(
      withJournal(landed(), [
        ["trial", "done", { opened: 900 }],
        ...UNTIL_LAND,
        ["restore-issuer", "done"],
        ["compare-restarted", "done", { equal: 1204, lost: 0 }],
      ]),
    );
    assert.match(markdown, /\| trial \|.*opened the 900 storage entries whose names/);
    assert.ok(markdown.endsWith("\n\nCopied and verified 6,184 storage entries: 0 lost.\n"), markdown);
    assert.match(html, /Copied and verified 6,184 storage entries: 0 lost\.<\/strong><\/p>\n<\/main>/);
  });

  it("says how many servers were restarted, and why the others were not", async () => {
    const restarts = { restarted: 0, nodes: 3, whyNotRestarted: "The trial proves it" };
    const { markdown } = await reportOf(
      withJournal(landed(), [...UNTIL_LAND, ["restart-nodes", "done", restarts]]),
    );
    assert.ok(markdown.includes("| servers restarted and unsealed: 0 of 3. The trial proves it |"), markdown);
  });

  it("lists the ids of the entries whose loss was accepted", async () => {
    const { markdown } = await reportOf(landed(), { inventory: { accepted: ["aB3dE6gH", "12345678"] } });
    assert.ok(markdown.includes("| inventory.accepted | aB3dE6gH, 12345678 |"), markdown);
  });

  it('has the verdict "not available" while the outage has not ended', async () => {
    const { verdict, isGood, markdown } = await reportOf(sealedInCutover());
    assert.deepEqual([verdict, isGood, markdown.includes("| not ended |")], ["not available", false, true]);
  });

  it("quotes no message from the journal and no name of a Secret", async () => {
    const named = { why: "CANARY is lost", keyCopy: "CANARY-kept", warnings: ["CANARY"], lost: 0 };
    const { markdown, html } = await reportOf(
      withJournal(landed(), [
        ...UNTIL_LAND,
        ["compare-verify", "failed", named],
        ["compare-verify", "done", named],
      ]),
    );
    assert.doesNotMatch(markdown + html, /CANARY/);
  });

  it("escapes HTML and Markdown in text from the config and the cluster", async () => {
    const reason = "<script>alert(1)</script> | [a](b)";
    const fixture = withJournal(landed(), [...UNTIL_LAND, ["<img src=x>", "done"]]);
    const { markdown, html } = await reportOf(fixture, {
      waivers: [{ check: "rehearsal-evidence", reason, expires: "2026-12-01" }],
    });
    assert.doesNotMatch(html, /<script|<img/);
    assert.ok(markdown.includes("\\<script\\>alert(1)\\</script\\> \\| \\[a\\](b)"));
  });
});

describe("the report after a rollback", () => {
  const COUNTS = { equal: 7, newer: 0, changed: 0, added: 0, lost: 0, regressed: 0 };
  const CUT_OVER: Entries = [...UNTIL_UNSEAL, ["unseal-0", "done"], ["passed-cutover", "done"]];
  const toFiles = (begin: Entries[number][2], swap: Entries, compared: Entries[number][2]): Entries => [
    ["rollback-begin", "act", begin],
    ["rollback-stop", "act"],
    ["rollback-stop", "done"],
    ...swap,
    ["rollback-unseal", "done"],
    ["rollback-compare", "done", compared],
    ["rollback-resume", "done"],
    ["rollback-flux", "found"],
  ];
  const COPIED_BACK: Entries = [
    ["rollback-swap", "act", { keepsWrites: true }],
    ["rollback-swap", "done", { kept: 2034 }],
  ];
  const KEEP = toFiles({ way: "keep-writes" }, COPIED_BACK, COUNTS);
  const reportAfter = (...entries: Entries) => reportOf(withJournal(standaloneFixture(), entries));

  it("shows the rollback's mode, its comparison, and the outages of both the cutover and the rollback", async () => {
    const { verdict, isGood, markdown, tiles } = await reportAfter(...CUT_OVER, ...KEEP);
    assert.deepEqual([verdict, isGood], ["rolled back", true]);
    for (const row of [
      "| keep-writes | 2026-11-24 08:11:00 | 2026-11-24 08:18:00 | me | OpenBao went back to the old storage, and every write was kept. |",
      "| rollback-compare | 2026-11-24 08:17:00 | Compared 7 items: 0 lost.",
      "2,034 storage entries copied from Raft",
      "| cutover | passed, then rolled back | 2026-11-24 08:10:00 |",
    ])
      assert.ok(markdown.includes(row), `${row}\n${markdown}`);
    assert.deepEqual(tiles.slice(1, 3), [
      ["240 to 300 s", "outage of the cutover"],
      ["180 to 240 s", "outage of the rollback"],
    ]);
  });

  it('counts the discarded writes instead of showing "0 lost" if the journal, as in early releases, records no mode', async () => {
    const compared = { ...COUNTS, fileDataAsOf: "then", leftBehind: { entries: 3, newerVersions: 2 } };
    const { markdown, tiles } = await reportAfter(
      ...CUT_OVER,
      ...toFiles({}, [["rollback-swap", "act"]], compared),
    );
    assert.match(
      markdown,
      /\| discard-writes \|.*Writes on Raft to 5 items were discarded.*rotated passwords/,
    );
    assert.match(markdown, /Compared 7 items from before the cutover/);
    assert.deepEqual(tiles.at(-1), ["5", "items with discarded writes"]);
  });

  it("does not claim that every write was kept if the files were moved by hand, and admits that nothing was compared", async () => {
    const entries = toFiles({ way: "keep-writes" }, [["rollback-swap", "found"]], {
      note: "not compared: CANARY",
    });
    const { markdown } = await reportAfter(...CUT_OVER, ...entries);
    assert.match(markdown, /could not be counted[^]*the content could not be compared/);
    assert.doesNotMatch(markdown, /every write was kept|CANARY/);
  });

  it("says that nothing was lost if no server had started on Raft", async () => {
    const { markdown } = await reportAfter(...UNTIL_STOP, ...toFiles({}, [["rollback-swap", "act"]], COUNTS));
    assert.match(markdown, /so no write was lost/);
  });

  it("names the Raft stores on the first volume and on the followers' claims that still exist", async () => {
    const fixture = withJournal(standaloneFixture(), [
      ...UNTIL_UNSEAL,
      ["follower-1", "act"],
      ["follower-2", "act"],
      ["rollback-begin", "act"],
      ["rollback-swap", "done", { moved: 7 }],
      ["rollback-resume", "done"],
    ]);
    const metadata = { creationTimestamp: "2026-01-01T00:00:00Z" };
    for (const n of [0, 1]) fixture.patch(`${NS}/persistentvolumeclaims/data-openbao-${n}`, { metadata });
    const { markdown } = await reportOf(fixture);
    assert.match(
      markdown,
      /data-openbao-0 keeps a Raft store that was set aside[^]*delete pvc data-openbao-1/,
    );
    assert.doesNotMatch(markdown, /data-openbao-2/);
  });

  it("shows a rollback to one Raft node as rolled back", async () => {
    const entries: Entries = [
      ...CUT_OVER,
      ["rollback-begin", "act", { way: "one-node" }],
      ["rollback-one-node", "done"],
    ];
    const { verdict, markdown } = await reportOf(withJournal(raftFixture(), entries));
    assert.equal(verdict, "rolled back");
    assert.match(markdown, /\| one-node \|.*one node on Raft/);
  });

  it("distinguishes an unfinished rollback from one that was cancelled", async () => {
    const begun: Entries = [...CUT_OVER, ["rollback-begin", "act", { way: "keep-writes" }]];
    const { verdict, isGood } = await reportOf(withJournal(raftFixture(), begun));
    assert.deepEqual([verdict, isGood], ["rollback not finished", false]);
    assert.match(
      (await reportOf(withJournal(raftFixture(), [...begun, ["follower-1", "act"]]))).markdown,
      /Cancelled/,
    );
  });

  it('has the verdict "complete" after a second migration, and still lists the rollback', async () => {
    const { verdict, markdown } = await reportOf(
      withJournal(raftFixture(), [...CUT_OVER, ...KEEP, ...UNTIL_LAND]),
    );
    assert.equal(verdict, "complete");
    assert.match(markdown, /\| keep-writes \|/);
  });
});
