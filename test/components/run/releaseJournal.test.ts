import assert from "node:assert/strict";
import { requireOperable } from "../../../components/cli/servers/unsealPlan";
import { Journal } from "../../../components/cluster/journal";
import { readStatusFacts } from "../../../components/gate/read/readStatusFacts";
import { readJournalOf } from "../../../components/run/releaseJournal";
import { storeSettings } from "../../../components/run/storedSettings";
import { configOf, standaloneFixture, type GateFixture } from "../../support/fixtures/gateFixture";
import { landedWith, withJournal } from "../../support/fixtures/movedStates";
import { rendered } from "../../support/fixtures/sickServers";

const NEIGHBOURS: Record<string, (fixture: GateFixture) => unknown> = {
  async "its entries"({ kube }) {
    const journal = new Journal(kube, "openbao", "me", undefined, 0, "first");
    for (const [step] of landedWith(3)) await journal.append({ step, beat: "done", observed: {} });
  },
  "the settings of release 1.1.0": (fixture) =>
    storeSettings(withJournal(fixture, landedWith(3)).kube, configOf({ release: "first" }), undefined, false),
  "the Raft members of release 1.0.0": (fixture) =>
    withJournal(fixture, [
      ["unseal-0", "done", { peers: [{ address: "first-0.first-internal:8201" }] }],
      ...landedWith(3),
    ]),
};

describe("a second release in a namespace with a journal", () => {
  for (const [record, land] of Object.entries(NEIGHBOURS))
    it(`is healthy, and is not migrated, if the first is known by ${record}`, async () => {
      const fixture = rendered(standaloneFixture(), { storage: "file" });
      await land(fixture);
      const { facts, config } = await readStatusFacts(configOf(), fixture.access, () => false);
      assert.equal(requireOperable(facts, config).state, "available");
      const { rows } = (await fixture.gate()).report;
      assert.equal(rows.find(({ check }) => check.id === "settings-unchanged")?.outcome, "FAIL");
      fixture.kube.put("/apis/apps/v1/namespaces/openbao/statefulsets/first", {});
      for (const release of ["first", "name-of-its-helm-release"])
        assert.notDeepEqual(await readJournalOf(fixture.kube, { ...config, release }), []);
    });
});
