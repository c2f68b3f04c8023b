import assert from "node:assert/strict";
import { pause } from "../../../../components/steps/cutover/pause.ts";
import type { KubeObject } from "../../../../components/cluster/kubeObject.ts";
import { VALUES_ANNOTATION, valuesRecord } from "../../../../components/release/values/originalValues.ts";
import { refusesToAct } from "../../../support/refuses.ts";
import { StepFixture, RAFT_VALUES, RELEASE } from "../../../support/fixtures/stepContext.ts";
import { OLD_VALUES } from "../../../support/fixtures/rollbackFixture.ts";
import { fluxRelease } from "../../../../components/release/flux/helmRelease.ts";

describe("step pause refuses before it writes anything", () => {
  it("if the server already runs on Raft and the journal is lost, because nothing would resume Flux (hazard F5)", () =>
    refusesToAct(pause, new StepFixture("pause").onRaft().release(RAFT_VALUES).statefulSet(3), "F5"));
});

describe("step pause", () => {
  it("records the old Helm values in an annotation of the HelmRelease", async () => {
    const fixture = new StepFixture("pause").release(OLD_VALUES);
    await fixture.run(pause);
    const { annotations } = fixture.kube.peek<KubeObject>(RELEASE)!.metadata!;
    assert.deepEqual(JSON.parse(annotations![VALUES_ANNOTATION]!), {
      "server.standalone.enabled": true,
      "server.ha.replicas": 5,
    });
  });

  it("does not record values that select Raft as the old values", () =>
    assert.deepEqual(valuesRecord(fluxRelease({ spec: { values: RAFT_VALUES } })), {}));
});
