import assert from "node:assert/strict";
import * as pulumi from "@pulumi/pulumi";
import { CleanupStage } from "../../../components/stages/cleanupStage.ts";
import { RollbackStage } from "../../../components/stages/rollbackStage.ts";
import { exportAfter } from "../../../components/stages/stackOutputs.ts";
import { stageName } from "../../../components/run/state/rollbackProgress.ts";
import { stepsForConfig } from "../../../components/run/plan.ts";
import { configOf } from "../../support/fixtures/gateFixture.ts";

describe("the stages rollback and cleanup", () => {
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
  /**
   * Resources are registered after the constructor returns, so this waits up to 10 s for `count` Commands.
   */
  const settle = async (count: number): Promise<void> => {
    const end = Date.now() + 10_000;
    while (commands().length < count && Date.now() < end) await new Promise((next) => setImmediate(next));
  };

  it("create the rollback's steps in the plan's order, and no Kubernetes resource", async () => {
    const config = configOf({ rollback: "discard-writes", git: { checkout: "x", helmRelease: "y" } });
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
      // Deleting the resource must never run anything. A changed input repeats the step, which finds its work
      // done.
      assert.deepEqual(
        [inputs["delete"], inputs["update"], inputs["triggers"]],
        [undefined, undefined, undefined],
      );
    }
  });

  it("export the final outputs only after the last step of a rollback", async () => {
    const config = configOf({ rollback: "discard-writes" });
    const outputs = exportAfter(new RollbackStage("rollback", { config }).finished, "final");
    const stepsBefore = await new Promise((resolve) =>
      pulumi.output(outputs).apply(() => resolve(commands().length)),
    );
    assert.equal(stepsBefore, stepsForConfig(config).filter((step) => step.stage === "rollback").length);
  });

  it("do not make a rollback's final outputs secret, which would violate the saved plan", async () =>
    assert.equal(await pulumi.isSecret(pulumi.output(exportAfter(pulumi.secret("result"), "final"))), false));

  it("run each rollback step again after a new migration attempt, although an earlier rollback is in Pulumi's state (F67)", async () => {
    const inputs: unknown[] = [];
    const count = stepsForConfig(configOf({ rollback: "discard-writes" })).filter(
      (step) => step.stage === "rollback",
    ).length;
    for (const movedAt of ["2026-11-24T08:00:00Z", "2026-11-24T09:00:00Z"]) {
      made.length = 0;
      new RollbackStage("rollback", {
        config: configOf({ rollback: "discard-writes" }),
        attemptTime: movedAt,
      });
      await settle(count);
      inputs.push(...commands().map((one) => JSON.stringify(one.inputs["environment"])));
    }
    assert.equal(new Set(inputs).size, 2 * count);
  });

  it("make each new migration attempt use new stage names, because Pulumi may still have the old ones as done (F67)", () => {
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

  it("stop the server in a rollback before any file is moved, and compare the data before they resume what was paused", () => {
    const plan = stepsForConfig(configOf({ rollback: "discard-writes" })).filter(
      (step) => step.stage === "rollback",
    );
    const ids = plan.map((step) => step.id);
    assert.ok(ids.indexOf("rollback-stop") < ids.indexOf("rollback-swap"));
    assert.ok(ids.indexOf("rollback-swap") < ids.indexOf("rollback-values"));
    assert.ok(ids.indexOf("rollback-compare") < ids.indexOf("rollback-resume"));
  });

  it("pass the volume's name to the only step of stage cleanup", async () => {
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
