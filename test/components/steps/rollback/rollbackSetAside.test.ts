import assert from "node:assert/strict";
import { rollbackSetAside } from "../../../../components/steps/rollback/rollbackSetAside.ts";
import { StepFixture } from "../../../support/fixtures/stepContext.ts";
import { jobsEnd, claimsOfJobs } from "../../../support/fakes/jobsEnd.ts";
import { CLAIM, moved, OLD_VALUES } from "../../../support/fixtures/rollbackFixture.ts";
import { findsDone, refusesToAct } from "../../../support/refuses.ts";
import { resultOf } from "../../../../components/run/state/readState.ts";

describe("the Job of step rollback-set-aside", () => {
  it("runs on the follower's own volume, and the claim's UID is recorded in the journal (hazard I33)", async () => {
    const fixture = jobsEnd(new StepFixture("rollback-set-aside-1").release(OLD_VALUES), 0, { moved: 2 });
    fixture.kube.put(CLAIM, { metadata: { name: "data-openbao-1", uid: "u1" } });
    await fixture.run(rollbackSetAside);
    assert.deepEqual(claimsOfJobs(fixture), ["data-openbao-1"]);
    assert.equal((await resultOf(fixture.context, "rollback-set-aside-1"))?.observed["claimUid"], "u1");
    fixture.kube.writes.length = 0;
    await findsDone(rollbackSetAside, fixture);
  });
});

describe("a follower's old volume after a rollback (hazard I33)", () => {
  it("is not touched while its pod exists or may start", async () => {
    const back = () => new StepFixture("rollback-set-aside-1").release(OLD_VALUES);
    for (const fixture of [back().pod("openbao-1"), back().statefulSet(2)]) {
      fixture.kube.put(CLAIM, { metadata: { name: "data-openbao-1", uid: "u1" } });
      fixture.kube.writes.length = 0;
      await refusesToAct(rollbackSetAside, fixture, "F22");
    }
  });

  it("gets no Job if the follower never had a volume", () =>
    findsDone(rollbackSetAside, new StepFixture("rollback-set-aside-1").release(OLD_VALUES)));

  it("is not touched while the server is on Raft", async () => {
    const fixture = moved("rollback-set-aside-1");
    fixture.kube.put(CLAIM, { metadata: { name: "data-openbao-1", uid: "u1" } });
    await refusesToAct(rollbackSetAside, fixture, "F22");
  });
});
