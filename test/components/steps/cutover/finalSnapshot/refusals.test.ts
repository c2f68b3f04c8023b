import { join } from "node:path";
import { tmpdir } from "node:os";
import assert from "node:assert/strict";
import type { V1Job } from "@kubernetes/client-node";
import { finalSnapshot } from "../../../../../components/steps/cutover/finalSnapshot.ts";
import type { AnyContext } from "../../../../../components/run/step.ts";
import { runPhases } from "../../../../../components/steps/runStep.ts";
import { StepFixture, RAFT_VALUES, JOBS, pausedOnRaft } from "../../../../support/fixtures/stepContext.ts";
import { refusesToAct, refuses } from "../../../../support/refuses.ts";
import { tempFolder } from "../../../../support/tempFolder.ts";

/**
 * Returns the cluster at step final-snapshot. The journal records `facts` about the snapshot of stage backup.
 */
async function stopped(
  file: string,
  facts: object = {},
): Promise<{ fixture: StepFixture; context: AnyContext }> {
  const fixture = new StepFixture("final-snapshot").release(RAFT_VALUES, true).rendered("raft");
  fixture.stopped();
  await fixture.done("snapshot", {
    nodeId: "openbao-0",
    address: "openbao-0.openbao-internal:8201",
    ...facts,
  });
  return { fixture, context: fixture.on("restore", { snapshot: { file, from: "source", maxAgeHours: 24 } }) };
}

describe("step final-snapshot refuses before it writes anything", () => {
  it("if the server is still running and accepts writes (F22)", () =>
    refusesToAct(finalSnapshot, pausedOnRaft("final-snapshot"), "F22", "restore"));
});

describe("the copy of the store that step final-snapshot makes (F17)", () => {
  it("is on the node's disk even for a small snapshot, because Raft's files may be far larger than the snapshot", async () => {
    const { fixture, context } = await stopped(join(tmpdir(), "never-written.snap"), { stateBytes: 1000 });
    fixture.kube.onWrite(({ verb, path }) => {
      if (verb === "create" && path.endsWith("/jobs")) throw new Error("enough seen");
    });
    await assert.rejects(runPhases(finalSnapshot, context), /enough seen/);
    const job = fixture.kube.writes.find(({ verb, path }) => verb === "create" && path.endsWith("/jobs"));
    const { volumes } = (job?.body as V1Job).spec!.template.spec!;
    assert.deepEqual(volumes?.find(({ name }) => name === "work")?.emptyDir, {});
  });
});

describe("step final-snapshot, if the snapshot's folder is not writable (F65),", () => {
  const folder = tempFolder("snapshot-folder");

  it("refuses before it creates its Job, so that no test server is left running", async () => {
    const { fixture, context } = await stopped(join(folder, "none", "a.snap"));
    await refuses(runPhases(finalSnapshot, context), "F65");
    assert.deepEqual(fixture.kube.writesTo(JOBS), []);
  });
});
