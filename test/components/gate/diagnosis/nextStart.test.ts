import assert from "node:assert/strict";
import {
  helmFixture,
  JOURNAL,
  NS,
  STATEFUL_SET,
  type GateFixture,
} from "../../../support/fixtures/gateFixture.ts";
import { UNTIL_BACKUP, UNTIL_STOP, withJournal } from "../../../support/fixtures/movedStates.ts";
import { OPENBAO_2_7 } from "../../../support/fixtures/openBao27.ts";
import { crashing, outdated, silent } from "../../../support/fixtures/sickServers.ts";
import {
  DELETE,
  emptyOnPebbleDb,
  FILES_AT_ROOT,
  withVolume,
  NEW_ON_FILES,
  NEW_ON_PEBBLE,
  OLD,
  restartedWith,
  rollBackTo,
  shown,
  STATUS,
  updated,
  type Version,
} from "../../../support/fixtures/updatedServers.ts";

const POD = `${NS}/pods/openbao-0`;

function scaledToZero(fixture: GateFixture): GateFixture {
  fixture.patch(STATEFUL_SET, { spec: { replicas: 0 } }).kube.drop(POD);
  return fixture;
}

describe("an update to OpenBao 2.7 while no server answers", () => {
  const STATES = {
    "a StatefulSet that is scaled to 0": scaledToZero,
    "a pod that is Pending": (fixture: GateFixture) =>
      restartedWith(fixture, "2.7.3").patch(POD, { status: { phase: "Pending" } }),
    "an old pod whose container has restarted": (fixture: GateFixture) =>
      outdated(crashing(fixture, "unknown storage type pebbledb\n")),
  };
  for (const [name, plant] of Object.entries(STATES))
    for (const update of name.includes("old pod") ? [NEW_ON_FILES, NEW_ON_PEBBLE] : [NEW_ON_FILES])
      it(`is diagnosed, with the Helm revision to roll back to, for ${name}, if the new values select storage ${update[1]}`, async () => {
        const { text, commands } = await shown(plant(updated(helmFixture(), OLD, update)));
        assert.match(text, /OpenBao 2.7.3, which has no file storage.*data is intact.*do not initialise/i);
        assert.deepEqual(commands, rollBackTo(1));
      });

  for (const name of ["a StatefulSet that is scaled to 0", "a pod that is Pending"] as const)
    it(`gets no advice to go back for ${name} with a config for PebbleDB, because the store may have been converted`, async () => {
      const { text } = await shown(STATES[name](updated(helmFixture(), OLD, NEW_ON_PEBBLE)));
      assert.match(text, /If the data is still in file storage, the server starts empty.*Do not initialise/);
      assert.doesNotMatch(text, /rollback|pin /);
    });

  it("adds a warning not to restart the server, whose state stays unknown", async () => {
    const { state, text } = await shown(silent(outdated(updated(helmFixture(), OLD, NEW_ON_FILES))));
    assert.equal(state, "unknown");
    assert.match(text, /OpenBao 2.7.3.*Do not start or restart the server/);
  });

  it("is not diagnosed for a stopped server that has always been on Raft or on PebbleDB", async () => {
    for (const version of [["2.6.2", "raft"], NEW_ON_PEBBLE] as const)
      assert.doesNotMatch(
        (await shown(scaledToZero(updated(helmFixture(), version)))).text,
        /would not open/,
      );
  });
});

describe("an image tag that names no exact version", () => {
  it("is recognised as OpenBao 2.7 from the crashing server's log", async () => {
    const fixture = restartedWith(updated(helmFixture(), OLD, ["2", "file"]), "2");
    const { text, commands } = await shown(crashing(fixture, OPENBAO_2_7.fileStorageLog));
    assert.match(text, /OpenBao 2.7 or later.* pin /);
    assert.deepEqual(commands, [STATUS]);
  });

  it("leads to the advice to pin the version after an empty start on 2.7, and not to a Helm rollback or a new pod", async () => {
    const versions: Version[] = [
      ["2", "file"],
      ["2", "pebbledb"],
    ];
    for (const history of [versions, [...versions, versions[0]!]]) {
      const { text, commands } = await shown(
        withVolume(outdated(emptyOnPebbleDb(updated(helmFixture(), ...history), "2")), FILES_AT_ROOT),
      );
      assert.match(text, /OpenBao 2.7 or later.*pin /);
      assert.deepEqual(commands, [STATUS]);
    }
  });

  for (const tag of ["latest", "2"])
    it(`keeps every check from advising a restart of a working server while an update to the tag "${tag}" is pending`, async () => {
      const { findings } = await shown(outdated(updated(helmFixture(), OLD, [tag, "file"])));
      assert.match(findings, /Do not restart the server yet/);
      assert.doesNotMatch(findings, /delete pod/);
    });

  for (const tag of ["7c4a3f0", "812"])
    it(`is not mistaken for a new major version if it is "${tag}"`, async () => {
      const fixture = restartedWith(updated(helmFixture(), [tag, "file"]), tag);
      assert.doesNotMatch((await shown(crashing(fixture, "boom\n"))).text, /no file storage/);
    });
});

describe("a Raft store that was initialised beside the file storage", () => {
  function onRaft(...versions: Version[]): GateFixture {
    const fixture = updated(helmFixture(), ...versions);
    fixture.servers["openbao-0"]!.seal["storage_type"] = "raft";
    return fixture;
  }
  const RAFT: Version = ["2.4.0", "raft"];

  it("is reported as a second store, with the advice of a Helm rollback, if stage backup found the data in file storage", async () => {
    const { state, served, commands, problems } = await shown(withJournal(onRaft(OLD, RAFT), UNTIL_BACKUP));
    assert.deepEqual([state, served, problems], ["second-store", null, 1]);
    assert.deepEqual(commands.slice(0, 2), rollBackTo(1));
  });

  it("gets the advice to delete its pod once the Helm values are reverted", async () => {
    const { commands } = await shown(outdated(withJournal(onRaft(OLD, RAFT, OLD), UNTIL_BACKUP)));
    assert.equal(commands[0], DELETE);
  });

  it("gets the advice to read a secret before setting carry=none, if there is no journal", async () => {
    const { state, findings } = await shown(onRaft(OLD, RAFT));
    assert.equal(state, "available");
    assert.match(findings, /First read one of your secrets[^]*carry=none/);
  });
});

describe("a StatefulSet without pods whose journal cannot be read", () => {
  it("gets the advice to leave it stopped, because the cutover may have stopped it", async () => {
    const fixture = scaledToZero(withJournal(updated(helmFixture(), OLD), UNTIL_STOP));
    fixture.kube.fail("get", JOURNAL, 403);
    const { text, commands } = await shown(fixture);
    assert.match(text, /the journal could not be read.*leave it stopped/);
    assert.deepEqual(commands, []);
  });
});
