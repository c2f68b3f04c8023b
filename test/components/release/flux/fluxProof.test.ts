import assert from "node:assert/strict";
import { Refused, type Step } from "../../../../components/run/step.ts";
import { pause } from "../../../../components/steps/cutover/pause.ts";
import { stop } from "../../../../components/steps/cutover/stop.ts";
import { rollbackStop } from "../../../../components/steps/rollback/rollbackStop.ts";
import { ownedRelease, OWNER } from "../../../support/fixtures/ownedRelease.ts";
import { RELEASE, StepFixture, STATEFUL_SET } from "../../../support/fixtures/stepContext.ts";
import { moved } from "../../../support/fixtures/rollbackFixture.ts";
import { fixtures } from "../../../support/fixtures/stepFixtures.ts";
import { rejection } from "../../../support/refuses.ts";
import type { HelmRelease } from "../../../../components/release/flux/helmRelease.ts";

const DEPENDENCY = RELEASE.replace(/openbao$/, "storage");

const ready = (status: "True" | "False", reason = "") => [{ type: "Ready", status, reason, message: "why" }];

/** Makes OpenBao's HelmRelease depend on another HelmRelease with this Ready status. */
function dependsOn(fixture: StepFixture, status: "True" | "False"): StepFixture {
  fixture.kube.patch(RELEASE, { spec: { dependsOn: [{ name: "storage" }] } });
  fixture.kube.put(DEPENDENCY, {
    metadata: { generation: 1 },
    status: { observedGeneration: 1, conditions: ready(status) },
  });
  return fixture;
}

function running(): StepFixture {
  const fixture = new StepFixture("pause");
  fixture.kube.put(RELEASE, ownedRelease()).put(OWNER, { metadata: { name: "apps" }, spec: {} });
  return fixture;
}

async function refuses(fixture: StepFixture, step: Step, words: RegExp): Promise<void> {
  const error = await rejection(fixture.run(step));
  assert.equal(error instanceof Refused && error.hazard, "F54", String(error));
  assert.match(error.message, words);
}

const replicas = (fixture: StepFixture) =>
  fixture.kube.peek<{ spec: { replicas: number } }>(STATEFUL_SET)!.spec.replicas;
const isSuspended = (fixture: StepFixture, path: string) =>
  fixture.kube.peek<HelmRelease>(path)!.spec?.suspend === true;

describe("the check that Flux is able to upgrade the release (F54)", () => {
  it("makes step pause refuse, before anything is suspended, if a HelmRelease in dependsOn is not ready", async () => {
    const fixture = dependsOn(running(), "False");
    await refuses(fixture, pause, /HelmRelease openbao\/storage is not ready\. The server still runs/);
    assert.deepEqual([isSuspended(fixture, RELEASE), isSuspended(fixture, OWNER)], [false, false]);
  });

  it("lets Flux reconcile once before the pause, and refuses if Flux itself reports a problem", async () => {
    const fixture = running();
    fixture.kube.onWrite(({ path }) => {
      const release = fixture.kube.peek<HelmRelease & Record<string, unknown>>(RELEASE)!;
      const conditions = ready("False", "SourceNotReady");
      if (path === RELEASE)
        fixture.kube.put(RELEASE, { ...release, status: { ...release.status, conditions } });
    });
    await refuses(
      fixture,
      pause,
      /cannot upgrade the HelmRelease: SourceNotReady, why\. The server still runs/,
    );
    assert.equal(isSuspended(fixture, OWNER), false);
  });

  it("is repeated by step stop, which leaves the server running if a dependency has broken since the pause", async () => {
    const fixture = dependsOn(await fixtures["paused"]!(new StepFixture("stop")), "False");
    await refuses(fixture, stop, /HelmRelease openbao\/storage is not ready/);
    assert.equal(replicas(fixture), 1);
  });

  it("keeps a rollback from stopping a running server if a dependency is not ready", async () => {
    const fixture = await moved("rollback-stop").wrote("rollback-begin", "act");
    await refuses(dependsOn(fixture, "False"), rollbackStop, /HelmRelease openbao\/storage is not ready/);
    assert.equal(replicas(fixture), 1);
  });

  it("lets step pause finish if the dependency is ready", async () => {
    const fixture = dependsOn(running(), "True");
    assert.equal((await fixture.run(pause)).result, "done");
  });
});
