import assert from "node:assert/strict";
import type { JournalEntry } from "../../../../../components/cluster/journal.ts";
import { checks } from "../../../../../components/gate/checks/checks.ts";
import { known } from "../../../../../components/gate/read/observed.ts";
import { parseConfig } from "../../../../../config.ts";
import { configOf, raftFixture, standaloneFixture } from "../../../../support/fixtures/gateFixture.ts";
import { PERMISSIONS } from "../planted/tokenHazards.ts";

const SNAPSHOT = { backup: { snapshotFile: "a.snap" } };
const CLEANUP = { stage: "land", cleanup: { fileData: "data-openbao-0" } };

async function judged(
  id: string,
  values: Record<string, unknown>,
  state: object = {},
  fixture = standaloneFixture(),
) {
  const config = configOf(values);
  return checks
    .find((one) => one.id === id)!
    .judge({ ...(await fixture.readState(config)), ...state }, config);
}

function journal(...steps: string[]) {
  const entries = steps.map((step): JournalEntry => ({
    step,
    beat: "done",
    time: "",
    holder: "",
    observed: {},
  }));
  return { journal: known(entries) };
}

describe("the check backup-off-volume, which warns if no backup is stored outside the server's volume (hazard F38),", () => {
  for (const [verdict, title, values, state] of [
    ["fail", "without a backup file", {}, {}],
    ["pass", "with a backup file", { backup: { file: "a.tar.gz" } }, {}],
  ] as const)
    it(`gives the verdict ${verdict} ${title}`, async () =>
      assert.equal((await judged("backup-off-volume", values, state)).verdict, verdict));
});

describe("the check snapshot-proved, which warns if no Raft snapshot has been tested (hazard F38),", () => {
  for (const [verdict, title, values, steps] of [
    ["not-applicable", "before stage land", { stage: "verify" }, []],
    ["not-applicable", "after stage land", { stage: "land" }, ["zero-drift", "passed-land"]],
    ["fail", "before the cleanup, if there is no snapshot", CLEANUP, ["zero-drift", "passed-land"]],
    ["pass", "if stage verify is going to save a snapshot", { ...CLEANUP, ...SNAPSHOT }, []],
    ["pass", "if the command snapshot ran after the cutover", CLEANUP, ["unseal-0", "snapshot-command"]],
    [
      "fail",
      "if the command snapshot ran only before the cutover",
      CLEANUP,
      ["snapshot-command", "unseal-0"],
    ],
  ] as const)
    it(`gives the verdict ${verdict} ${title}`, async () =>
      assert.equal(
        (await judged("snapshot-proved", values, journal(...steps), raftFixture())).verdict,
        verdict,
      ));
});

describe("the config key backup", () => {
  it("makes the gate require the token's permission to take a snapshot, but only with snapshotFile (hazard F27)", async () => {
    const fixture = standaloneFixture();
    fixture.servers["openbao-0"]!.capabilities = { ...PERMISSIONS, "sys/storage/raft/snapshot": ["deny"] };
    assert.equal((await judged("token-rights", {}, {}, fixture)).verdict, "pass");
    assert.match(
      (await judged("token-rights", SNAPSHOT, {}, fixture)).found,
      /^sys\/storage\/raft\/snapshot needs read/,
    );
  });

  for (const [key, values] of [
    ["backup.snapshotFile", { backup: { file: "a", snapshotFile: "./a" } }],
    ["backup.snapshotFile", { carry: "none", snapshot: { file: "a.snap" }, ...SNAPSHOT }],
    ["backup.file", { carry: "none", snapshot: { file: "a.snap" }, backup: { file: "a" } }],
  ] as const)
    it(`is refused if two backup or snapshot files would have the same path, as in the config ${JSON.stringify(values)}`, () => {
      const result = parseConfig({ stage: "network", ...values });
      assert.deepEqual(result.ok ? [] : result.findings.map((one) => one.key), [`openbao-migration:${key}`]);
    });
});
