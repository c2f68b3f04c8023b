import assert from "node:assert/strict";
import { CHART_REVISION } from "../../../../components/cluster/copyContainer.ts";
import { OUR_MANAGERS, ownersOf } from "../../../../components/cluster/fieldOwners.ts";
import { at } from "../../../../components/cluster/fields.ts";
import { KubeError } from "../../../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../../../components/cluster/kubeObject.ts";
import { ownersNow } from "../../../../components/release/flux/fieldConflicts.ts";
import { handBack } from "../../../../components/steps/land/handBack.ts";
import { rollbackFlux } from "../../../../components/steps/rollback/rollbackFlux.ts";
import { managedBy } from "../../../support/fakes/fakeFields.ts";
import { byFlux, LandedFixture, OWNER } from "../../../support/fixtures/landedFixture.ts";
import { OLD_VALUES } from "../../../support/fixtures/rollbackFixture.ts";
import {
  PODS,
  RAFT_VALUES,
  RELEASE,
  STATEFUL_SET,
  StepFixture,
} from "../../../support/fixtures/stepContext.ts";
import { findsDone, refusesToAct } from "../../../support/refuses.ts";

const TIME = "2026-11-24T07:00:00Z";
const INTERVAL = ["spec", "interval"];
const RETRIES = ["spec", "upgrade", "remediation", "retries"];
const STANDALONE = ["spec", "values", "server", "standalone", "enabled"];
const CRON_JOB = "/apis/batch/v1/namespaces/openbao/cronjobs/backup";
const POD = `${PODS}/openbao-0`;

const applied = (manager: string, ...fields: string[][]) => managedBy(manager, "Apply", TIME, fields);
const metadataOf = ({ kube }: StepFixture, path: string) => kube.peek<KubeObject>(path)!.metadata!;
const managers = (fixture: StepFixture, path: string) =>
  metadataOf(fixture, path).managedFields?.map(({ manager }) => manager);
const owners = ({ kube }: StepFixture, field: string[]) =>
  ownersOf(kube.peek(RELEASE), field).map(({ manager }) => manager);
const shared = (field: string) => ({
  managedFields: [
    applied("kubectl", INTERVAL),
    managedBy(OUR_MANAGERS.calls, "Update", TIME, [["spec", field]]),
  ],
});

/** Returns a resumed HelmRelease that kubectl applied. The migration has taken over two of its fields. */
function resumed(step: string, values: object): StepFixture {
  const fixture = new StepFixture(step).release(values);
  const annotations = {
    ...ownersNow({ metadata: { managedFields: [applied("kubectl", INTERVAL, RETRIES, STANDALONE)] } }),
    "pulumi.com/patchForce": "true",
    "pulumi.com/patchFieldManager": OUR_MANAGERS.values,
    team: "platform",
  };
  const managedFields = [
    applied("kubectl", INTERVAL),
    applied(OUR_MANAGERS.values, STANDALONE),
    managedBy(OUR_MANAGERS.calls, "Update", TIME, [RETRIES]),
  ];
  const spec = { interval: "5m", upgrade: { remediation: { retries: 3 } } };
  fixture.kube.patch(RELEASE, { metadata: { annotations, managedFields }, spec });
  return fixture;
}

const landed = () =>
  resumed("hand-back", { server: { ...RAFT_VALUES.server, standalone: { enabled: false } } }).done("resume");

describe("step hand-back", () => {
  it("refuses if step resume has not run yet", () =>
    refusesToAct(handBack, resumed("hand-back", RAFT_VALUES), "F72"));

  it("removes the program's field managers and annotations, and changes no spec", async () => {
    const fixture = await landed();
    fixture.kube.put(CRON_JOB, { metadata: shared("suspend"), spec: { suspend: false } });
    fixture.kube.patch(STATEFUL_SET, { metadata: shared("replicas") });
    const paths = [RELEASE, CRON_JOB, STATEFUL_SET];
    const specs = () => paths.map((path) => at(fixture.kube.peek(path), "spec"));
    const before = specs();
    await fixture.run(handBack);
    for (const path of paths) assert.deepEqual(managers(fixture, path), ["kubectl"]);
    assert.deepEqual(metadataOf(fixture, RELEASE).annotations, { team: "platform" });
    assert.deepEqual(specs(), before);
    fixture.kube.writes.length = 0;
    await findsDone(handBack, fixture);
  });

  it("returns each field to the field manager that owned it before the pause", async () => {
    const fixture = await landed();
    await fixture.run(handBack);
    assert.deepEqual([owners(fixture, RETRIES), owners(fixture, STANDALONE)], [["kubectl"], ["kubectl"]]);
  });

  it("makes Flux apply the HelmRelease again although it already equals Git, so that Flux owns the values", async () => {
    const flux = await LandedFixture.make(true, new StepFixture("hand-back"));
    const { fixture, kube, values } = flux;
    const ours = applied(OUR_MANAGERS.values, STANDALONE);
    flux.release(values, [applied("kustomize-controller", INTERVAL), ours]).onRun(() => {
      if (at(kube.peek(RELEASE), ...INTERVAL) === "5m") return;
      kube.patch(RELEASE, { metadata: { managedFields: [byFlux(values), ours] }, spec: { interval: "5m" } });
    });
    kube.patch(RELEASE, { spec: { interval: "5m" } });
    kube.patch(OWNER, { metadata: shared("suspend") });
    await fixture.run(handBack);
    assert.deepEqual(owners(fixture, STANDALONE), ["kustomize-controller"]);
    assert.deepEqual(managers(fixture, OWNER), ["kubectl"]);
  });

  it("restores the interval that it changed to provoke an apply if Flux does not apply the HelmRelease", async () => {
    const flux = await LandedFixture.make(true, new StepFixture("hand-back"));
    flux
      .release(flux.values, [applied("kubectl", RETRIES), applied(OUR_MANAGERS.values, STANDALONE)])
      .onRun();
    flux.kube.patch(RELEASE, { spec: { interval: "5m" } });
    await flux.fixture.run(handBack);
    assert.equal(at(flux.kube.peek(RELEASE), ...INTERVAL), "5m");
  });

  it("labels the pod that copied the data with the revision that it really runs, and not with a newer one", async () => {
    const fixture = (await landed()).statefulSet(3, "newer");
    fixture.kube.patch(POD, { metadata: { annotations: { [CHART_REVISION]: "without-copy" } } });
    await fixture.run(handBack);
    const { labels, annotations } = metadataOf(fixture, POD);
    assert.deepEqual([labels?.["controller-revision-hash"], annotations], ["without-copy", {}]);
  });

  it("retries a patch after a conflict, and only warns if the patch is forbidden", async () => {
    const fixture = await landed();
    fixture.kube.patch(STATEFUL_SET, { metadata: shared("replicas") });
    const statuses = [409, 403];
    const patch = fixture.kube.mergePatch.bind(fixture.kube);
    fixture.kube.mergePatch = (path, ...rest) =>
      path === STATEFUL_SET
        ? Promise.reject(new KubeError("no", statuses.shift()!, ""))
        : patch(path, ...rest);
    assert.deepEqual((await fixture.run(handBack)).observed, { denied: 1 });
    assert.match(fixture.said.join(), /statefulsets\/openbao was denied \(HTTP 403\).*--force-conflicts/);
    assert.deepEqual(managers(fixture, RELEASE), ["kubectl"]);
  });
});

describe("step rollback-flux, at the end of a rollback,", () => {
  it("returns the HelmRelease's fields to their earlier field managers, and removes the program's annotations", async () => {
    const fixture = resumed("rollback-flux", OLD_VALUES).rendered("file");
    await fixture.run(rollbackFlux);
    assert.deepEqual([owners(fixture, RETRIES), owners(fixture, STANDALONE)], [["kubectl"], ["kubectl"]]);
    assert.deepEqual(metadataOf(fixture, RELEASE).annotations, { team: "platform" });
  });
});
