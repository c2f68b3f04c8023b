import assert from "node:assert/strict";
import {
  helmFixture,
  NS,
  standaloneFixture,
  type GateFixture,
} from "../../../support/fixtures/gateFixture.ts";
import { OPENBAO_2_7 } from "../../../support/fixtures/openBao27.ts";
import { crashing, empty } from "../../../support/fixtures/sickServers.ts";
import {
  emptyOnPebbleDb,
  LOOK_AT_VOLUME,
  NEW_ON_FILES,
  NEW_ON_PEBBLE,
  OLD,
  restartedWith,
  REVISIONS,
  rollBackTo,
  shown,
  updated,
  type Version,
} from "../../../support/fixtures/updatedServers.ts";

const FLUX = { delivery: "flux" };
const NAMES_VERSION = /rollback|pin |2\.[46]/;

function withLaterConfig(fixture: GateFixture): GateFixture {
  const managedFields = [{ time: "2026-01-20T00:00:00Z", fieldsV1: { "f:data": {} } }];
  return fixture.patch(`${NS}/configmaps/openbao-config`, { metadata: { managedFields } });
}

const crashingOnFiles = (fixture: GateFixture) =>
  crashing(restartedWith(fixture, "2.7.3"), OPENBAO_2_7.fileStorageLog);

describe("a server whose volume cannot be searched", () => {
  const NEW_ON_RAFT: Version = ["2.7.0", "raft"];
  for (const [name, history, revision] of [
    ["file storage, if only that has run", [OLD], 1],
    ["file storage, past a revision that could not start", [OLD, NEW_ON_FILES], 1],
    ["Raft, if 2.7 has run on that since", [OLD, NEW_ON_RAFT], 2],
    ["Raft, if the release has never had anything else", [NEW_ON_RAFT], 1],
  ] as const)
    it(`is led from an empty PebbleDB back to ${name}`, async () => {
      const { commands } = await shown(emptyOnPebbleDb(updated(helmFixture(), ...history, NEW_ON_PEBBLE)));
      assert.deepEqual(commands, [LOOK_AT_VOLUME, ...rollBackTo(revision)]);
    });

  it("is not sent back to file storage if an earlier revision could run on PebbleDB", async () => {
    const { text } = await shown(emptyOnPebbleDb(updated(helmFixture(), OLD, NEW_ON_PEBBLE, NEW_ON_PEBBLE)));
    assert.doesNotMatch(text, /rollback|pin |file storage/);
  });

  it("is led back to PebbleDB if it is empty after a Helm rollback to file storage", async () => {
    const { commands } = await shown(empty(updated(helmFixture(), OLD, NEW_ON_PEBBLE, OLD), "file"));
    assert.deepEqual(commands, rollBackTo(2));
  });

  for (const [state, plant, version] of [
    ["is empty", emptyOnPebbleDb, NEW_ON_PEBBLE],
    ["crashes", crashingOnFiles, NEW_ON_FILES],
  ] as const) {
    const assertNoGuess = async (fixture: GateFixture) => {
      const { text } = await shown(fixture, FLUX);
      assert.match(text, /cannot tell which storage has your data/);
      assert.doesNotMatch(text.slice(text.indexOf("openbao-0")), NAMES_VERSION);
    };

    it(`gets the earlier version if it ${state}, and 2.7 has only had the present config`, async () =>
      assert.match(
        (await shown(plant(updated(standaloneFixture(), OLD, version)), FLUX)).text,
        /pin .*"2.4.0"/,
      ));

    it(`gets no version if it ${state}, and 2.7 may have served with an earlier config`, () =>
      assertNoGuess(withLaterConfig(plant(updated(standaloneFixture(), OLD, version)))));

    it(`gets no version if it ${state}, and the revisions cannot be read`, () => {
      const fixture = plant(updated(standaloneFixture(), OLD, version));
      fixture.kube.fail("get", REVISIONS, 403);
      return assertNoGuess(fixture);
    });
  }
});
