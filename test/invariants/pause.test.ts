import assert from "node:assert/strict";
import { MIGRATION_METHODS } from "../../components/config/migrationMethod.ts";
import { planSteps } from "../../components/run/plan.ts";
import { setAside } from "../../components/steps/cutover/setAside.ts";
import { finalSnapshot } from "../../components/steps/cutover/finalSnapshot.ts";
import { restore } from "../../components/steps/cutover/restore.ts";
import { init } from "../../components/steps/cutover/init.ts";
import type { Step } from "../../components/run/step.ts";
import { runPhases } from "../../components/steps/runStep.ts";
import { scriptOf } from "../support/fixtures/stepFixtures.ts";
import { StepFixture, RAFT_VALUES, RELEASE } from "../support/fixtures/stepContext.ts";

/** The steps that do not require the pause although their stage does, each with the reason. */
const WITHOUT: Readonly<Record<string, string>> = {
  pause: "begins the pause",
  cutoverInventory: "only reads, before the server is stopped",
  restoredInventory: "only reads",
  reseededInventory: "only reads",
  keyProof: "only reads, before the server is stopped",
  gitKeys: "only writes to Git",
  reseedCheck: "only reads and makes suspended copies of Jobs, before the server is stopped",
  trial: "works on a copy, before the server is stopped",
  compareCutover: "only reads",
  compareVerify: "only reads",
  compareRestarted: "only reads",
  externalSecrets: "only annotates objects that are not part of the release",
  services: "only reads, and tests the audit volumes",
  snapshotDrill: "only reads, and works on a copy",
  fenceFileStorage: "also runs for a migration that has landed",
  restoreIssuer: "writes only through OpenBao's API, and clients cannot wait for that",
  rollbackBegin: "begins the pause again",
  rollbackKey: "only reads, before the server is stopped",
  rollbackInventory: "only reads",
  rollbackTrial: "works on a copy",
  rollbackCompare: "only reads",
  rollbackResume: "ends the pause",
  rollbackFlux: "ends a pause that had to wait for Git",
  rollbackSetAside: "runs after the pause, on volumes that no pod uses",
};

describe("in the stages during which the deployment tool must stay paused (hazard F53),", () => {
  const STAGES = ["cutover", "replicas", "verify", "rollback"];
  const scripts = new Set(
    Object.values(MIGRATION_METHODS)
      .flatMap((method) => planSteps(3, method))
      .filter(({ stage }) => STAGES.includes(stage))
      .map(({ script }) => script),
  );

  for (const script of scripts) {
    it(`step ${script} ${script in WITHOUT ? `does not require the pause, because it ${WITHOUT[script]}` : "declares that it requires the pause"}`, async () => {
      assert.equal((await scriptOf(script)).needsPause ?? false, !(script in WITHOUT));
    });
  }

  it("every step that is listed as not requiring the pause exists in the plan", () => {
    assert.deepEqual(
      Object.keys(WITHOUT).filter((script) => !scripts.has(script)),
      [],
    );
  });
});

describe("if somebody resumes Flux between the stop of the old server and the start of the new store (F53),", () => {
  for (const step of [setAside, finalSnapshot, restore, init] as readonly Step[]) {
    it(`step ${step.id} refuses before it acts`, async () => {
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
