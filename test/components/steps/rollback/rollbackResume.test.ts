import assert from "node:assert/strict";
import { rollbackResume } from "../../../../components/steps/rollback/rollbackResume.ts";
import type { KubeObject } from "../../../../components/cluster/kubeObject.ts";
import { PAUSED_ANNOTATION } from "../../../../components/release/release.ts";
import { isMarked } from "../../../../components/release/pause/pauseRecord.ts";
import { inventoryKey, saveInventory } from "../../../../components/openbao/inventory/inventoryStore.ts";
import { takeInventory } from "../../../../components/openbao/inventory/inventory.ts";
import { runPhases } from "../../../../components/steps/runStep.ts";
import { moved, OLD_VALUES } from "../../../support/fixtures/rollbackFixture.ts";
import { refusesToAct } from "../../../support/refuses.ts";
import { StepFixture, RELEASE, SECRETS } from "../../../support/fixtures/stepContext.ts";
import { ModelOpenBao, modelContent } from "../../../support/fakes/modelOpenBao.ts";
import { type HelmRelease, fluxRelease } from "../../../../components/release/flux/helmRelease.ts";
import { storeOf } from "../../../support/fixtures/inventoryAccess.ts";

describe("step rollback-resume", () => {
  it("resumes nothing while openbao-0 does not serve from file storage (hazard I1)", async () => {
    const fixture = await moved("rollback-resume").wrote("rollback-begin", "act");
    await refusesToAct(rollbackResume, fixture, "F72");
  });

  it("leaves Flux paused if the values in Git cannot be checked (hazard I1)", async () => {
    const fixture = await new StepFixture("rollback-resume")
      .release(OLD_VALUES, true)
      .wrote("rollback-begin", "act");
    const release = fixture.rendered("file").kube.peek<KubeObject & Record<string, unknown>>(RELEASE)!;
    const labels = { "kustomize.toolkit.fluxcd.io/name": "infra" };
    fixture.kube.put(RELEASE, { ...release, metadata: { ...release.metadata, labels } });
    const { observed } = await fixture.run(rollbackResume);
    assert.equal(observed["suspended"], true);
    assert.match(String(observed["why"]), /openbao-migration:git/);
    assert.deepEqual(fixture.kube.writesTo(RELEASE), []);
  });

  it("does not wait for Flux to apply a release that the user had suspended before (I38)", async () => {
    const fixture = await new StepFixture("rollback-resume")
      .release(OLD_VALUES, true)
      .wrote("rollback-begin", "act", { before: { [RELEASE]: { suspend: true } } });
    const release = fixture.rendered("file").kube.peek<KubeObject & Record<string, unknown>>(RELEASE)!;
    // Flux does not reconcile a suspended release, so it never reports the newest generation as observed.
    fixture.kube.put(RELEASE, {
      ...release,
      metadata: { ...release.metadata, generation: 7, annotations: { [PAUSED_ANNOTATION]: "tester" } },
    });
    const { observed } = await fixture.run(rollbackResume);
    assert.equal(observed["suspended"], true);
    assert.equal(isMarked(fluxRelease(fixture.kube.peek<HelmRelease>(RELEASE)!)), false);
  });
});

describe("the inventories, which name every secret, after a rollback", () => {
  it("are removed together with their HMAC key, even if the first run was killed during the removal", async () => {
    const fixture = await new StepFixture("rollback-resume")
      .release(OLD_VALUES, true)
      .wrote("rollback-begin", "act");
    const { kube, context } = fixture.rendered("file");
    const hmacKey = await inventoryKey(kube, "openbao");
    const inventory = await takeInventory(new ModelOpenBao(modelContent()), "token", { hmacKey });
    for (const label of ["backup", "cutover", "rollback"])
      await saveInventory(storeOf(kube), label, inventory);
    const kept = async () =>
      (await kube.list(SECRETS))
        .map(({ metadata }) => metadata?.name ?? "")
        .filter((name) => name.includes("inventory"));
    let dies = true;
    kube.answer("remove", /inventory-cutover$/, () => {
      if (dies) throw new Error("died");
      return undefined;
    });
    await assert.rejects(runPhases(rollbackResume, context), /died/);
    dies = false;
    assert.equal((await runPhases(rollbackResume, context)).result, "done");
    assert.deepEqual(await kept(), []);
    assert.notDeepEqual(await inventoryKey(kube, "openbao"), hmacKey);
  });
});
