import assert from "node:assert/strict";
import { readdirSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { randomBytes } from "node:crypto";
import { JOURNAL_NAME } from "../../../../components/cluster/journal.ts";
import { runPhases } from "../../../../components/steps/runStep.ts";
import type { AnyContext } from "../../../../components/run/step.ts";
import { snapshot } from "../../../../components/steps/backup/snapshot.ts";
import { digestOf } from "../../../../components/openbao/snapshot/snapshotTransfer.ts";
import { provenKey } from "../../../../components/server/unseal/provenKey.ts";
import { packed, SNAPSHOT_KEY, snapshotParts } from "../../../support/fixtures/snapshotFile.ts";
import { StepFixture } from "../../../support/fixtures/stepContext.ts";
import { refuses, refusesToAct } from "../../../support/refuses.ts";
import { tempFolder } from "../../../support/tempFolder.ts";
import { prints } from "../../../support/printed.ts";
import { concealedKeys } from "../../../support/fixtures/concealedKeys.ts";
import { resultOf } from "../../../../components/run/state/readState.ts";

/** Writes a snapshot that was taken at `taken`, in milliseconds since 1970. */
function writeSnapshot(file: string, taken: number): void {
  const parts = snapshotParts();
  for (const member of parts.members) member.modified = Math.floor(taken / 1000);
  writeFileSync(file, packed(parts));
}

describe("step snapshot, when the user replaces the given snapshot file with a newer one (F30)", () => {
  let folder = "";
  let fixture: StepFixture;
  beforeEach(() => {
    folder = tempFolder("snapshot-newer");
    fixture = new StepFixture("snapshot").onRaft();
  });

  /** Writes a snapshot with unique content under this name, and runs the step with a config that names it. */
  function run(name: string) {
    const file = join(folder, name);
    writeSnapshot(file, Date.now());
    const context = fixture.on("restore-file", { snapshot: { file, from: "file", maxAgeHours: 24 } });
    const keys = () =>
      Promise.resolve(concealedKeys({ unsealKey: SNAPSHOT_KEY.toString("base64"), rootToken: "test-token" }));
    return runPhases(snapshot, { ...context, keys });
  }

  for (const next of ["newer.snap", "first.snap"])
    it(`reads and records the newer snapshot if its file has ${next === "first.snap" ? "the same" : "another"} name`, async () => {
      const first = await run("first.snap");
      const newer = await run(next);
      assert.equal(newer.result, "done");
      assert.equal(newer.observed["file"], join(folder, next));
      assert.notEqual(newer.observed["sha256"], first.observed["sha256"]);
      const noted = await resultOf(fixture.context, "snapshot");
      assert.equal(noted?.observed["sha256"], newer.observed["sha256"]);
    });
});

describe("an existing file at the path where step snapshot would save the source's snapshot (F30)", () => {
  let folder = "";
  let file = "";
  let fixture: StepFixture;
  beforeEach(() => {
    folder = tempFolder("snapshot-there");
    file = join(folder, "a.snap");
    writeSnapshot(file, Date.now());
    fixture = new StepFixture("snapshot").onRaft();
    delete fixture.servers["openbao-0"]!.peers;
  });

  function run(unsealKey = SNAPSHOT_KEY.toString("base64")) {
    const context = fixture.on("none", { snapshot: { file, from: "source", maxAgeHours: 24 } });
    const keys = () => Promise.resolve(concealedKeys({ unsealKey, rootToken: "test-token" }));
    return runPhases(snapshot, { ...context, keys });
  }

  const peers = () => {
    const peer = { node_id: "openbao-0", address: "openbao-0:8201", leader: true, voter: true };
    fixture.servers["openbao-0"]!.peers = [peer];
  };
  /** Records that a run began this step and was then killed. */
  const acted = () => fixture.wrote("snapshot", "act", { file, clock: new Date().toISOString() });
  const written = (secondsAgo: number) => {
    const at = Date.now() / 1000 - secondsAgo;
    utimesSync(file, at, at);
  };

  async function refused(): Promise<void> {
    await refuses(run(), "F87", /Move the file away/);
  }

  it(
    "is refused if no run of this step wrote it, even though it is intact, recent and matches the stored key",
    refused,
  );

  it("is refused if it is older than the last run of this step", async () => {
    written(60);
    await acted();
    await refused();
  });

  it("is accepted if a run wrote it and was killed before recording that, even after a second interrupted run", async () => {
    await acted();
    written(0);
    // The server does not report its peers, so this run also fails before it records its result.
    await assert.rejects(run(), /Raft configuration/);
    written(60);
    peers();
    assert.equal((await run()).result, "done");
  });

  it("is kept under another name, and is not used, if it is from a migration that was rolled back", async () => {
    const sha256 = await digestOf(file);
    await fixture.wrote("snapshot", "done", { file, sha256, peers: 1 });
    await fixture.wrote("rollback-resume", "done", {});
    // The fake server has no snapshot to send.
    await assert.rejects(run());
    assert.deepEqual(readdirSync(folder), [`a.snap.before-${sha256.slice(0, 8)}`]);
  });

  it("is refused if an earlier run only read it for a restore from a file", async () => {
    await fixture.wrote("snapshot", "act", { file, from: "file", clock: new Date().toISOString() });
    await fixture.done("snapshot", { file });
    await refused();
  });

  it("is refused after a rekey of the source, with the advice to move the file away and leave the key Secret unchanged (F26)", async () => {
    await acted();
    written(0);
    peers();
    assert.equal((await run()).result, "done");
    await assert.rejects(
      run("0d".repeat(32)),
      prints(/\[F26\]\n[^]*leave the Secret as it is.*\nMove ".*a\.snap" away\.$/),
    );
  });

  it("is accepted from a killed run even if the journal's times are ahead of this machine's clock (F60)", async () => {
    const time = new Date(Date.now() + 600_000).toISOString();
    const ahead = { time, holder: "another", step: "inventory-backup", beat: "done", observed: {} };
    fixture.kube.put(`/api/v1/namespaces/openbao/configmaps/${JOURNAL_NAME}`, {
      data: { [`${time.replaceAll(":", "")}.0.inventory-backup.done`]: JSON.stringify(ahead) },
    });
    await acted();
    written(0);
    await assert.rejects(run(), /Raft configuration/);
  });
});

describe("step snapshot", () => {
  it("refuses a source on file storage, which has no snapshots, before it writes anything (H2)", () => {
    const fixture = new StepFixture("snapshot");
    const file = { file: "/nowhere/x.snap", from: "source" as const, maxAgeHours: 24 };
    return refusesToAct(snapshot, fixture, "H2", "none", { snapshot: file });
  });
});

describe("step snapshot, with a snapshot file that the user provides", () => {
  const folder = tempFolder("snapshot-step");
  const file = join(folder, "one.snap");

  function context(fixture: StepFixture, key: string, maxAgeHours: number): AnyContext {
    const ctx = fixture.on("restore-file", { snapshot: { file, from: "file", maxAgeHours } });
    return { ...ctx, keys: () => Promise.resolve(concealedKeys({ unsealKey: key, rootToken: "t" })) };
  }

  /**
   * Asserts a refusal. The step reads the file in its `act` phase, so it may write to the journal, but
   * nowhere else.
   */
  async function refusesFile(fixture: StepFixture, key: string, maxAgeHours: number, hazard: string) {
    await refuses(runPhases(snapshot, context(fixture, key, maxAgeHours)), hazard);
    for (const { path } of fixture.kube.writes) assert.match(path, /\/configmaps(\/[\w-]+-journal)?$/);
  }

  it("accepts a snapshot that is intact and recent, and that the stored key opens", async () => {
    writeFileSync(file, packed(snapshotParts()));
    const fixture = new StepFixture("snapshot");
    const { observed } = await runPhases(snapshot, context(fixture, SNAPSHOT_KEY.toString("base64"), 8760));
    assert.equal(observed["keyProved"], true);
    assert.equal(observed["stateBytes"], 4096);
    await provenKey(context(fixture, SNAPSHOT_KEY.toString("base64"), 8760));
    const other = context(fixture, randomBytes(32).toString("base64"), 8760);
    await assert.rejects(provenKey(other), /\[F26\]$/);
  });

  it("refuses a snapshot of another cluster (F29)", () => {
    writeFileSync(file, packed(snapshotParts()));
    const fixture = new StepFixture("snapshot");
    return refusesFile(fixture, randomBytes(32).toString("base64"), 8760, "F29");
  });

  it("refuses a snapshot that is too old (F30)", () => {
    writeSnapshot(file, 1_600_000_000_000);
    const fixture = new StepFixture("snapshot");
    return refusesFile(fixture, SNAPSHOT_KEY.toString("base64"), 24, "F30");
  });

  it("measures the snapshot's age at the time when the old store was set aside, because nobody has written since (F30)", async () => {
    const hoursAgo = (hours: number) => Date.now() - hours * 3_600_000;
    writeSnapshot(file, hoursAgo(40));
    const fixture = new StepFixture("snapshot");
    const time = new Date(hoursAgo(20)).toISOString();
    const aside = { time, holder: "tester", step: "set-aside", beat: "done", observed: {} };
    fixture.kube.put(`/api/v1/namespaces/openbao/configmaps/${JOURNAL_NAME}`, {
      data: { [`${time.replaceAll(":", "")}.0.set-aside.done`]: JSON.stringify(aside) },
    });
    const key = SNAPSHOT_KEY.toString("base64");
    await refusesFile(fixture, key, 10, "F30");
    assert.equal((await runPhases(snapshot, context(fixture, key, 24))).result, "done");
  });

  it("refuses a truncated snapshot (F28)", () => {
    writeFileSync(file, packed(snapshotParts()).subarray(0, 900));
    const fixture = new StepFixture("snapshot");
    return refusesFile(fixture, SNAPSHOT_KEY.toString("base64"), 8760, "F28");
  });

  it("refuses if the file does not exist (F85)", () => {
    rmSync(file);
    const fixture = new StepFixture("snapshot");
    return refusesFile(fixture, SNAPSHOT_KEY.toString("base64"), 24, "F85");
  });
});
