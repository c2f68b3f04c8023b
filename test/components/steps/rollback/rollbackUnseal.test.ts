import assert from "node:assert/strict";
import { rollbackUnseal } from "../../../../components/steps/rollback/rollbackUnseal.ts";
import { POD, StepFixture } from "../../../support/fixtures/stepContext.ts";
import { OLD_VALUES } from "../../../support/fixtures/rollbackFixture.ts";
import type { KubeObject } from "../../../../components/cluster/kubeObject.ts";

describe("step rollback-unseal", () => {
  it("never initialises an empty store (hazard I2)", async () => {
    const fixture = await new StepFixture("rollback-unseal")
      .release(OLD_VALUES, true)
      .wrote("rollback-begin", "act");
    Object.assign(fixture.servers["openbao-0"]!.seal, { initialized: false, sealed: true });
    await assert.rejects(fixture.run(rollbackUnseal), /Do not initialise it.*\[I2\]/);
    assert.deepEqual(fixture.kube.writesBesideJournal(), []);
  });

  it("replaces a pod in CrashLoopBackOff, whose next start would come only minutes after its config was corrected", async () => {
    const fixture = new StepFixture("rollback-unseal").release(OLD_VALUES, true);
    const containerStatuses = [{ name: "openbao", state: { waiting: { reason: "CrashLoopBackOff" } } }];
    fixture.kube.patch(POD, { status: { containerStatuses } });
    fixture.kube.onWrite(
      ({ verb, path }) => verb === "remove" && path === POD && fixture.pod0("rev-1", "uid-new"),
    );
    await rollbackUnseal.act(fixture.context);
    assert.equal(fixture.kube.peek<KubeObject>(POD)?.metadata?.uid, "uid-new");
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
