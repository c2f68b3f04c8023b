import assert from "node:assert/strict";
import { otherWayRefusal } from "../../../../components/run/rollbackState";
import { rollbackSwap } from "../../../../components/steps/rollback/rollbackSwap";
import { runPhases } from "../../../../components/steps/runStep";
import { moved, noServer } from "../../../support/fixtures/rollbackFixture";
import { JOBS, SCALE, type StepFixture } from "../../../support/fixtures/stepContext";
import { jobsEnd } from "../../../support/jobsEnd";

async function stopped(exitCode: number, facts: object): Promise<StepFixture> {
  const fixture = await moved("rollback-swap").wrote("rollback-begin", "act", { way: "keep-writes" });
  fixture.kube.onWrite(({ path }) => path === SCALE && void fixture.pod0("rev-1").onRaft());
  return jobsEnd(noServer(fixture), exitCode, facts);
}

const swap = (fixture: StepFixture) => runPhases(rollbackSwap, fixture.with({ way: "keep-writes" }));

describe("step rollback-swap where the writes are kept (hazard F67)", () => {
  it("has its Job carry them back", async () => {
    const fixture = await stopped(0, { kept: 7 });
    assert.equal((await swap(fixture)).observed["kept"], 7);
    assert.match(JSON.stringify(fixture.kube.writesTo(JOBS, "create")), /"KEEP_WRITES","value":"yes"/);
  });

  it("lets Raft serve again where they cannot go back, and leaves the way to one node open", async () => {
    const fixture = await stopped(21, { problem: "unfit-name" });
    await assert.rejects(swap(fixture), /cannot hold.*openbao-0 serves from Raft again.*--one-node \[F67\]/);
    assert.equal(otherWayRefusal(await fixture.context.journal.entries(), "one-node"), undefined);
  });

  it("starts no server after a Job that was killed: it may have moved files", async () => {
    const fixture = await stopped(137, {});
    await assert.rejects(swap(fixture), /was killed/);
    assert.deepEqual(fixture.kube.writesTo(SCALE, "mergePatch"), []);
    assert.match(otherWayRefusal(await fixture.context.journal.entries(), "one-node") ?? "", /Let it end/);
  });

  it("starts no server on values that say file storage already", async () => {
    const fixture = (await stopped(24, { problem: "no-space" })).rendered("file");
    await assert.rejects(swap(fixture), /Nothing was moved, and the server is stopped.*\[F33\]/);
    assert.deepEqual(fixture.kube.writesTo(SCALE, "mergePatch"), []);
  });
});
