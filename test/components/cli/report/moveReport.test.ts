import assert from "node:assert/strict";
import { htmlOf, markdownOf } from "../../../../components/cli/report/document";
import { moveReport } from "../../../../components/cli/report/moveReport";
import { readStatus } from "../../../../components/cli/statusCommand";
import { readJournal } from "../../../../components/cluster/journal";
import { configOf, JOURNAL, type GateFixture } from "../../../support/fixtures/gateFixture";
import { landed, sealedInCutover, UNTIL_LAND, withJournal } from "../../../support/fixtures/movedStates";

async function reportOf(fixture: GateFixture, values: Record<string, unknown> = {}) {
  const config = configOf({ stage: "land", context: "eu", ...values });
  const [status, history] = [
    await readStatus(config, fixture.access, "prod"),
    await readJournal(fixture.kube, "openbao"),
  ];
  const report = moveReport({ status, config, history, leftovers: [{ kind: "Secret", count: 2 }] });
  return { ...report, markdown: markdownOf(report), html: htmlOf(report) };
}

describe("the report of a move", () => {
  it("has who passed each stage, the outage, the proofs and what is left", async () => {
    const { verdict, markdown } = await reportOf(landed());
    assert.equal(verdict, "complete");
    for (const row of [
      "| backup | passed | 2026-11-24 08:02:00 | me |",
      "| cutover | 2026-11-24 08:05:00 | 2026-11-24 08:09:00 | 240 to 300 s |",
      "6,184 entries equal on Raft; SHA-256 of their list: ab12",
      "| Secret | 2 |  |",
    ])
      assert.ok(markdown.includes(row), `${row}\n${markdown}`);
  });

  it("gives only the most that an outage took if another run saw its end", async () => {
    const fixture = landed();
    const { data } = fixture.kube.peek<{ data: Record<string, string> }>(JOURNAL)!;
    const key = Object.keys(data).find((one) => one.endsWith("unseal-0.done"))!;
    fixture.patch(JOURNAL, { data: { [key]: data[key]!.replace('"me"', '"you"') } });
    assert.ok((await reportOf(fixture)).markdown.includes("| up to 300 s |"));
  });

  it("lists the ids of the entries whose loss was accepted", async () => {
    const { markdown } = await reportOf(landed(), { inventory: { accepted: ["aB3dE6gH", "12345678"] } });
    assert.ok(markdown.includes("| inventory.accepted | aB3dE6gH, 12345678 |"), markdown);
  });

  it("says that an outage has not ended", async () => {
    const { verdict, isGood, markdown } = await reportOf(sealedInCutover());
    assert.deepEqual([verdict, isGood, markdown.includes("| not ended |")], ["not serving", false, true]);
  });

  it("has no message of the journal and no name of a Secret", async () => {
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

  it("keeps what the config and the cluster say as text", async () => {
    const reason = "<script>alert(1)</script> | [a](b)";
    const fixture = withJournal(landed(), [...UNTIL_LAND, ["<img src=x>", "done"]]);
    const { markdown, html } = await reportOf(fixture, {
      waivers: [{ check: "rehearsal-evidence", reason, expires: "2026-12-01" }],
    });
    assert.doesNotMatch(html, /<script|<img/);
    assert.ok(markdown.includes("\\<script\\>alert(1)\\</script\\> \\| \\[a\\](b)"));
  });
});
