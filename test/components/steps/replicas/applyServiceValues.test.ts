import assert from "node:assert/strict";
import { at } from "../../../../components/cluster/fields.ts";
import { deliveryOf } from "../../../../components/release/deliveryOf.ts";
import { readRelease } from "../../../../components/release/releaseReader.ts";
import { VALUES_ANNOTATION } from "../../../../components/release/values/originalValues.ts";
import { addedServiceValues, SERVICE_VALUES } from "../../../../components/release/values/serviceValues.ts";
import { showValuesToKeep } from "../../../../components/steps/land/keptValues.ts";
import { applyServiceValues } from "../../../../components/steps/replicas/applyServiceValues.ts";
import { askReplicas } from "../../../../components/steps/replicas/askReplicas.ts";
import { ArgocdFixture } from "../../../support/fixtures/argocdFixture.ts";
import { ExternalFixture } from "../../../support/fixtures/externalFixture.ts";
import { HelmFixture, STANDALONE } from "../../../support/fixtures/helmFixture.ts";
import { raftValues, RELEASE, StepFixture } from "../../../support/fixtures/stepContext.ts";
import { withServiceValues } from "../../../support/fixtures/stepFixtures.ts";
import { deriveState } from "../../../../components/run/state/deriveState.ts";

const STEP = "service-values";
const OFF = { publishNotReadyAddresses: false };
const [MAIN] = SERVICE_VALUES;

const underFlux = () => withServiceValues(new StepFixture(STEP).release(raftValues(1), true));
const releaseOf = ({ kube, context }: StepFixture) => readRelease(kube, context.input);
const added = async ({ context }: StepFixture) =>
  addedServiceValues(deriveState(await context.journal.entries()));

async function restored(fixture: StepFixture) {
  await deliveryOf(fixture.context.input).restoreValues(fixture.context, await releaseOf(fixture));
  return (await releaseOf(fixture)).values;
}

describe("step service-values, which turns off publishNotReadyAddresses,", () => {
  it("lets Flux apply the values once, and stage land later prints them", async () => {
    const fixture = underFlux();
    await fixture.run(applyServiceValues);
    const { values, suspended } = await releaseOf(fixture);
    assert.deepEqual([at(values, "server", "service"), values["ui"], suspended], [OFF, OFF, true]);
    assert.equal((await fixture.run(applyServiceValues)).result, "already-done");
    await showValuesToKeep(fixture.context);
    assert.equal(fixture.said.join().match(/publishNotReadyAddresses: false/g)?.length, 2);
  });

  it("runs even with no value to add, so that the stage counts as rehearsed, but is skipped once step apply-replicas is done", async () => {
    const fixture = new StepFixture(STEP).release(raftValues(1), true);
    assert.equal((await fixture.run(applyServiceValues)).result, "done");
    assert.deepEqual(fixture.kube.writesTo(RELEASE), []);
    const landed = await new StepFixture(STEP).done("apply-replicas");
    assert.equal((await landed.run(applyServiceValues)).result, "already-done");
  });

  it("adds a value that an earlier run had to leave out", async () => {
    const fixture = await underFlux().done(STEP, { added: [MAIN] });
    assert.equal((await fixture.run(applyServiceValues)).result, "done");
    assert.deepEqual(await added(fixture), SERVICE_VALUES);
  });

  it("changes and records nothing while the leader is not ready, because the Service would stop routing to it", async () => {
    const fixture = underFlux().pod("openbao-0");
    await assert.rejects(fixture.run(applyServiceValues), /openbao-0 is not ready/);
    assert.deepEqual([fixture.kube.writesTo(RELEASE), await added(fixture)], [[], []]);
  });

  it("only records the values, and does not apply the chart, if that would scale down running followers", async () => {
    const fixture = underFlux().statefulSet(3);
    await fixture.run(applyServiceValues);
    assert.deepEqual([fixture.kube.writesTo(RELEASE), await added(fixture)], [[], SERVICE_VALUES]);
  });

  it("warns if the Service still has publishNotReadyAddresses: true afterwards", async () => {
    const fixture = underFlux();
    fixture.kube.put("/api/v1/namespaces/openbao/services/openbao", {
      spec: { publishNotReadyAddresses: true },
    });
    await fixture.run(applyServiceValues);
    assert.match(fixture.said.join(), /Service openbao still has publishNotReadyAddresses: true/);
  });

  it("has Argo CD sync the main Service with the values, which a rollback removes again", async () => {
    const fixture = withServiceValues(await new ArgocdFixture(STEP).withAllNodes());
    await fixture.run(applyServiceValues);
    const syncs = JSON.stringify(fixture.argo.syncs);
    assert.match(syncs, /publishNotReadyAddresses\\*":false/);
    assert.ok(syncs.includes('"kind":"Service","namespace":"openbao","name":"openbao"'));
    assert.doesNotMatch(JSON.stringify(await restored(fixture)), /publishNotReadyAddresses/);
  });

  it("leaves its values to step ask-replicas if another tool applies the chart, so that the user needs no extra merge", async () => {
    const fixture = withServiceValues((await new ExternalFixture(STEP).paused()).applied());
    await fixture.provenKey();
    await fixture.run(applyServiceValues);
    assert.doesNotMatch(fixture.said.join(), /publishNotReadyAddresses/);
    await assert.rejects(fixture.runAs(askReplicas), /has 1 replica/);
    assert.match(fixture.said.join(), /replicas: 3\s+service:\s+publishNotReadyAddresses: false/);
  });

  it("prints its values itself if another tool applies the chart and the followers already run", async () => {
    const fixture = withServiceValues((await new ExternalFixture(STEP).paused()).applied(3));
    await fixture.run(applyServiceValues);
    assert.match(fixture.said.join(), /replicas: 3\s+service:\s+publishNotReadyAddresses: false/);
  });
});

describe("a rollback after step service-values was killed", () => {
  it("removes the added value from the HelmRelease, and keeps the user's own", async () => {
    const fixture = await underFlux().wrote(STEP, "act", { added: [MAIN] });
    fixture.kube.patch(RELEASE, {
      metadata: { annotations: { [VALUES_ANNOTATION]: "{}" } },
      spec: { values: { server: { service: { ...OFF, port: 443 } }, ui: OFF } },
    });
    assert.deepEqual(await restored(fixture), { server: { service: { port: 443 } }, ui: OFF });
  });

  it("removes the added value from a plain Helm release", async () => {
    const fixture = await (await new HelmFixture(STEP).carried()).wrote(STEP, "act", { added: [MAIN] });
    fixture.has({ revision: 4, values: { server: { ...STANDALONE.server, service: OFF } } });
    assert.deepEqual(await restored(fixture), STANDALONE);
  });
});
