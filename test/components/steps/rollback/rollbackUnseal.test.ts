import assert from "node:assert/strict";
import { rollbackUnseal } from "../../../../components/steps/rollback/rollbackUnseal";
import { StepFixture } from "../../../support/fixtures/stepContext";
import { OLD_VALUES } from "../../../support/fixtures/rollbackFixture";

describe("step rollback-unseal", () => {
  it("never initialises an empty store (hazard I2)", async () => {
    const fixture = await new StepFixture("rollback-unseal")
      .release(OLD_VALUES, true)
      .wrote("rollback-begin", "act");
    Object.assign(fixture.servers["openbao-0"]!.seal, { initialized: false, sealed: true });
    await assert.rejects(fixture.run(rollbackUnseal), /Do not initialise it.*\[I2\]/);
    assert.deepEqual(fixture.kube.writesBesideJournal(), []);
  });

  it("fails if the cluster id differs from the one before the migration (hazard I28)", async () => {
    const fixture = await new StepFixture("rollback-unseal")
      .release(OLD_VALUES, true)
      .done("inventory-cutover", {
        clusterId: "another",
      });
    fixture.servers["openbao-0"]!.seal["sealed"] = true;
    await assert.rejects(
      fixture.run({ ...rollbackUnseal, act: () => Promise.resolve() }),
      /but was another before the migration: .*Check the volume data-openbao-0.*\[F97\]/,
    );
  });
});
