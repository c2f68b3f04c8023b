import assert from "node:assert/strict";
import { OUR_MANAGERS, ownersOf } from "../../../../components/cluster/fieldOwners.ts";
import { OWNERS_ANNOTATION } from "../../../../components/release/flux/fieldConflicts.ts";
import { VALUES_ANNOTATION } from "../../../../components/release/values/originalValues.ts";
import { pause } from "../../../../components/steps/cutover/pause.ts";
import { roll } from "../../../../components/steps/cutover/roll.ts";
import { managedBy } from "../../../support/fakes/fakeFields.ts";
import { OWNER, ownedRelease } from "../../../support/fixtures/ownedRelease.ts";
import { RELEASE, StepFixture } from "../../../support/fixtures/stepContext.ts";
import { refuses } from "../../../support/refuses.ts";
import { simulateTime } from "../../../support/simulatedTime.ts";
import { OWNED_VALUES } from "../../../../components/chart/modes.ts";

const T0 = "2026-11-24T07:00:00Z";
const OLD = { server: { standalone: { enabled: true, config: "x" }, ha: { replicas: 1 } } };
const STANDALONE = ["spec", "values", "server", "standalone", "enabled"];
const FROM_GIT = [STANDALONE, ["spec", "values", "server", "ha", "replicas"]];
const LAYER = { server: { standalone: { enabled: false }, ha: { enabled: true, raft: { enabled: true } } } };

/** Returns a fixture with a HelmRelease from Git, as kustomize-controller applies it. */
function fixtureOf(): StepFixture {
  const fixture = new StepFixture("pause");
  const release = ownedRelease({ values: OLD });
  const managedFields = [managedBy("kustomize-controller", "Apply", T0, FROM_GIT)];
  fixture.kube.put(RELEASE, { ...release, metadata: { ...release.metadata, managedFields } });
  fixture.kube.put(OWNER, { metadata: { name: "apps" }, spec: {} });
  return fixture;
}
const writeValues = (fixture: StepFixture, values: object, fieldManager: string) =>
  fixture.kube.mergePatch(RELEASE, { spec: { values } }, { fieldManager });
const annotations = (fixture: StepFixture) =>
  fixture.kube.peek<{ metadata: { annotations: Record<string, string> } }>(RELEASE)!.metadata.annotations;

async function stopped(): Promise<StepFixture> {
  const fixture = fixtureOf();
  await fixture.runAs(pause);
  return fixture.stopped();
}

async function refusedByName(fixture: StepFixture, words: RegExp): Promise<void> {
  fixture.kube.writes.length = 0;
  await refuses(fixture.runAs(roll), "F53", words);
  assert.deepEqual(fixture.kube.writes, []);
}

/**
 * Asserts that step roll passes its checks. It then times out waiting for the pod, which nobody starts here.
 */
const goesOn = (fixture: StepFixture) => assert.rejects(fixture.runAs(roll), /waited 1 s for pod openbao-0/);

describe("the protection of the HelmRelease fields that the program takes over (F53)", () => {
  simulateTime();

  it("records their owners at the pause, and does not treat those owners as a conflict", async () => {
    const fixture = await stopped();
    assert.deepEqual(JSON.parse(annotations(fixture)[OWNERS_ANNOTATION]!), {
      [FROM_GIT[0]!.join(".")]: [`kustomize-controller (Apply, ${T0})`],
      [FROM_GIT[1]!.join(".")]: [`kustomize-controller (Apply, ${T0})`],
    });
    await goesOn(fixture);
    await writeValues(fixture, LAYER, OUR_MANAGERS.values);
    await goesOn(fixture);
  });

  it("stops the next step, and names field, manager and time, if somebody writes such a field before the Raft values are set", async () => {
    const fixture = await stopped();
    await writeValues(fixture, { server: { ha: { replicas: 2 } } }, "argocd-controller");
    const [{ time } = { time: "" }] = ownersOf(fixture.kube.peek(RELEASE), FROM_GIT[1]!);
    await refusedByName(
      fixture,
      new RegExp(
        `spec\\.values\\.server\\.ha\\.replicas by argocd-controller \\(Update, ${time}\\).*Nothing was overwritten`,
      ),
    );
  });

  it("stops the next step if somebody changes such a field back after the Raft values are set", async () => {
    const fixture = await stopped();
    await writeValues(fixture, LAYER, OUR_MANAGERS.values);
    await writeValues(fixture, { server: { standalone: { enabled: true } } }, "kubectl-edit");
    await refusedByName(fixture, /spec\.values\.server\.standalone\.enabled by kubectl-edit \(Update, /);
  });

  it("does not stop the next step if a recorded owner writes another field, although that updates its managedFields time", async () => {
    const fixture = fixtureOf();
    const managedFields = [managedBy("kubectl-edit", "Update", T0, FROM_GIT)];
    fixture.kube.patch(RELEASE, { metadata: { managedFields } });
    await fixture.runAs(pause);
    fixture.stopped();
    await writeValues(fixture, { server: { logLevel: "debug" } }, "kubectl-edit");
    await goesOn(fixture);
  });

  it("lets the step continue once the user accepts the change by removing the annotation with the recorded owners", async () => {
    const fixture = await stopped();
    await writeValues(fixture, { server: { ha: { replicas: 2 } } }, "kubectl-edit");
    await refusedByName(fixture, new RegExp(`annotate helmrelease openbao ${OWNERS_ANNOTATION}-$`));
    await fixture.kube.mergePatch(RELEASE, { metadata: { annotations: { [OWNERS_ANNOTATION]: null } } });
    await goesOn(fixture);
  });

  it("stops the next step if somebody resumes the HelmRelease, and says who did it and when", async () => {
    const fixture = await stopped();
    await fixture.kube.mergePatch(RELEASE, { spec: { suspend: false } }, { fieldManager: "kubectl-patch" });
    await refusedByName(
      fixture,
      /resumed helmreleases\/openbao \(kubectl-patch \(Update, 20.*Z\)\) during the migration/,
    );
  });

  it("names the last other writer if spec.suspend was removed, because a removed field has no owner", async () => {
    const fixture = await stopped();
    await fixture.kube.mergePatch(RELEASE, { spec: { suspend: null } }, { fieldManager: "flux" });
    await refusedByName(
      fixture,
      /\(the field was removed; the last other writer was kustomize-controller \(Apply, /,
    );
  });
});

describe("step pause, after somebody has resumed and edited the HelmRelease before the stop (F53)", () => {
  simulateTime();

  it("records the values and owners again, so that a rollback restores the edited values", async () => {
    const fixture = fixtureOf();
    await fixture.runAs(pause);
    const spec = { suspend: false, values: { server: { ha: { replicas: 5 } } } };
    await fixture.kube.mergePatch(RELEASE, { spec }, { fieldManager: "kubectl-edit" });
    await fixture.runAs(pause);
    const kept = JSON.parse(annotations(fixture)[VALUES_ANNOTATION]!) as Record<string, unknown>;
    assert.equal(kept["server.ha.replicas"], 5);
    assert.ok(OWNED_VALUES.some((path) => path.join(".") === "server.ha.replicas"));
    await goesOn(fixture.stopped());
  });
});
