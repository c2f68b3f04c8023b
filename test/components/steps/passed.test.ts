import assert from "node:assert/strict";
import { Journal, readJournalRun } from "../../../components/cluster/journal.ts";
import { buildEvidence } from "../../../components/run/evidence/evidence.ts";
import { runPhases } from "../../../components/steps/runStep.ts";
import type { AnyContext } from "../../../components/run/step.ts";
import { stepsForConfig, planSteps } from "../../../components/run/plan.ts";
import { passed } from "../../../components/steps/passed.ts";
import { StagePassed } from "../../../components/stages/stagePassed.ts";
import { STEP_INPUT } from "../../../components/run/stepInput.ts";
import type { Stage } from "../../../components/config/configSchema.ts";
import { type MethodName, MIGRATION_METHODS } from "../../../components/config/migrationMethod.ts";
import { PLAN } from "../../support/fixtures/evidenceBuilder.ts";
import { recordResources } from "../../support/program/recordResources.ts";
import { configOf } from "../../support/fixtures/gateFixture.ts";
import { SECRETS, StepFixture } from "../../support/fixtures/stepContext.ts";
import type { AnyInput } from "../../support/fixtures/stepInputs.ts";

const NS = "openbao";

/**
 * Returns the context of the step that records `stage` as passed, with a journal of the planned program
 * version.
 */
function stepOf(fixture: StepFixture, stage: Stage, plan = PLAN): AnyContext {
  const journal = new Journal(fixture.kube, NS, "tester", PLAN.program);
  const input = { ...fixture.context.input, step: `passed-${stage}`, plan, stageSteps: idsOf(stage) };
  return { ...fixture.threeVoters().context, journal, input };
}

/** Returns the ids of a stage's steps, by default for the default config. */
function idsOf(stage: Stage, config = configOf()): string[] {
  return stepsForConfig(config)
    .filter((step) => step.stage === stage)
    .map(({ id }) => id);
}

async function carryOut(
  fixture: StepFixture,
  stage: Stage,
  program = PLAN.program,
  leave?: string,
): Promise<void> {
  const journal = new Journal(fixture.kube, NS, "tester", program);
  for (const id of idsOf(stage).filter((one) => one !== leave)) {
    await journal.append({ step: id, beat: "act", observed: {} });
    await journal.append({ step: id, beat: "done", observed: {} });
  }
}

async function evidenceIn(fixture: StepFixture) {
  const run = await readJournalRun(fixture.kube, NS);
  return buildEvidence(run!);
}

describe("step passed-STAGE", () => {
  it("records that the stage was passed, with its plan and the journal's uid, and writes nothing the second time", async () => {
    const fixture = new StepFixture("passed-network");
    await carryOut(fixture, "network");
    assert.equal((await runPhases(passed, stepOf(fixture, "network"))).result, "done");
    const { runId, stages } = await evidenceIn(fixture);
    assert.equal(runId, (await readJournalRun(fixture.kube, NS))?.id);
    assert.deepEqual(stages.network?.plan, PLAN);
    const writes = fixture.kube.writes.length;
    assert.equal((await runPhases(passed, stepOf(fixture, "network"))).result, "already-done");
    assert.equal(fixture.kube.writes.length, writes);
  });

  it("yields evidence of all six stages if it runs after each of them", async () => {
    const fixture = new StepFixture("passed-network");
    for (const stage of ["network", "backup", "cutover", "replicas", "verify", "land"] as const) {
      await carryOut(fixture, stage);
      await runPhases(passed, stepOf(fixture, stage));
    }
    assert.equal(Object.keys((await evidenceIn(fixture)).stages).length, 6);
  });

  for (const [steps, isKept] of [
    [["resume"], false],
    [["resume", "inventory-harden", "compare-hardened"], false],
    [["resume", "inventory-harden", "compare-hardened", "inventory-harden"], true],
    [["resume", "inventory-harden"], true],
    [["pause"], true],
  ] as const)
    it(`${isKept ? "keeps" : "removes"} the inventories in stage harden if the journal records these steps as done, in this order: ${steps.join(", ")}`, async () => {
      const fixture = new StepFixture("passed-harden");
      const path = `${SECRETS}/openbao-raft-migration-inventory-harden`;
      fixture.kube.put(path, {});
      for (const step of steps) await fixture.done(step);
      await passed.act(stepOf(fixture, "harden"));
      assert.equal(fixture.kube.peek(path) !== undefined, isKept);
    });

  it("records no evidence, but does not fail, if a step of the stage was not done", async () => {
    const fixture = new StepFixture("passed-backup");
    await carryOut(fixture, "backup", PLAN.program, "file-copy");
    const { result, observed } = await runPhases(passed, stepOf(fixture, "backup"));
    assert.deepEqual([result, observed["why"]], ["already-done", "step file-copy was not done in this run"]);
    assert.deepEqual((await evidenceIn(fixture)).stages, {});
  });

  it("records no evidence of a stage that another version of the program ran (F66)", async () => {
    const fixture = new StepFixture("passed-backup");
    await carryOut(fixture, "backup", "q".repeat(64));
    await runPhases(passed, stepOf(fixture, "backup"));
    assert.deepEqual((await evidenceIn(fixture)).stages, {});
  });

  it("keeps the recorded evidence unchanged if it runs again with another chart version (F64)", async () => {
    const fixture = new StepFixture("passed-backup");
    await carryOut(fixture, "backup");
    await runPhases(passed, stepOf(fixture, "backup"));
    const other = { ...PLAN, chart: "openbao 9.9.9" };
    assert.equal((await runPhases(passed, stepOf(fixture, "backup", other))).result, "already-done");
    assert.equal((await evidenceIn(fixture)).stages.backup?.plan.chart, PLAN.chart);
  });

  it("records no evidence and writes nothing if there is no journal (F5)", async () => {
    const fixture = new StepFixture("passed-network");
    const { result, observed } = await runPhases(passed, stepOf(fixture, "network"));
    assert.deepEqual([result, observed["evidence"]], ["already-done", "none"]);
    assert.deepEqual(fixture.kube.writes, []);
  });

  for (const [talos, steps] of [
    [undefined, ["network-probe"]],
    [{ nodeSubnets: ["10.0.0.0/24"], nodes: ["10.0.0.1"] }, ["talos-firewall", "network-probe"]],
  ] as const) {
    it(`requires exactly the steps that the config selects for stage network, which ${talos === undefined ? "without" : "with"} the setting talos are: ${steps.join(", ")} (F64)`, async () => {
      const config = configOf(talos === undefined ? {} : { talos });
      const seen = await recordResources(
        false,
        () => new StagePassed("network-passed", { stage: "network", config, plan: PLAN }),
      );
      const { inputs } = seen.find(({ type }) => type === "command:local:Command")!;
      const environment = inputs["environment"] as Record<string, string>;
      const { stageSteps } = JSON.parse(environment[STEP_INPUT]!) as AnyInput;
      assert.deepEqual(stageSteps, steps);
      assert.deepEqual(stageSteps, idsOf("network", config));
    });
  }
});

describe("the evidence that stage cutover was passed (F64)", () => {
  it("is recorded only if the steps of the configured migration method were done, and not those of another method", async () => {
    const fixture = new StepFixture("passed-cutover");
    const journal = new Journal(fixture.kube, "openbao", "tester", PLAN.program);
    const stepsOf = (method: MethodName) =>
      planSteps(3, MIGRATION_METHODS[method])
        .filter(({ stage, script }) => stage === "cutover" && script !== "passed")
        .map(({ id }) => id);
    for (const id of stepsOf("none")) {
      await journal.append({ step: id, beat: "act", observed: {} });
      await journal.append({ step: id, beat: "done", observed: {} });
    }
    const { input } = fixture.context;
    const context = {
      ...fixture.context,
      journal,
      input: { ...input, plan: PLAN, stageSteps: stepsOf("migrate") },
    };
    assert.match(String((await runPhases(passed, context)).observed["why"]), /step \S+ was not done/);
    const own = { ...context, input: { ...context.input, stageSteps: stepsOf("none") } };
    assert.equal((await runPhases(passed, own)).result, "done");
    const run = await readJournalRun(fixture.kube, "openbao");
    assert.ok(buildEvidence(run!).stages.cutover !== undefined);
  });
});
