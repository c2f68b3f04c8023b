import assert from "node:assert/strict";
import { briefingOf } from "../../../../components/gate/approval/briefing.ts";
import {
  differenceLines,
  differencesAhead,
  storeFactsIn,
} from "../../../../components/gate/approval/raftDifferences.ts";
import { notKnown } from "../../../../components/gate/read/observed.ts";
import { blocks, formatReport, reportJson } from "../../../../components/gate/report.ts";
import type { Difference } from "../../../../components/openbao/differences/differences.ts";
import {
  configOf,
  raftFixture,
  standaloneFixture,
  type GateFixture,
} from "../../../support/fixtures/gateFixture.ts";
import { withJournal } from "../../../support/fixtures/movedStates.ts";
import { withSecondFile, withTransitMount } from "../checks/planted/clientHazards.ts";
import { readChanges } from "../../../../components/gate/approval/plannedChanges.ts";

const flat = (text: string | readonly string[]) => [text].flat().join(" ").replace(/\s+/g, " ");

async function preview(fixture: GateFixture, more: object = {}) {
  const config = configOf({ stage: "cutover", ...more });
  const { report, state } = await fixture.gate(config);
  const { differences } = JSON.parse(reportJson(report)) as { differences: Difference[] };
  return {
    config,
    report,
    state,
    differences,
    changes: flat(await readChanges(fixture.kube, state, config)),
  };
}

describe("the list of what behaves differently on Raft", () => {
  it("explains disable_cache for a transit mount, and is the same in the preview, in JSON and in the question before the outage", async () => {
    const { config, report, state, differences, changes } = await preview(
      withTransitMount(standaloneFixture()),
    );
    const { lines, outage = [] } = briefingOf(state, config);
    assert.equal(differences.length, 1);
    assert.match(differences[0]!.text, /gets disable_cache = true, because .* CPU.* keepCache/);
    for (const shown of [formatReport(report), lines, outage])
      assert.ok(flat(shown).includes(`- crypto/: ${differences[0]!.text}`), flat(shown));
    assert.match(changes, /\+ disable_cache = true .*lost transit keys.*CPU/);
  });

  for (const [title, fixture, more] of [
    ["the config key keepCache", standaloneFixture, { keepCache: true }],
    [
      "the user's own disable_cache = false",
      () => withSecondFile(standaloneFixture(), "2.4.0", "disable_cache = false"),
      {},
    ],
  ] as const)
    it(`names the risk for a transit mount if the cache stays on because of ${title}`, async () => {
      const { differences, changes } = await preview(withTransitMount(fixture()), more);
      assert.match(differences[0]!.text, /With the cache on.*The cure is/);
      assert.doesNotMatch(changes, /disable_cache/);
    });

  it("has two items, and blocks nothing, in the first preview of a store with KV mounts and Kubernetes auth", async () => {
    const fixture = standaloneFixture();
    const kv = { type: "kv", options: { version: "2" } };
    fixture.servers["openbao-0"]!.data = {
      "GET /v1/sys/mounts": { "a/": kv, "b/": kv, "c/": kv, "d/": kv },
      "GET /v1/sys/auth": { "k8s/": { type: "kubernetes" } },
      "GET /v1/auth/k8s/config": { token_reviewer_jwt_set: true },
    };
    const { differences, report } = await preview(fixture, { stage: "network" });
    assert.deepEqual([differences.length, blocks(report)], [2, false]);
    assert.match(flat(formatReport(report)), / a\/, b\/, c\/ and 1 more: /);
  });

  it("is empty after the cutover", async () =>
    assert.deepEqual((await preview(withTransitMount(raftFixture()))).differences, []));

  it("comes from the journal if the mounts cannot be read, and is reported as unknown if the journal lacks them too", async () => {
    const unread = async (fixture: GateFixture) => ({
      ...(await fixture.readState()),
      affectedMounts: notKnown("too slow"),
    });
    const affected = { "transit-cache": { count: 1, mounts: ["crypto/"] } };
    const recorded = await unread(
      withJournal(standaloneFixture(), [["inventory-backup", "done", { affected }]]),
    );
    assert.match(
      flat(differenceLines(differencesAhead(recorded, configOf()))),
      /crypto\/: The Raft config gets/,
    );
    assert.equal(storeFactsIn(recorded).risksTransitKeys, true);
    const fresh = differencesAhead(await unread(standaloneFixture()), configOf());
    assert.match(flat(differenceLines(fresh)), /is not known: too slow/);
  });

  it("turns the cache off without a transit mount, unless the version keeps the key of a malformed request", async () => {
    const risks = async (version: string) => {
      const fixture = standaloneFixture();
      fixture.servers["openbao-0"]!.seal["version"] = version;
      const recorded = withJournal(standaloneFixture(), [["inventory-backup", "done", { version }]]);
      const states = [await fixture.readState(), { ...(await recorded.readState()), servers: {} }];
      return states.map((state) => storeFactsIn(state).risksTransitKeys);
    };
    assert.deepEqual(await risks("2.6.6"), [true, true]);
    assert.deepEqual(await risks("2.7.4"), [false, false]);
  });
});
