import { join } from "node:path";
import { tmpdir } from "node:os";
import assert from "node:assert/strict";
import type { V1Job } from "@kubernetes/client-node";
import { finalSnapshot } from "../../../../../components/steps/cutover/finalSnapshot";
import type { AnyContext } from "../../../../../components/run/step";
import { runPhases } from "../../../../../components/steps/runStep";
import { StepFixture, RAFT_VALUES, JOBS, pausedOnRaft } from "../../../../support/fixtures/stepContext";
import { refusesToAct, refuses } from "../../../../support/refuses";
import { tempFolder } from "../../../../support/tempFolder";

/** The cluster at step final-snapshot; stage backup's snapshot has the given facts. */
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

describe("step final-snapshot refuses before it writes", () => {
  it("final-snapshot: the server runs and takes writes (F22)", () =>
    refusesToAct(finalSnapshot, pausedOnRaft("final-snapshot"), "F22", "restore"));
});

describe("the copy that step final-snapshot starts (F17)", () => {
  it("lies on the node's disk: Raft's files may be far larger than the state that is known", async () => {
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

describe("a snapshot's folder that cannot be written (F65)", () => {
  const folder = tempFolder("snapshot-folder");

  it("stops step final-snapshot before its Job: no second OpenBao is left behind", async () => {
    const { fixture, context } = await stopped(join(folder, "none", "a.snap"));
    await refuses(runPhases(finalSnapshot, context), "F65");
    assert.deepEqual(fixture.kube.writesTo(JOBS), []);
  });
});
