import assert from "node:assert/strict";
import { fenceFileStorage } from "../../../../components/steps/cutover/fenceFileStorage.ts";
import { JOBS, RAFT_VALUES, StepFixture } from "../../../support/fixtures/stepContext.ts";
import { jobsEnd } from "../../../support/fakes/jobsEnd.ts";

describe("step fence-file-storage (hazards I1, F68)", () => {
  it("writes the fence file for a migration that an earlier version has landed, and finds nothing to do the second time", async () => {
    const fixture = await new StepFixture("fence-file-storage").release(RAFT_VALUES).onRaft().done("resume");
    jobsEnd(fixture, 0, {});
    assert.equal((await fixture.run(fenceFileStorage)).result, "done");
    assert.match(JSON.stringify(fixture.kube.peek(`${JOBS}/openbao-raft-guard`)), /"GUARD","value":"file"/);
    assert.equal((await fixture.run(fenceFileStorage)).result, "already-done");
  });

  it("does not write the fence file while a server still uses the file storage", async () => {
    const fixture = new StepFixture("fence-file-storage");
    await assert.rejects(fixture.run(fenceFileStorage), /does not run on Raft/);
    assert.deepEqual(fixture.kube.writes, []);
  });
});
