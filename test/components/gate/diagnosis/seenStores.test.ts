import type { V1StatefulSet } from "@kubernetes/client-node";
import assert from "node:assert/strict";
import {
  helmFixture,
  standaloneFixture,
  STATEFUL_SET,
  type GateFixture,
} from "../../../support/fixtures/gateFixture.ts";
import { revisionPath } from "../../../support/fixtures/helmRelease.ts";
import { UNTIL_BACKUP, withJournal } from "../../../support/fixtures/movedStates.ts";
import { empty, outdated, rendered } from "../../../support/fixtures/sickServers.ts";
import {
  DELETE,
  emptyOnPebbleDb,
  FILES_AT_ROOT,
  NEW_ON_PEBBLE,
  NEW_STORE,
  OLD,
  onPebbleDb,
  rollBackTo,
  shown,
  STATUS,
  updated,
  withVolume,
  type Version,
} from "../../../support/fixtures/updatedServers.ts";

const MOVED = ["file", "./file"];
const COPY = [
  ["pebbledb", "./pebbledb"],
  ["copy", "./pebbledb", "./file"],
];
const IN_POD = "kubectl -n openbao exec openbao-0 --";
const MOVE_BACK = `${IN_POD} find /openbao/data/file -mindepth 1 -maxdepth 1 -exec mv -n -t /openbao/data '{}' '+'`;
const SET_ASIDE = `${IN_POD} mv /openbao/data/pebbledb /openbao/data/.unused-pebbledb`;
const GOES_BACK = /rollback|pin |return to the file storage/i;

const emptyOnFiles = () => empty(updated(helmFixture(), OLD), "file");
function withFurtherConfig(fixture: GateFixture): GateFixture {
  const { spec } = fixture.kube.peek<V1StatefulSet>(STATEFUL_SET)!;
  const server = {
    ...spec!.template.spec!.containers[0],
    args: ["bao server -config=/tmp/storageconfig.hcl -config=/seal.hcl"],
  };
  return fixture.patch(STATEFUL_SET, { spec: { template: { spec: { containers: [server] } } } });
}
const converted = () => onPebbleDb(updated(helmFixture(), OLD, NEW_ON_PEBBLE));

describe("a server that has started empty because OpenBao's guide to PebbleDB was given up", () => {
  it("gets its files moved back if they were only moved", async () => {
    const { state, text, commands, problems } = await shown(withVolume(emptyOnFiles(), MOVED));
    assert.deepEqual([state, problems, commands], ["empty", 1, [MOVE_BACK, DELETE, STATUS]]);
    assert.match(text, /the data is in \/openbao\/data\/file.*DO NOT INITIALISE/);
  });

  it("gets them moved back although the server reads a further config file", async () => {
    const fixture = withFurtherConfig(emptyOnFiles());
    assert.deepEqual((await shown(withVolume(fixture, MOVED))).commands, [MOVE_BACK, DELETE, STATUS]);
  });

  it("also has a copy set aside that no server has opened", async () => {
    const { commands } = await shown(withVolume(emptyOnFiles(), MOVED, ...COPY, ["unopened", "./pebbledb"]));
    assert.deepEqual(commands, [SET_ASIDE, MOVE_BACK, DELETE, STATUS]);
  });

  it("also has the lock of an unfinished copy removed", async () => {
    const { commands } = await shown(withVolume(emptyOnFiles(), MOVED, ["locked", "./file"], ...COPY));
    const unlock = `${IN_POD} rm /openbao/data/file/core/_migration`;
    assert.deepEqual(commands, [SET_ASIDE, unlock, MOVE_BACK, DELETE, STATUS]);
  });

  it("is led to the copy, and not to the outdated files, once a server has opened that copy", async () => {
    const { text, commands } = await shown(withVolume(emptyOnFiles(), MOVED, ...COPY));
    assert.match(text, /storage "pebbledb" \{ +path = "\/openbao\/data\/pebbledb".*2\.7 or later/);
    assert.deepEqual(commands, [STATUS]);
  });

  it("is led to the Helm revision on PebbleDB if it was rolled back after the conversion", async () => {
    const fixture = empty(updated(helmFixture(), OLD, NEW_ON_PEBBLE, OLD), "file");
    assert.deepEqual((await shown(withVolume(fixture, MOVED, ...COPY))).commands, rollBackTo(2));
  });

  it("is taken back to file storage first if it was updated without a copy", async () => {
    const fixture = withVolume(emptyOnPebbleDb(updated(helmFixture(), OLD, NEW_ON_PEBBLE)), MOVED);
    assert.deepEqual((await shown(fixture)).commands, rollBackTo(1));
    const reverted = outdated(emptyOnPebbleDb(updated(helmFixture(), OLD, NEW_ON_PEBBLE, OLD)));
    assert.deepEqual((await shown(withVolume(reverted, MOVED))).commands, [MOVE_BACK, DELETE, STATUS]);
  });
});

describe("an empty server whose volume was searched", () => {
  const onPebble = () => emptyOnPebbleDb(updated(helmFixture(), OLD, NEW_ON_PEBBLE));

  it("is not told of any data if the volume has no store", async () => {
    const { text } = await shown(withVolume(onPebble()));
    assert.match(text, /No initialised store was found in \/openbao\/data/);
    assert.doesNotMatch(text, /intact|old files|an update/);
    assert.doesNotMatch(text, GOES_BACK);
  });

  it("gets the path of a store of its own type in another folder, and no older version", async () => {
    const { text, commands } = await shown(withVolume(onPebble(), ["pebbledb", "./db"]));
    assert.match(text, /storage "pebbledb" \{ +path = "\/openbao\/data\/db"/);
    assert.deepEqual(commands, [STATUS]);
    assert.doesNotMatch(text, GOES_BACK);
  });

  it("is warned that a file storage in an unusual folder may be a backup, which is not moved", async () => {
    const { text, commands } = await shown(withVolume(emptyOnFiles(), ["file", "./backup"]));
    assert.match(text, /only a backup.*path = "\/openbao\/data\/backup"/);
    assert.deepEqual(commands, [STATUS]);
  });

  it("is led to the file storage at the root if a backup lies beside it", async () =>
    assert.deepEqual(
      (await shown(withVolume(onPebble(), FILES_AT_ROOT, ["file", "./backup"]))).commands,
      rollBackTo(1),
    ));

  it("is told that the program cannot choose between unrelated stores", async () => {
    const { text, commands } = await shown(withVolume(onPebble(), ...NEW_STORE));
    assert.match(text, /file storage in \/openbao\/data and the PebbleDB store in .*cannot tell which/);
    assert.deepEqual(commands, []);
  });
});

describe("a server on an initialised PebbleDB store, after revisions on file storage", () => {
  const HEALTHY = {
    "its files were converted": [[MOVED, ...COPY], /was converted to PebbleDB from the file storage in/],
    "it is at the volume's root": [[MOVED, ["pebbledb", "."], ["copy", ".", "./file"]], /was converted/],
    "the old files were deleted": [[["pebbledb", "./pebbledb"]], /^(?!.*file storage in)/],
    "the stores cannot be compared": [
      [MOVED, ["pebbledb", "./pebbledb"]],
      /cannot tell how they are related/,
    ],
    "the volume cannot be searched": [undefined, /cannot tell whether the store was converted/],
  } as const;
  for (const [name, [volume, says]] of Object.entries(HEALTHY)) {
    const plant = (fixture: GateFixture) => Object.assign(fixture, { volume });

    it(`is available, and is not sent back, if ${name}`, async () => {
      const { state, text } = await shown(plant(converted()));
      assert.equal(state, "available");
      assert.match(text, says);
      assert.doesNotMatch(text, GOES_BACK);
    });

    it(`is only told to unseal if it is sealed and ${name}`, async () => {
      const fixture = plant(converted());
      Object.assign(fixture.servers["openbao-0"]!, { health: 503 }).seal["sealed"] = true;
      const { state, commands } = await shown(fixture);
      assert.deepEqual([state, commands], ["sealed", ["npm run unseal -- prod"]]);
    });
  }

  it("is told that secrets may be missing if the copy was not finished", async () => {
    const { state, text } = await shown(withVolume(converted(), MOVED, ["locked", "./file"], ...COPY));
    assert.equal(state, "second-store");
    assert.match(text, /copy from the file storage in \/openbao\/data\/file was not finished/);
    assert.doesNotMatch(text, /OLD unseal key/);
  });

  it("is told to undo a pending return to its outdated files", async () => {
    const fixture = outdated(onPebbleDb(updated(helmFixture(), OLD, NEW_ON_PEBBLE, OLD)));
    const { state, commands } = await shown(withVolume(fixture, MOVED, ...COPY));
    assert.deepEqual([state, commands], ["breaks-on-restart", rollBackTo(2)]);
  });
});

describe("a copy beside a file storage that may have gone on serving", () => {
  const copyTo = (type: string, ...facts: string[]) => [
    FILES_AT_ROOT,
    [type, "./db"],
    ...["copy", ...facts].map((fact) => [fact, "./db", "."]),
  ];
  const emptyAfter = (fixture: GateFixture, ...between: Version[]) =>
    emptyOnPebbleDb(updated(fixture, OLD, ...between, NEW_ON_PEBBLE));

  it("is not called healthy if a server runs on it, and the files are newer", async () => {
    const { state, text, commands } = await shown(withVolume(converted(), ...copyTo("pebbledb", "newer")));
    assert.deepEqual([state, commands], ["second-store", rollBackTo(1)]);
    assert.match(text, /each may have writes that the other lacks.*export it first/);
    assert.doesNotMatch(text, /healthy|Change nothing|OLD unseal key|new keys/);
  });

  it("is doubted only if the files are not known to be unchanged", async () => {
    const doubt = /cannot tell whether a server went on writing/;
    assert.match((await shown(withVolume(converted(), ...copyTo("pebbledb")))).text, doubt);
    const { state, text } = await shown(withVolume(converted(), ...copyTo("pebbledb", "unchanged")));
    assert.equal(state, "available");
    assert.doesNotMatch(text, doubt);
  });

  it("is passed over if no server has opened it, and the files are newer", async () => {
    const fixture = withVolume(emptyAfter(helmFixture()), ...copyTo("pebbledb", "newer", "unopened"));
    assert.deepEqual((await shown(fixture)).commands, rollBackTo(1));
  });

  for (const age of ["newer", "unchanged"])
    it(`is passed over if no Helm revision has selected Raft, and the files are ${age}`, async () => {
      const { text, commands } = await shown(withVolume(emptyAfter(helmFixture()), ...copyTo("raft", age)));
      assert.match(text, /a copy that no Helm revision has selected/);
      assert.deepEqual(commands, rollBackTo(1));
    });

  it("is not chosen, and neither are the files, if both may have served", async () => {
    const pruned = emptyAfter(helmFixture(), OLD);
    pruned.kube.drop(revisionPath(1));
    for (const [fixture, delivery, volume] of [
      [emptyAfter(helmFixture()), "helm", copyTo("pebbledb", "newer")],
      [emptyAfter(helmFixture(), ["2.4.0", "raft"]), "helm", copyTo("raft", "newer")],
      [emptyAfter(standaloneFixture()), "flux", copyTo("raft", "newer")],
      [pruned, "helm", copyTo("raft", "unchanged")],
      // The release was installed again, on a volume that somebody had migrated by hand.
      [emptyOnPebbleDb(updated(helmFixture(), NEW_ON_PEBBLE)), "helm", copyTo("raft", "unchanged")],
    ] as const) {
      const { text, commands } = await shown(withVolume(fixture, ...volume), { delivery });
      assert.match(text, /cannot tell which of them has your newest secrets/);
      assert.deepEqual(commands, []);
    }
  });

  it("is selected with its folder if it is a Raft store, and the files are unchanged", async () => {
    const fixture = withVolume(emptyAfter(standaloneFixture()), ...copyTo("raft", "unchanged"));
    const { text } = await shown(fixture, { delivery: "flux" });
    assert.match(text, /storage "raft" \{ +path = "\/openbao\/data\/db".*node_id/);
  });
});

describe("the search of the volume", () => {
  it("shows that a Raft store which the user has copied after stage backup is no second store", async () => {
    const fixture = withJournal(updated(helmFixture(), OLD, ["2.4.0", "raft"]), UNTIL_BACKUP);
    fixture.servers["openbao-0"]!.seal["storage_type"] = "raft";
    withVolume(fixture, FILES_AT_ROOT, ["raft", "."], ["copy", ".", "."]);
    assert.equal((await shown(fixture)).state, "available");
  });

  it("does not run for a server on its file storage", async () =>
    assert.deepEqual((await rendered(standaloneFixture()).readState()).volumeStores, {
      known: true,
      value: undefined,
    }));
});
