import assert from "node:assert/strict";
import { MIGRATION_METHODS } from "../../components/config/migrationMethod";
import { planSteps } from "../../components/run/plan";
import { setAside } from "../../components/steps/cutover/setAside";
import { finalSnapshot } from "../../components/steps/cutover/finalSnapshot";
import { restore } from "../../components/steps/cutover/restore";
import { init } from "../../components/steps/cutover/init";
import type { Step } from "../../components/run/step";
import { runPhases } from "../../components/steps/runStep";
import { scriptOf } from "../support/fixtures/stepFixtures";
import { StepFixture, RAFT_VALUES, RELEASE } from "../support/fixtures/stepContext";

/** Steps of the stages in which the pause holds that do without it, each with the reason. */
const WITHOUT: Readonly<Record<string, string>> = {
  pause: "makes it",
  cutoverInventory: "reads, before the stop",
  restoredInventory: "reads",
  reseededInventory: "reads",
  keyProof: "reads, before the stop",
  gitKeys: "writes into Git alone",
  reseedCheck: "reads, and copies Jobs that never run, before the stop",
  trial: "works on a copy, before the stop",
  compareCutover: "reads",
  compareVerify: "reads",
  compareRestarted: "reads",
  externalSecrets: "annotates what Flux does not apply by the HelmRelease",
  services: "reads, and tries the audit volumes",
  snapshotDrill: "reads, and works on a copy",
  fenceFileStorage: "also runs for a move that has landed",
  restoreIssuer: "writes only through OpenBao's API, and clients cannot wait for that",
  rollbackBegin: "makes it anew",
  rollbackKey: "reads, before the stop",
  rollbackInventory: "reads",
  rollbackTrial: "works on a copy",
  rollbackCompare: "reads",
  rollbackResume: "ends it",
  rollbackFlux: "ends it, where that had to wait",
  rollbackSetAside: "comes after it, on volumes that no pod has",
};

describe("the steps of the stages in which the pause holds (hazard F53)", () => {
  const STAGES = ["cutover", "replicas", "verify", "rollback"];
  const scripts = new Set(
    Object.values(MIGRATION_METHODS)
      .flatMap((method) => planSteps(3, method))
      .filter(({ stage }) => STAGES.includes(stage))
      .map(({ script }) => script),
  );

  for (const script of scripts) {
    it(`${script} ${script in WITHOUT ? `needs no pause: it ${WITHOUT[script]}` : "is watched"}`, async () => {
      assert.equal((await scriptOf(script)).needsPause ?? false, !(script in WITHOUT));
    });
  }

  it("are all that is named here", () => {
    assert.deepEqual(
      Object.keys(WITHOUT).filter((script) => !scripts.has(script)),
      [],
    );
  });
});

describe("steps between the stop and the new store hold when somebody resumes Flux (F53)", () => {
  for (const step of [setAside, finalSnapshot, restore, init] as readonly Step[]) {
    it(`${step.id} does not act`, async () => {
      const fixture = new StepFixture(step.id).release(RAFT_VALUES, true).stopped();
      await fixture.done("final-snapshot", { file: "/nowhere/source.snap" });
      fixture.kube.put(RELEASE, {
        metadata: { name: "openbao", namespace: "openbao" },
        spec: { values: RAFT_VALUES },
      });
      let acted = false;
      const todo: Step = {
        ...step,
        observe: () => Promise.resolve({ state: "todo", observed: {} }),
        act: () => {
          acted = true;
          return Promise.resolve();
        },
      };
      await assert.rejects(runPhases(todo, fixture.on("restore")), /somebody resumed .*\[F53\]/);
      assert.equal(acted, false);
    });
  }
});
