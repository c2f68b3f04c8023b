import assert from "node:assert/strict";
import { externalFacts } from "../../../../components/release/external/externalFacts.ts";
import { QUOTA_PERMISSIONS, PERMISSIONS } from "../../../../components/gate/permissions/permissions.ts";
import {
  CLUSTER_READS,
  ROUTE_READS,
  LABEL_PERMISSIONS,
  POLICY_READS,
} from "../../../../docs/generate/gateReads.ts";
import { permissionName } from "../../../../components/cluster/permission.ts";
import type { Step } from "../../../../components/run/step.ts";
import { askRaftValues } from "../../../../components/steps/cutover/askRaftValues.ts";
import { carry } from "../../../../components/steps/cutover/carry.ts";
import { flip } from "../../../../components/steps/cutover/flip.ts";
import { stop } from "../../../../components/steps/cutover/stop.ts";
import { askReplicas } from "../../../../components/steps/replicas/askReplicas.ts";
import { resume } from "../../../../components/steps/land/resume.ts";
import { rollbackAskValues } from "../../../../components/steps/rollback/rollbackAskValues.ts";
import { APPLICATION, application, ExternalFixture } from "../../../support/fixtures/externalFixture.ts";
import { STATEFUL_SET } from "../../../support/fixtures/stepContext.ts";
import { copyingPods } from "../../../support/fakes/copyingPods.ts";
import { recordingPermissions } from "../../../support/gate/usedPermissions.ts";
import { jobsMade } from "../../../support/fakes/jobsEnd.ts";
import { ARGO_PERMISSIONS } from "../../../../components/release/argocd/argoPermissions.ts";
import { simulateTime } from "../../../support/simulatedTime.ts";

describe("the steps with delivery external", () => {
  simulateTime();

  it("copy the data only once, in step stop, after the user's tool has applied the Raft values", async () => {
    const fixture = (await new ExternalFixture("stop").paused()).applied();
    await fixture.provenKey();
    await fixture.done("file-copy");
    await fixture.tried();
    await fixture.done("ask-raft-values");
    copyingPods(fixture);
    assert.equal((await fixture.runAs(stop)).result, "done");
    fixture.onRaft();
    assert.equal((await fixture.runAs(carry)).observed["entries"], 7);
    assert.equal((await fixture.runAs(flip)).result, "done");
    assert.equal(jobsMade(fixture, "openbao-raft-carry"), 0);
    assert.equal(fixture.kube.peek<{ spec: { replicas: number } }>(STATEFUL_SET)!.spec.replicas, 1);
  });

  it("copy the data of a server that was restarted too early, and that the guard file keeps from starting (F40)", async () => {
    const fixture = (await new ExternalFixture("carry").paused()).applied();
    fixture.servers["openbao-0"]!.up = false;
    fixture.kube.onWrite(({ path }) => void (path.endsWith("/scale") && fixture.noPod()));
    assert.equal((await fixture.runAs(carry)).result, "done");
  });

  for (const step of [askRaftValues, askReplicas, rollbackAskValues, resume] as readonly Step[]) {
    it(`use only permissions that the gate checks in step ${step.id} (F59)`, async () => {
      const fixture = (await new ExternalFixture(step.id).paused()).applied();
      fixture.kube.put(APPLICATION, application({ automated: {} }));
      if (step !== askRaftValues) fixture.onRaft();
      for (const done of ["land-git", "ask-raft-values"]) if (step.id !== done) await fixture.done(done);
      const used = new Set<string>();
      const ctx = { ...fixture.with({ step: step.id }), kube: recordingPermissions(fixture.kube, used) };
      await step.act(ctx).catch(() => undefined);
      const granted = [
        ...PERMISSIONS,
        ...QUOTA_PERMISSIONS,
        ...externalFacts.permissions,
        ...externalFacts.reads,
        ...ARGO_PERMISSIONS,
        ...CLUSTER_READS,
        ...ROUTE_READS,
        ...LABEL_PERMISSIONS,
        ...POLICY_READS,
      ].map(permissionName);
      assert.deepEqual([...used].filter((right) => !granted.includes(right)).sort(), []);
    });
  }
});
