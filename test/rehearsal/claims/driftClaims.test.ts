import assert from "node:assert/strict";
import { driftClaims, readDrift, type DriftView } from "../../../rehearsal/claims/driftClaims.ts";
import { CANARY, LandedFixture } from "../../support/fixtures/landedFixture.ts";
import { RELEASE } from "../../support/fixtures/stepContext.ts";

const HELD = [true, true, true, true, true];
const JOURNAL = "/api/v1/namespaces/openbao/configmaps/openbao-raft-migration-journal";

describe("the rehearsal's independent claims that nothing has drifted after stage land (I39)", () => {
  let view: DriftView;
  let fixture: LandedFixture;

  before(async () => {
    fixture = (await LandedFixture.make()).onRun();
    const { observed } = await fixture.run();
    await fixture.fixture.done("zero-drift", observed);
    const { checkout } = fixture.fixture.context.input.git!;
    const files = { folder: checkout, ref: "HEAD", delivery: "flux", applied: true } as const;
    view = await readDrift(fixture.kube, files, () => Promise.resolve([]));
  });

  const held = (change: Partial<DriftView>) => driftClaims({ ...view, ...change }).map(({ holds }) => holds);
  const failing = (change: Partial<DriftView>) => held(change).findIndex((holds) => !holds);

  it("all hold if Git's values, Helm's record, the chart, the objects, the pods and the program's own proof agree", () => {
    assert.deepEqual(held({}), HELD, JSON.stringify(driftClaims(view)));
  });

  it("fail if a value differs in Git, in the HelmRelease or in Helm's record, and name its key but not its value (I1)", () => {
    const other = { ...view.landed, more: CANARY };
    for (const change of [
      { landed: other },
      { desired: other },
      { stored: { ...view.stored, config: other } },
    ]) {
      assert.equal(failing(change), 0);
      const { seen } = driftClaims({ ...view, ...change })[0]!;
      assert.match(seen, /more/);
      assert.ok(!seen.includes(CANARY), seen);
    }
  });

  it("ignore unrelated values in Git's values file if no tool applies that file, but still compare the migration's values and Helm's whole record", () => {
    assert.equal(failing({ applied: false, landed: { ...view.landed, more: 1 } }), -1);
    assert.equal(failing({ applied: false, landed: { server: { standalone: { enabled: true } } } }), 0);
    assert.equal(failing({ applied: false, stored: { ...view.stored, config: {} } }), 0);
  });

  it("fail if the chart version has changed, or if Flux reports another revision than Helm (I39)", () => {
    const metadata = { name: "openbao", version: "0.30.0" };
    assert.equal(failing({ stored: { ...view.stored, chart: { metadata } } }), 1);
    assert.equal(failing({ history: { ...view.history, version: 7 } }), 1);
  });

  it("fail if a dry run would change an object, or if no object was compared", () => {
    assert.equal(failing({ drifted: ["StatefulSet/openbao/openbao changed"] }), 2);
    assert.equal(failing({ objects: 0 }), 2);
  });

  it("fail if a pod was restarted, added or removed (I39)", () => {
    assert.equal(failing({ pods: { ...view.pods, "openbao-1": "uid-1/1" } }), 3);
    assert.equal(failing({ pods: { ...view.pods, "openbao-3": "uid-3/0" } }), 3);
    const { "openbao-2": _gone, ...others } = view.pods;
    assert.equal(failing({ pods: others }), 3);
  });

  it("fail if the journal has no proof by step zero-drift, or if that proof names another revision or restarted pods (I39)", () => {
    const without = view.journal.filter(({ step }) => step !== "zero-drift");
    assert.equal(failing({ journal: without }), 4);
    for (const observed of [
      { revision: 7, pods: "same" },
      { revision: 8, pods: "restarted, told once" },
    ]) {
      const proof = { ...view.journal.at(-1)!, step: "zero-drift", beat: "done" as const, observed };
      assert.equal(failing({ journal: [...without, proof] }), 4);
    }
  });

  it("are based on Helm's newest revision only, and end with an error if Helm knows no release", async () => {
    const helm = await LandedFixture.make(false);
    helm.helm({ revision: 9, manifest: "" });
    const { checkout } = helm.fixture.context.input.git!;
    const files = { folder: checkout, ref: "HEAD", delivery: "flux", applied: true } as const;
    helm.release();
    const seen = await readDrift(helm.kube, files, () => Promise.resolve([]));
    assert.deepEqual([seen.stored.version, seen.objects], [9, 0]);
    for (const n of [8, 9])
      helm.kube.drop(`/api/v1/namespaces/openbao/secrets/sh.helm.release.v1.openbao.v${n}`);
    await assert.rejects(readDrift(helm.kube, files), /Helm knows no release/);
    assert.ok(helm.kube.peek(RELEASE) !== undefined && helm.kube.peek(JOURNAL) !== undefined);
  });
});
