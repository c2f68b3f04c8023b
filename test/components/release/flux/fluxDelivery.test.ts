import assert from "node:assert/strict";
import type { Step } from "../../../../components/run/step.ts";
import { fluxDelivery } from "../../../../components/release/flux/fluxDelivery.ts";
import { PAUSED_ANNOTATION, wantsRaft } from "../../../../components/release/release.ts";
import { originalValues } from "../../../../components/release/values/originalValues.ts";
import { readRelease } from "../../../../components/release/releaseReader.ts";
import { resumeAll } from "../../../../components/steps/land/resuming.ts";
import { pause } from "../../../../components/steps/cutover/pause.ts";
import { managedBy } from "../../../support/fakes/fakeFields.ts";
import type { Json } from "../../../support/fakes/fakeKubeRules.ts";
import { OWNER, ownedRelease } from "../../../support/fixtures/ownedRelease.ts";
import { RELEASE, RAFT_VALUES, StepFixture } from "../../../support/fixtures/stepContext.ts";
import { refuses } from "../../../support/refuses.ts";
import { type HelmRelease, fluxRelease } from "../../../../components/release/flux/helmRelease.ts";

const HOME = "/apis/helm.toolkit.fluxcd.io/v2/namespaces/flux-system/helmreleases/secrets-store";
const VALUES = "/api/v1/namespaces/flux-system/configmaps/values-7b9f2";
const OLD = { server: { standalone: { enabled: true, config: 'storage "file" {}' } }, ui: { enabled: true } };

/** Flux installs the server from flux-system, as the dependency `vault` of a chart with a database. */
function elsewhere(valuesFrom: readonly object[] = []): StepFixture {
  const fixture = new StepFixture("pause");
  const { metadata, ...rest } = ownedRelease({
    values: { vault: OLD, database: { size: "1Gi" } },
    valuesFrom,
    targetNamespace: "openbao",
  });
  const fields = managedBy("kustomize-controller", "Apply", "2026-11-24T08:00:00Z", [
    ["spec", "values", "vault", "server", "standalone", "enabled"],
    ["spec", "values", "database", "size"],
  ]);
  fixture.kube.drop(RELEASE).put(HOME, {
    ...rest,
    metadata: { ...metadata, name: "secrets-store", namespace: "flux-system", managedFields: [fields] },
  });
  fixture.kube.put(OWNER, {
    metadata: { name: "apps", generation: 1 },
    spec: {},
    status: { conditions: [{ type: "Ready", status: "True", observedGeneration: 99 }] },
  });
  const helmRelease = { namespace: "flux-system", name: "secrets-store", dependency: "vault" };
  Object.assign(fixture.context.input, { helmRelease });
  fixture.kube.onWrite(({ path }) => {
    const live = fixture.kube.peek<Json & { status: object }>(HOME)!;
    const lastHandledReconcileAt = live.metadata?.annotations?.["reconcile.fluxcd.io/requestedAt"];
    if (path === HOME)
      fixture.kube.put(HOME, { ...live, status: { ...live.status, lastHandledReconcileAt } });
  });
  return fixture;
}

const run = (fixture: StepFixture, step: Step) => fixture.run(step);
const live = (fixture: StepFixture) => fixture.kube.peek<HelmRelease>(HOME)!;
const valuesOf = (fixture: StepFixture) => live(fixture).spec?.values as Record<string, object>;

describe("a HelmRelease in another namespace, with OpenBao's chart as a dependency (I1, I4)", () => {
  it("is suspended in its own namespace, and gets a record of OpenBao's original values", async () => {
    const fixture = elsewhere();
    await run(fixture, pause);
    assert.equal(live(fixture).spec?.suspend, true);
    assert.notEqual(live(fixture).metadata?.annotations?.[PAUSED_ANNOTATION], undefined);
    assert.deepEqual(originalValues(fluxRelease(live(fixture))), { "server.standalone.enabled": true });
    assert.deepEqual(
      fixture.kube.writes.filter(({ path }) => path.includes("/namespaces/openbao/helmreleases")),
      [],
    );
  });

  it("gets the Raft values below the dependency's key, and its old values back in a rollback, without changes to other values", async () => {
    const fixture = elsewhere();
    await run(fixture, pause);
    const { metadata, spec } = fluxDelivery.patched!(fixture.context.input);
    assert.deepEqual(metadata, { name: "secrets-store", namespace: "flux-system" });
    const fieldManager = "openbao-raft-migration-values";
    await fixture.kube.mergePatch(HOME, { spec: spec(RAFT_VALUES) }, { fieldManager });
    await fluxDelivery.patchValues(fixture.context, { server: { ha: { replicas: 1 } } });
    assert.deepEqual(valuesOf(fixture)["vault"], {
      ...OLD,
      server: { ...OLD.server, ha: { enabled: true, raft: { enabled: true }, replicas: 1 } },
    });
    const release = await readRelease(fixture.kube, fixture.context.input);
    assert.equal(wantsRaft(release), true);
    await fluxDelivery.restoreValues(fixture.context, release);
    assert.deepEqual(valuesOf(fixture), { vault: OLD, database: { size: "1Gi" } });
  });

  it("makes the next step refuse if somebody changes OpenBao's values, but not if they change another dependency's", async () => {
    const fixture = elsewhere();
    await run(fixture, pause);
    const edit = (values: object) =>
      fixture.kube.mergePatch(HOME, { spec: { values } }, { fieldManager: "other-controller" });
    await edit({ database: { size: "2Gi" } });
    fixture.stopped();
    await run(fixture, pause);
    await edit({ vault: { server: { standalone: { enabled: false } } } });
    await refuses(run(fixture, pause), "F53", /server\.standalone\.enabled by other-controller/);
  });

  it("has its original spec again after it is resumed", async () => {
    const fixture = elsewhere();
    const before = live(fixture).spec;
    await run(fixture, pause);
    await resumeAll(fixture.context);
    assert.deepEqual(live(fixture).spec, before);
  });

  it("counts as selecting Raft if an object in spec.valuesFrom has the Raft values", async () => {
    const fixture = elsewhere([{ kind: "ConfigMap", name: "values-7b9f2" }]);
    fixture.kube.put(VALUES, { data: { "values.yaml": JSON.stringify({ vault: RAFT_VALUES }) } });
    assert.equal(wantsRaft(await readRelease(fixture.kube, fixture.context.input)), true);
  });
});
