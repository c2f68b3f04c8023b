import assert from "node:assert/strict";
import { readStatus } from "../../../../components/cli/statusCommand.ts";
import {
  configOf,
  helmFixture,
  journalled,
  NS,
  standaloneFixture,
  type GateFixture,
} from "../../../support/fixtures/gateFixture.ts";
import { revisionPath } from "../../../support/fixtures/helmRelease.ts";
import { landed, withJournal } from "../../../support/fixtures/movedStates.ts";
import { OPENBAO_2_7 } from "../../../support/fixtures/openBao27.ts";
import { crashing, outdated } from "../../../support/fixtures/sickServers.ts";
import {
  DELETE,
  emptyOnPebbleDb,
  FILES_AT_ROOT,
  NEW_ON_FILES,
  NEW_STORE,
  withVolume,
  NEW_ON_PEBBLE,
  OLD,
  onPebbleDb,
  restartedWith,
  REVISIONS,
  rollBackTo,
  shown,
  STATUS,
  updated,
  type Version,
} from "../../../support/fixtures/updatedServers.ts";

const STATES = {
  pending: (fixture: GateFixture) => outdated(updated(fixture, OLD, ["2.7.3", "file"])),
  crashing: (fixture: GateFixture) =>
    crashing(restartedWith(updated(fixture, OLD, ["2.7.3", "file"]), "2.7.3"), OPENBAO_2_7.fileStorageLog),
  empty: (fixture: GateFixture) =>
    withVolume(emptyOnPebbleDb(updated(fixture, OLD, NEW_ON_PEBBLE)), FILES_AT_ROOT),
  initialised: (fixture: GateFixture) =>
    withVolume(onPebbleDb(updated(fixture, OLD, NEW_ON_PEBBLE)), ...NEW_STORE),
};

const LABELS: Record<string, string> = {
  pending: "the old pod still runs",
  crashing: "the new pod crashes",
  empty: "the new pod has started empty on PebbleDB",
  initialised: "the new pod's PebbleDB store was initialised",
};

describe("the diagnosis after an update to OpenBao 2.7", () => {
  for (const [name, plant] of Object.entries(STATES)) {
    it(`says what happened, that the data is intact, and the Helm revision to go back to, if ${LABELS[name]}`, async () => {
      const { text, commands, problems } = await shown(plant(helmFixture()));
      const cause =
        name === "initialised"
          ? /initialised beside the file storage/
          : /OpenBao 2.7.3, which has no file storage/;
      assert.match(text, RegExp(`${cause.source}.* intact.*do not initialise`, "i"));
      assert.deepEqual([commands, problems], [rollBackTo(1), 1]);
    });

    for (const delivery of ["flux", "external"])
      it(`says which chart version and image tag to pin with delivery ${delivery}, if ${LABELS[name]}`, async () => {
        const { text, commands } = await shown(plant(standaloneFixture()), { delivery });
        assert.match(
          text,
          /pin OpenBao's chart to version 0.29.2, and the value server.image.tag to "2.4.0"/,
        );
        assert.equal(/storage "file" again/.test(text), name === "empty" || name === "initialised");
        assert.deepEqual(commands, [STATUS]);
      });
  }

  it("advises a rollback to the last good Helm revision, skipping revisions of 2.7 and one that failed", async () => {
    const versions: Version[] = [OLD, ["2.6.2", "file"], ["2.6.3", "file", "failed"], ["2.7.0", "file"]];
    const fixture = updated(helmFixture(), ...versions, ["2.7.3", "file"]);
    crashing(restartedWith(fixture, "2.7.3"), OPENBAO_2_7.fileStorageLog);
    assert.deepEqual((await shown(fixture)).commands, rollBackTo(2));
  });

  it("advises a rollback to the Helm revision of the pod that still serves, not to one that has never run", async () => {
    const fixture = outdated(updated(helmFixture(), OLD, ["2.6.2", "file"], ["2.7.3", "file"]));
    assert.deepEqual((await shown(fixture)).commands, rollBackTo(1));
  });

  it("recognises 2.7 from the server's log if the image tag names no version, and does not return to a revision that may be older than what has served", async () => {
    const fixture = restartedWith(updated(helmFixture(), OLD, ["latest", "file"]), "latest");
    const { text, commands } = await shown(crashing(fixture, OPENBAO_2_7.fileStorageLog));
    assert.match(text, /OpenBao 2.7 or later.* pin /);
    assert.deepEqual(commands, [STATUS]);
  });

  it("takes the version to pin from the old pod if listing the ControllerRevisions is forbidden", async () => {
    const fixture = STATES.pending(standaloneFixture());
    fixture.patch(`${NS}/pods/openbao-0`, { metadata: { labels: { "helm.sh/chart": "openbao-0.18.2" } } });
    fixture.kube.fail("get", REVISIONS, 403);
    assert.match((await shown(fixture, { delivery: "flux" })).text, /chart to version 0.18.2/);
  });

  it("says which unseal key opens which store once the empty server was initialised, and which Secret has the old key", async () => {
    const fixture = STATES.initialised(helmFixture());
    assert.match((await shown(fixture)).text, /Only the OLD unseal key.*password manager.*only the new keys/);
    journalled(fixture, "key-proof", { keyCopy: "openbao-unseal-kept-1" });
    assert.match((await shown(fixture)).text, /Secret openbao-unseal-kept-1 has a copy/);
  });

  it("advises deleting the pod of an initialised PebbleDB store once the update is reverted", async () => {
    const fixture = outdated(onPebbleDb(updated(helmFixture(), OLD, ["2.7.3", "pebbledb"], OLD)));
    const { state, commands } = await shown(withVolume(fixture, ...NEW_STORE));
    assert.deepEqual([state, commands], ["second-store", [DELETE]]);
  });

  it("reports a release that was first installed on PebbleDB as available", async () =>
    assert.equal(
      (await shown(onPebbleDb(updated(helmFixture(), ["2.7.3", "pebbledb"])))).state,
      "available",
    ));

  it("advises a rollback to the newest Helm revision on Raft after stage land", async () => {
    const versions: Version[] = [OLD, ["2.4.0", "raft"], ["2.7.3", "raft"], ["2.7.3", "pebbledb"]];
    const fixture = onPebbleDb(updated(landed(), ...versions));
    fixture.kube.drop(`${NS}/pods/openbao-1`).drop(`${NS}/pods/openbao-2`);
    const { state, text, commands } = await shown(fixture, { delivery: "helm", stage: "land" });
    assert.deepEqual([state, commands], ["old-values", rollBackTo(3)]);
    assert.match(text, /serves a NEW store.*data on Raft is intact.*Only the original keys/);
  });

  it("says what to pin if Helm's history has no revision with file storage", async () => {
    const pruned = outdated(updated(helmFixture(), OLD, ["2.7.0", "file"], NEW_ON_FILES));
    pruned.kube.drop(revisionPath(1));
    const floating = restartedWith(updated(helmFixture(), ["latest", "file"]), "latest");
    for (const fixture of [pruned, crashing(floating, OPENBAO_2_7.fileStorageLog)]) {
      const { text, commands } = await shown(fixture);
      assert.match(text, /a Helm rollback does not help.*pin .*server.image.tag/);
      assert.deepEqual(commands, [STATUS]);
    }
  });

  it("names the image tag's value below a wrapper chart's key, and the chart's version without Flux's build metadata", async () => {
    const fixture = STATES.pending(standaloneFixture());
    const metadata = { labels: { "helm.sh/chart": "openbao-0.29.2_a1b2c3d4e5f6" } };
    fixture.patch(`${REVISIONS}/openbao-1`, { data: { spec: { template: { metadata } } } });
    const { text } = await shown(fixture, { delivery: "flux", helmRelease: { dependency: "bao" } });
    assert.match(text, /version 0.29.2, and the value bao.server.image.tag to "2.4.0"/);
  });

  it("reads no ControllerRevision of a healthy server", async () => {
    const fixture = updated(standaloneFixture(), OLD);
    await readStatus(configOf(), fixture.access, "prod");
    assert.deepEqual(
      fixture.kube.reads.filter((path) => path.includes("controllerrevisions")),
      [],
    );
  });
});

describe("the diagnosis of a server with a pinned image, after chart 0.30 has brought its config for PebbleDB", () => {
  const withNewChart = (fixture: GateFixture): GateFixture => {
    const labels = { "helm.sh/chart": "openbao-0.30.9" };
    updated(fixture, OLD, ["2.4.0", "pebbledb"]);
    return fixture.patch(`${REVISIONS}/openbao-2`, {
      data: { spec: { template: { metadata: { labels } } } },
    });
  };

  it("names the earlier chart version to pin with Flux, because a range leaves nothing to revert", async () => {
    const { text } = await shown(outdated(withNewChart(standaloneFixture())), { delivery: "flux" });
    assert.match(text, /pin OpenBao's chart to version 0\.29\.2/);
  });

  it("advises the command repair if a cutover has taken its values back with that chart", async () => {
    const fixture = withJournal(outdated(withNewChart(standaloneFixture())), [
      ["pause", "done"],
      ["stop", "act"],
    ]);
    assert.equal((await shown(fixture, { delivery: "flux" })).commands[0], "npm run repair -- prod");
  });

  it("names the cause and repeats the rollback if a rollback has left the server crashing", async () => {
    const fixture = crashing(withNewChart(standaloneFixture()), "unknown storage type pebbledb");
    const mode = { way: "keep-writes" };
    withJournal(fixture, [
      ["carry", "done"],
      ["rollback-begin", "act", mode],
      ["rollback-swap", "done"],
    ]);
    const { text, commands } = await shown(fixture, { delivery: "flux" });
    assert.match(text, /selects storage "pebbledb", but the data is in storage "file"/);
    assert.equal(commands[0], "npm run rollback -- prod");
  });
});
