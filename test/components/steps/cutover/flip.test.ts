import assert from "node:assert/strict";
import { flip } from "../../../../components/steps/cutover/flip.ts";
import { APPLYING_ANNOTATION } from "../../../../components/release/release.ts";
import { runPhases } from "../../../../components/steps/runStep.ts";
import { isPaused } from "../../../../components/release/pause/pauseRecord.ts";
import type { KubeObject } from "../../../../components/cluster/kubeObject.ts";
import { KubeError } from "../../../../components/cluster/kubeClient.ts";
import { StepFixture, RAFT_VALUES, RELEASE, pausedOnRaft } from "../../../support/fixtures/stepContext.ts";
import { refusesToAct } from "../../../support/refuses.ts";
import { jobsEnd } from "../../../support/fakes/jobsEnd.ts";
import { carried, scalings } from "../../../support/fixtures/stepFixtures.ts";
import { prints } from "../../../support/printed.ts";
import { type HelmRelease, fluxRelease } from "../../../../components/release/flux/helmRelease.ts";

describe("step flip refuses before it writes anything", () => {
  it("if the HelmRelease does not have the values for Raft yet (hazard I4)", () =>
    refusesToAct(flip, new StepFixture("flip").release({}, true).stopped().rendered("file"), "F53"));

  it("if the old Raft store was not moved aside before a restore, because the server would start on it (F40)", () => {
    const fixture = pausedOnRaft("flip").stopped();
    fixture.serverConfig('storage "raft" { path = "/openbao/data" }');
    return refusesToAct(flip, fixture, "F72", "restore");
  });
});

describe("step flip in a reseed, after a run was interrupted while the HelmRelease was briefly resumed (F53),", () => {
  it("suspends the HelmRelease again before it starts the server, and removes the annotation of the interrupted run", async () => {
    const fixture = new StepFixture("flip").release(RAFT_VALUES, true).rendered("raft").stopped();
    await fixture.done("set-aside");
    await fixture.kube.mergePatch(RELEASE, {
      metadata: { annotations: { [APPLYING_ANNOTATION]: "a dead run" } },
      spec: { suspend: false, values: { server: { ha: { replicas: 1 } } } },
    });
    const suspendedAtStart: unknown[] = [];
    fixture.kube.onWrite(({ path }) => {
      if (path.endsWith("/scale"))
        suspendedAtStart.push(fixture.kube.peek<HelmRelease>(RELEASE)!.spec?.suspend);
    });
    assert.equal((await runPhases(flip, fixture.on("reseed"))).result, "done");
    assert.deepEqual(suspendedAtStart, [true]);
    const after = fixture.kube.peek<HelmRelease>(RELEASE)!;
    assert.equal(isPaused(fluxRelease(after)), true);
    assert.equal(after.metadata?.annotations?.[APPLYING_ANNOTATION], undefined);
  });
});

describe("step flip, if somebody scaled the StatefulSet to 0 after Flux applied the values,", () => {
  it("scales it to 1 itself, because Flux sees nothing to change (F1)", async () => {
    const fixture = await new StepFixture("flip").release(RAFT_VALUES, true).rendered("raft").carriedOver();
    jobsEnd(fixture, 0, { entries: 5 });
    const release = fixture.kube.peek<HelmRelease>(RELEASE)!;
    const conditions = [{ type: "Ready", status: "True" }];
    fixture.kube.put(RELEASE, { ...release, status: { observedGeneration: 99, conditions } });
    const counts = scalings(fixture);
    await fixture.run(flip);
    assert.equal(counts.at(-1), 1);
  });
});

describe("step flip, when it lets Flux apply the values (F54),", () => {
  it("reports the reason of a failed upgrade, but not Helm's message, which may quote a value", async () => {
    const fixture = await carried();
    fixture.kube.onWrite(({ body }) => {
      if ((body as { spec?: { suspend?: boolean } }).spec?.suspend !== false) return;
      const release = fixture.kube.peek<KubeObject>(RELEASE)!;
      const failed = { type: "Ready", status: "False", reason: "UpgradeFailed", message: "canary" };
      fixture.kube.put(RELEASE, { ...release, status: { observedGeneration: 99, conditions: [failed] } });
    });
    await assert.rejects(
      fixture.run(flip),
      prints(
        /^Flux could not upgrade the release: UpgradeFailed \[F54\]\n.*\n {2}kubectl --context eu -n openbao describe helmrelease openbao\n.*\n {2}npm run rollback -- prod$/,
      ),
    );
  });

  it("continues if only the chart's Helm test failed, which is expected of a server that is sealed or starting", async () => {
    const fixture = await carried();
    fixture.kube.onWrite(({ body }) => {
      if ((body as { spec?: { suspend?: boolean } }).spec?.suspend !== false) return;
      fixture.statefulSet(1).rendered("raft");
      const release = fixture.kube.peek<KubeObject>(RELEASE)!;
      const failed = { type: "Ready", status: "False", reason: "TestFailed", message: "canary" };
      fixture.kube.put(RELEASE, { ...release, status: { observedGeneration: 99, conditions: [failed] } });
    });
    assert.equal((await fixture.run(flip)).result, "done");
  });

  it("retries suspending the HelmRelease if the API server fails briefly (F12, F53)", async () => {
    const fixture = await carried();
    let failures = 0;
    fixture.kube.answer("mergePatch", RELEASE, (_path, _query, body) => {
      const { spec } = body as { spec?: { suspend?: boolean } };
      if (spec?.suspend === false) fixture.statefulSet(1).rendered("raft");
      if (spec?.suspend === true && failures++ === 0) throw new KubeError("etcd leader changed", 503, "");
      return undefined;
    });
    fixture.kube.patch(RELEASE, { status: { observedGeneration: 99 } });
    assert.equal((await fixture.run(flip)).result, "done");
    assert.equal(fixture.kube.peek<HelmRelease>(RELEASE)!.spec?.suspend, true);
  });
});
