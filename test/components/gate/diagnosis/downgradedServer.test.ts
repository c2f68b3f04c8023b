import assert from "node:assert/strict";
import {
  helmFixture,
  NS,
  standaloneFixture,
  type GateFixture,
} from "../../../support/fixtures/gateFixture.ts";
import { OPENBAO_2_7 } from "../../../support/fixtures/openBao27.ts";
import { crashing, outdated } from "../../../support/fixtures/sickServers.ts";
import {
  DELETE,
  NEW_ON_FILES,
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

const NEW_ON_RAFT: Version = ["2.7.3", "raft"];
const OLD_ON_RAFT: Version = ["2.6.6", "raft"];
const OLD_ON_PEBBLE: Version = ["2.6.6", "pebbledb"];

function onRaft(fixture: GateFixture, version: string): GateFixture {
  Object.assign(fixture.servers["openbao-0"]!.seal, { storage_type: "raft", version });
  return restartedWith(fixture, version);
}

function neverActive(fixture: GateFixture): GateFixture {
  Object.assign(fixture.servers["openbao-0"]!, { health: 429, isLeader: false });
  const containerStatuses = [{ name: "openbao", ready: true, state: { running: {} } }];
  fixture.patch(`${NS}/pods/openbao-0`, { status: { containerStatuses } });
  fixture.kube.answer("text", `${NS}/pods/openbao-0/log`, () => OPENBAO_2_7.downgradedRaftLog);
  return onRaft(fixture, "2.6.6");
}

const withoutPebbleDb = (fixture: GateFixture) =>
  crashing(restartedWith(fixture, "2.6.6"), "unknown storage type pebbledb\n");

describe("a server that somebody has downgraded", () => {
  const CASES = [
    ["Raft", neverActive, NEW_ON_RAFT, OLD_ON_RAFT],
    ["PebbleDB", withoutPebbleDb, NEW_ON_PEBBLE, OLD_ON_PEBBLE],
  ] as const;
  for (const [name, plant, newer, older] of CASES) {
    it(`is told so on ${name}, with the Helm revision of the newer version`, async () => {
      const { served, text, commands, problems } = await shown(plant(updated(helmFixture(), newer, older)));
      assert.match(text, /openbao-0 was downgraded to OpenBao 2\.6\.6.*data is intact/);
      assert.doesNotMatch(text, /audit|old files|file storage/);
      assert.deepEqual([served, commands, problems], [false, rollBackTo(1), 1]);
    });

    it(`is told on ${name} which version to set in Git`, async () => {
      const fixture = plant(updated(standaloneFixture(), newer, older));
      assert.match((await shown(fixture, { delivery: "flux" })).text, /image\.tag to .* OpenBao 2\.7\.3/);
      fixture.kube.fail("get", REVISIONS, 403);
      assert.match((await shown(fixture, { delivery: "flux" })).text, /image\.tag to .* 2\.7 or later/);
    });

    it(`has its pod replaced on ${name} once the newer version is back`, async () =>
      assert.deepEqual((await shown(outdated(plant(updated(helmFixture(), newer, older, newer))))).commands, [
        DELETE,
      ]));
  }

  it("is not sent back to file storage if it may have been converted to PebbleDB", async () => {
    const fixture = withoutPebbleDb(updated(helmFixture(), OLD, NEW_ON_PEBBLE, OLD_ON_PEBBLE));
    const { text, commands } = await shown(fixture);
    assert.match(text, /cannot be searched while the server crashes/);
    assert.deepEqual(commands, rollBackTo(2));
  });

  it("is not one whose chart has moved to PebbleDB while no newer version was ever installed", async () => {
    const fixture = withoutPebbleDb(updated(helmFixture(), ["2.6.6", "file"], OLD_ON_PEBBLE));
    const { text, commands } = await shown(fixture);
    assert.doesNotMatch(text, /downgraded/);
    assert.deepEqual(commands, rollBackTo(1));
  });
});

describe("a downgrade that has not reached the running server", () => {
  const PENDING = {
    Raft: () => onRaft(updated(helmFixture(), NEW_ON_RAFT, OLD_ON_RAFT), "2.7.3"),
    PebbleDB: () => onPebbleDb(updated(helmFixture(), NEW_ON_PEBBLE, OLD_ON_PEBBLE)),
  };
  for (const [name, plant] of Object.entries(PENDING))
    it(`is reported on ${name}, with a warning against a restart`, async () => {
      const { state, text, commands } = await shown(outdated(plant()));
      assert.match(text, /downgraded to OpenBao 2\.6\.6.*DO NOT RESTART/);
      assert.deepEqual([state, commands], ["breaks-on-restart", rollBackTo(1)]);
    });

  it("is not seen in a company's own version numbers", async () => {
    const fixture = onRaft(updated(helmFixture(), ["1.0.3", "raft"], ["1.0.4", "raft"]), "2.7.3");
    assert.equal((await shown(outdated(restartedWith(fixture, "1.0.3")))).state, "available");
  });
});

describe("the revision that a remedy returns to", () => {
  it("is never older than the running server", async () => {
    const fixture = onRaft(updated(helmFixture(), OLD_ON_RAFT, NEW_ON_PEBBLE), "2.7.3");
    const { text, commands } = await shown(outdated(fixture));
    assert.match(text, /set the storage of the server config back to "raft"/);
    assert.deepEqual(commands, [STATUS]);
  });

  it("has the newest version that may have served a store whose server is down", async () => {
    const fixture = restartedWith(updated(helmFixture(), ["2.6.6", "file"], OLD, NEW_ON_FILES), "2.7.3");
    assert.deepEqual((await shown(crashing(fixture, OPENBAO_2_7.fileStorageLog))).commands, rollBackTo(1));
  });

  it("keeps OpenBao 2.7 if a server on PebbleDB has got a config for file storage", async () => {
    const fixture = restartedWith(updated(helmFixture(), OLD, NEW_ON_PEBBLE, NEW_ON_FILES), "2.7.3");
    assert.deepEqual((await shown(crashing(fixture, OPENBAO_2_7.fileStorageLog))).commands, rollBackTo(2));
  });

  it("is no older version for a release that has always run OpenBao 2.7, whose earlier config is not known", async () => {
    const fixture = restartedWith(updated(standaloneFixture(), NEW_ON_PEBBLE, NEW_ON_FILES), "2.7.3");
    const { text } = await shown(crashing(fixture, OPENBAO_2_7.fileStorageLog), { delivery: "flux" });
    assert.match(text, /cannot tell which storage has your data.*Never return to an older OpenBao/);
    assert.doesNotMatch(text, /pin /);
  });
});
