import assert from "node:assert/strict";
import { restartServer } from "../../../../components/gate/checks/shared/remedyParts.ts";
import { known } from "../../../../components/gate/read/observed.ts";
import { sampleOf } from "../../../../components/openbao/differences/differences.ts";
import { STORE_KEYS_FIRST } from "../../../../components/openbao/differences/unstoredKeys.ts";
import { configOf, helmFixture, raftFixture } from "../../../support/fixtures/gateFixture.ts";
import { UNTIL_BACKUP, withJournal } from "../../../support/fixtures/movedStates.ts";
import {
  NEW_ON_PEBBLE,
  OLD,
  onPebbleDb,
  shown,
  updated,
  withVolume,
} from "../../../support/fixtures/updatedServers.ts";

const SOURCE = { source: { type: "pebbledb", folder: "pebbledb" } };
const BACKED_UP = [
  ["passed-network", "done"],
  ["file-copy", "act", SOURCE],
  ["file-copy", "done", { entries: 6184, ...SOURCE }],
  ["passed-backup", "done"],
] as const;
const CONVERTED = [
  ["file", "./file"],
  ["pebbledb", "./pebbledb"],
  ["copy", "./pebbledb", "./file"],
];

describe("a server whose old store is PebbleDB", () => {
  it("is not sent back to the outdated files if somebody has initialised Raft beside both", async () => {
    const fixture = withJournal(
      onPebbleDb(updated(helmFixture(), OLD, NEW_ON_PEBBLE, ["2.7.3", "raft"])),
      BACKED_UP,
    );
    fixture.servers["openbao-0"]!.seal["storage_type"] = "raft";
    const { state, text, commands } = await shown(
      withVolume(fixture, ...CONVERTED, ["raft", "."], ["unrelated", ".", "./file"]),
    );
    assert.deepEqual([state, commands[0]], ["second-store", "helm -n openbao rollback openbao 2"]);
    assert.doesNotMatch(text, /file storage/);
  });

  it("is not taken for the source without a search of its volume, if stage backup has found file storage", async () => {
    const fixture = withJournal(onPebbleDb(updated(helmFixture(), OLD, NEW_ON_PEBBLE)), UNTIL_BACKUP);
    const { state, text } = await shown(fixture);
    assert.equal(state, "second-store");
    assert.match(text, /converted the store on purpose/);
  });

  it("is told to store its transit keys before any restart (F118)", async () => {
    const state = await onPebbleDb(updated(helmFixture(), NEW_ON_PEBBLE)).readState();
    assert.ok(state.serverConfig.known && state.release.known);
    const remedy = restartServer(configOf({}), {
      ...state,
      cachingMounts: known(sampleOf(["transit/"])),
      serverConfig: known({ ...state.serverConfig.value!, storage: "pebbledb" }),
      release: known({
        ...state.release.value!,
        mode: "standalone",
        imageTag: { kind: "text", shown: "2.7.3", text: "2.7.3" },
      }),
    });
    assert.equal(remedy[0], STORE_KEYS_FIRST[0]);
  });

  it("gets no rollback to file storage once the journal is lost", async () => {
    const fixture = withJournal(raftFixture(), []);
    for (const { seal } of Object.values(fixture.servers)) seal["version"] = "2.7.4";
    const { findings } = await shown(fixture, { stage: "verify", rollback: "discard-writes" });
    assert.match(findings.replace(/\s+/g, " "), /does not say which storage the old server had.*--one-node/);
  });
});
