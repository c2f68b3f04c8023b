import assert from "node:assert/strict";
import type { JournalEntry } from "../../../components/cluster/journal.ts";
import { pullRequestText, type PullRequest } from "../../../components/checkout/pullRequest.ts";
import { recordsOf } from "../../../components/cluster/stepRecords.ts";

const entry = (
  step: string,
  kind: JournalEntry["beat"],
  observed: Record<string, unknown>,
): JournalEntry => ({
  time: "2026-01-02T03:04:05.000Z",
  holder: "ann@host/1-2",
  step,
  beat: kind,
  observed,
});
const JOURNAL = [
  entry("carry", "act", {}),
  entry("carry", "done", { entries: 10 }),
  entry("compare-verify", "done", { lost: 0, note: "a | b\n<script> `x`" }),
];
const text = (journal: readonly JournalEntry[] = JOURNAL, shared: PullRequest["shared"] = []) =>
  pullRequestText({
    release: "openbao",
    namespace: "vault",
    branch: "openbao-raft",
    replicas: 3,
    themes: ["feat(openbao): ask for 3 replicas", "feat(openbao): run on Raft with 3 nodes"],
    files: ["k8s/vars.yaml"],
    journal: recordsOf(journal),
    shared,
  });

describe("the text for the pull request", () => {
  it("names the other users of a shared file directly below its title, and escapes their names (F121)", () => {
    const others = ["the overlay `x` <b>\n# prod"];
    const lines = text(JOURNAL, [
      { key: "helmRelease", file: "base.yaml", others, isOwnUnknown: false },
    ]).split("\n");
    assert.equal(lines[2], "**This changes other clusters, too.**");
    assert.match(lines[4]!, /^- `base\.yaml` is also read by ``the overlay `x` <b>\?# prod``\.$/);
    assert.doesNotMatch(text(), /changes other clusters/);
  });

  it("keeps backticks and other Markdown in a branch, a path and a subject as text", () => {
    const names = { branch: "a`b", files: ["`x``.yaml"], themes: ["let *all* [in](here) <b>"] };
    const body = pullRequestText({
      release: "openbao",
      namespace: "vault",
      replicas: 3,
      journal: recordsOf([]),
      ...names,
    });
    for (const part of [
      "branch ``a`b``,",
      "- ``` `x``.yaml ```\n",
      "- let \\*all\\* \\[in\\](here) \\<b\\>\n",
    ])
      assert.ok(body.includes(part), part);
  });

  it("says so if the search for other clusters that read the files has failed", () => {
    assert.match(text(JOURNAL, "unknown").split("\n")[2]!, /search for other clusters .* has failed/);
  });

  it("lists the commits, the files and what was verified, and warns against a revert", async () => {
    for (const part of [
      "# Run OpenBao `vault/openbao` on Raft with 3 nodes",
      "- feat(openbao): ask for 3 replicas\n- feat(openbao): run on Raft with 3 nodes",
      "- `k8s/vars.yaml`",
      "- All 10 storage entries were copied",
      "must not reach another server that has not been migrated",
      "Do not revert this to roll back",
    ]) {
      assert.equal(text().includes(part), true, part);
    }
  });

  it("has at most 30 lines, quotes no text from the journal, and mentions no check that did not run", () => {
    assert.ok(text().split("\n").length <= 30);
    assert.doesNotMatch(text(), /script|compare-verify|took over|came back/);
  });

  it("stays the same after the steps land-git and resume, so that a repeated run writes the same text", async () => {
    const later = [...JOURNAL, entry("land-git", "done", { head: "x" }), entry("resume", "done", {})];
    assert.equal(text(later), text());
  });
});
