import assert from "node:assert/strict";
import * as pulumi from "@pulumi/pulumi";
import { CleanupStage } from "../../../components/stages/cleanupStage";
import { RollbackStage } from "../../../components/stages/rollbackStage";
import { exportAfter } from "../../../components/stages/stackOutputs";
import { stageName } from "../../../components/run/rollbackState";
import { stepsForConfig } from "../../../components/run/plan";
import { configOf } from "../../support/fixtures/gateFixture";

describe("the stages of the way back and of cleanup", () => {
  const made: { type: string; name: string; inputs: Record<string, unknown> }[] = [];

  before(async () => {
    await pulumi.runtime.setMocks({
      newResource: ({ type, name, inputs }) => {
        made.push({ type, name, inputs: inputs as Record<string, unknown> });
        return { id: name, state: inputs as Record<string, unknown> };
      },
      call: () => ({}),
    });
  });
  beforeEach(() => (made.length = 0));

  const commands = () => made.filter(({ type }) => type === "command:local:Command");
  /** Registration goes on behind the constructor: bounded, until so many Commands are there. */
  const settle = async (count: number): Promise<void> => {
    const end = Date.now() + 10_000;
    while (commands().length < count && Date.now() < end) await new Promise((next) => setImmediate(next));
  };

  it("a rollback makes its steps in the plan's order, and no object of the cluster", async () => {
    const config = configOf({ rollback: true, git: { checkout: "x", helmRelease: "y" } });
    new RollbackStage("rollback", { config });
    const plan = stepsForConfig(config).filter((step) => step.stage === "rollback");
    await settle(plan.length);
    assert.deepEqual(
      commands().map(({ name }) => name),
      plan.map((step) => `rollback-${step.id}`),
    );
    assert.deepEqual(
      made.filter(({ type }) => type.startsWith("kubernetes:")),
      [],
    );
    for (const { inputs } of commands()) {
      // Removing the resource must never act; a changed input runs the step again, which finds itself done.
      assert.deepEqual(
        [inputs["delete"], inputs["update"], inputs["triggers"]],
        [undefined, undefined, undefined],
      );
    }
  });

  it("an update gives its final outputs only after the last step of a rollback, so that they follow the early ones", async () => {
    const config = configOf({ rollback: true });
    const outputs = exportAfter(new RollbackStage("rollback", { config }).finished, "final");
    const stepsBefore = await new Promise((resolve) =>
      pulumi.output(outputs).apply(() => resolve(commands().length)),
    );
    assert.equal(stepsBefore, stepsForConfig(config).filter((step) => step.stage === "rollback").length);
  });

  it("the final outputs of a rollback do not become secret, which would violate the saved plan", async () =>
    assert.equal(await pulumi.isSecret(pulumi.output(exportAfter(pulumi.secret("result"), "final"))), false));

  it("a rollback after a new try runs each step again, though an earlier one is in Pulumi's state (hazard F67)", async () => {
    const inputs: unknown[] = [];
    const count = stepsForConfig(configOf({ rollback: true })).filter(
      (step) => step.stage === "rollback",
    ).length;
    for (const movedAt of ["2026-11-24T08:00:00Z", "2026-11-24T09:00:00Z"]) {
      made.length = 0;
      new RollbackStage("rollback", { config: configOf({ rollback: true }), attemptTime: movedAt });
      await settle(count);
      inputs.push(...commands().map((one) => JSON.stringify(one.inputs["environment"])));
    }
    assert.equal(new Set(inputs).size, 2 * count);
  });

  it("the stages of a new try have new names: a rollback that failed after its end has left the old ones as done (hazard F67)", () => {
    const entry = (step: string, kind: "act" | "done") => ({
      time: "",
      holder: "me",
      step,
      beat: kind,
      observed: {},
    });
    const once = [entry("carry", "done"), entry("rollback-resume", "act"), entry("rollback-resume", "done")];
    assert.equal(stageName("cutover", []), "cutover");
    assert.equal(stageName("cutover", once.slice(0, 2)), "cutover");
    assert.equal(stageName("cutover", once), "cutover-try-2");
    assert.equal(stageName("cutover", [...once, ...once]), "cutover-try-3");
  });

  it("a rollback stops the server before any file is moved", () => {
    const plan = stepsForConfig(configOf({ rollback: true })).filter((step) => step.stage === "rollback");
    const ids = plan.map((step) => step.id);
    assert.ok(ids.indexOf("rollback-stop") < ids.indexOf("rollback-swap"));
    assert.ok(ids.indexOf("rollback-swap") < ids.indexOf("rollback-values"));
    assert.ok(ids.indexOf("rollback-compare") < ids.indexOf("rollback-resume"));
  });

  it("cleanup hands the volume's name to its step, which others do not get", async () => {
    const git = { checkout: "x", helmRelease: "y" };
    new CleanupStage("cleanup", {
      config: configOf({ stage: "land", git, cleanup: { fileData: "data-openbao-0" } }),
    });
    await settle(1);
    assert.equal(commands().length, 1);
    const environment = commands()[0]?.inputs["environment"] as Record<string, string>;
    assert.match(String(environment["OPENBAO_MIGRATION_STEP"]), /"cleanup":\{"fileData":"data-openbao-0"\}/);
  });
});
