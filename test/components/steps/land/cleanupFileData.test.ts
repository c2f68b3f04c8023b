import assert from "node:assert/strict";
import { cleanupFileData } from "../../../../components/steps/land/cleanupFileData.ts";
import { JOBS, type StepFixture } from "../../../support/fixtures/stepContext.ts";
import { moved } from "../../../support/fixtures/rollbackFixture.ts";
import { findsDone, notDone, refusesToAct } from "../../../support/refuses.ts";
import { fakeServer, peer } from "../../../support/fakes/fakeOpenBao.ts";
import { claimsOfJobs, jobsEnd } from "../../../support/fakes/jobsEnd.ts";

describe("cleanup is refused (hazard F38)", () => {
  const named = (fixture: StepFixture, fileData?: string): StepFixture => {
    if (fileData !== undefined) Object.assign(fixture.context.input, { cleanup: { fileData } });
    return fixture;
  };
  const landed = async (): Promise<StepFixture> => {
    const fixture = await named(moved("cleanup-file-data"), "data-openbao-0").done("resume");
    return fixture.done("compare-verify", { lost: 0, regressed: 0 });
  };

  it("if the config does not name the volume", () =>
    refusesToAct(cleanupFileData, moved("cleanup-file-data"), "F62"));
  it("if the config names another volume", () =>
    refusesToAct(cleanupFileData, named(moved("cleanup-file-data"), "data-openbao-1"), "F62"));
  it("before the migration has landed", () =>
    refusesToAct(cleanupFileData, named(moved("cleanup-file-data"), "data-openbao-0"), "F72"));
  it("if the comparison in stage verify found a lost item", async () => {
    const fixture = await named(moved("cleanup-file-data"), "data-openbao-0").done("resume");
    await refusesToAct(
      cleanupFileData,
      await fixture.done("compare-verify", { lost: 1, regressed: 0 }),
      "F72",
    );
  });
  it("while a node is missing (hazard F43)", async () =>
    refusesToAct(cleanupFileData, await landed(), "F43"));
});

describe("the removal of the old file storage (hazard F38)", () => {
  /** Returns a cluster with three unsealed voters after stage land. */
  async function healthy(): Promise<StepFixture> {
    const fixture = moved("cleanup-file-data").statefulSet(3).threeVoters();
    Object.assign(fixture.context.input, { cleanup: { fileData: "data-openbao-0" } });
    await fixture.done("resume");
    return fixture.done("compare-verify", { lost: 0, regressed: 0 });
  }

  for (const [what, pod, change] of [
    ["there is no leader", 0, { isLeader: false }],
    ["a follower has no vote", 0, { peers: [peer(0), peer(1), peer(2, { voter: false })] }],
    ["a follower does not answer", 2, { up: false }],
    ["a follower is sealed", 1, { seal: { ...fakeServer("raft", "").seal, sealed: true } }],
    ["a follower runs on the old storage", 1, { seal: fakeServer("file", "").seal }],
  ] as const)
    it(`is refused while ${what} (hazard F43)`, async () => {
      const fixture = await healthy();
      Object.assign(fixture.servers[`openbao-${pod}`]!, change);
      await refusesToAct(cleanupFileData, fixture, "F43");
    });

  it("is refused if stage verify found an older version of an entry", async () =>
    refusesToAct(
      cleanupFileData,
      await (await healthy()).done("compare-verify", { lost: 0, regressed: 1 }),
      "F72",
    ));

  it("runs once, on the volume that the config names", async () => {
    const fixture = jobsEnd(await healthy(), 0, { removed: 5 });
    assert.equal((await fixture.run(cleanupFileData)).observed["removed"], 5);
    assert.deepEqual(claimsOfJobs(fixture), ["data-openbao-0"]);
    assert.equal(fixture.kube.peek(`${JOBS}/openbao-raft-cleanup`), undefined);
    fixture.kube.writes.length = 0;
    await findsDone(cleanupFileData, fixture);
  });

  it("says that the downloaded backup still has the old store", async () => {
    const fixture = jobsEnd(await healthy(), 0, { removed: 5 });
    await fixture.done("backup-file", { file: "openbao-backup.tar.gz" });
    await fixture.run(cleanupFileData);
    assert.match(fixture.said.join("\n"), /the backup "openbao-backup.tar.gz" still has the old store/);
  });

  for (const [what, exitCode, facts, removed] of [
    ["is empty", 29, { problem: "no-manifest" }, 0],
    ["is a clone of the old one", 0, { removed: 5 }, 5],
  ] as const)
    it(`is done if the volume of openbao-0 was replaced by one that ${what}`, async () => {
      const fixture = jobsEnd(await (await healthy()).done("stop"), exitCode, facts);
      const metadata = { creationTimestamp: new Date(Date.now() + 60_000).toISOString() };
      fixture.kube.put("/api/v1/namespaces/openbao/persistentvolumeclaims/data-openbao-0", { metadata });
      assert.equal((await fixture.run(cleanupFileData)).observed["removed"], removed);
      assert.equal(fixture.kube.peek(`${JOBS}/openbao-raft-cleanup`), undefined);
    });

  for (const [exitCode, cause, says] of [
    [24, "files could not be removed", /files could not be removed.*\[F88\]/],
    [28, "the volume has no Raft store", /no Raft store beside the old store.*\[F88\]/],
    [29, "the list of the migrated files is missing", /no list of the files that were migrated.*\[F88\]/],
  ] as const)
    it(`is not recorded as done if its Job exits with ${exitCode} because ${cause}`, async () =>
      notDone(cleanupFileData, jobsEnd(await healthy(), exitCode, { problem: "x" }), says));
});
