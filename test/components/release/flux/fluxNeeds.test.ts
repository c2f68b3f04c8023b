import assert from "node:assert/strict";
import { readFluxAccount } from "../../../../components/gate/deliveries/flux/readFluxAccount.ts";
import { fluxNeeds, missingNeeds, unknownNeed } from "../../../../components/release/flux/fluxNeeds.ts";
import { FakeKube } from "../../../support/fakes/fakeKube.ts";

const DEPENDENCY = "/apis/helm.toolkit.fluxcd.io/v2/namespaces/openbao/helmreleases/storage";
const CHARTS = "/apis/source.toolkit.fluxcd.io/v1/namespaces/openbao";

const AT = { namespace: "openbao", release: "openbao" };

const of = async (kube: FakeKube, release: object) => fluxNeeds(kube, release, "openbao");
const object = (status: object) => ({ metadata: { generation: 2 }, status });
const condition = (type: string, status: string) => ({ type, status });

describe("the check of the dependencies and the chart that Flux needs for an upgrade (F54)", () => {
  const dependent = (more: object = {}) => ({ spec: { dependsOn: [{ name: "storage", ...more }] } });

  it("counts a dependency as ready only if its newest generation is Ready", async () => {
    const ready = [condition("Ready", "True")];
    for (const [observedGeneration, state] of [
      [2, "ready"],
      [1, "not ready"],
    ] as const) {
      const kube = new FakeKube().put(DEPENDENCY, object({ observedGeneration, conditions: ready }));
      assert.deepEqual(await of(kube, dependent()), [{ object: "HelmRelease openbao/storage", state }]);
    }
  });

  it("counts a dependency with its own readyExpr as ready, and leaves that expression to Flux", async () => {
    const kube = new FakeKube().put(DEPENDENCY, object({}));
    const [need] = await of(kube, dependent({ readyExpr: "dep.spec.suspend" }));
    assert.equal(need?.state, "ready");
  });

  it("does not report an object as missing if the user may not read it", async () => {
    const needs = await of(new FakeKube().fail("get", DEPENDENCY, 403, "Forbidden"), dependent());
    assert.deepEqual([needs[0]?.state, missingNeeds(needs)], ["unseen", undefined]);
  });

  it("counts a chart source as ready if it has an artifact and is not stalled, even if it cannot be reached now", async () => {
    const chart = { spec: { chartRef: { kind: "OCIRepository", name: "bao" } } };
    const status = { observedGeneration: 2, conditions: [condition("Ready", "False")] };
    const state = async (more: object) => {
      const kube = new FakeKube().put(`${CHARTS}/ocirepositories/bao`, object({ ...status, ...more }));
      return (await of(kube, chart))[0]?.state;
    };
    assert.equal(await state({ artifact: { revision: "0.29.2@sha256:ab" } }), "ready");
    assert.equal(await state({}), "not ready");
    assert.equal(await state({ artifact: {}, conditions: [condition("Stalled", "True")] }), "not ready");
  });

  it("reads the OCIRepository that Flux has created from spec.chart", async () => {
    const release = { status: { helmChart: "OCIRepository/openbao/openbao-bao" } };
    const kube = new FakeKube().put(
      `${CHARTS}/ocirepositories/openbao-bao`,
      object({ observedGeneration: 2 }),
    );
    assert.deepEqual(await of(kube, release), [
      { object: "OCIRepository openbao/openbao-bao", state: "not ready" },
    ]);
  });

  it("reports a source of any other kind or form as unknown, and not as missing", async () => {
    for (const release of [
      { status: { helmChart: "Bundle/openbao/bao" } },
      { status: { helmChart: "v2/Bundle/openbao/bao" } },
      { spec: { chartRef: { kind: "Bundle", name: "bao" } } },
      { spec: { chartRef: { url: "oci://registry.example/bao" } } },
    ]) {
      const needs = await of(new FakeKube(), release);
      assert.match(unknownNeed(needs) ?? "", /^it is not known whether/);
      assert.equal(missingNeeds(needs), undefined);
    }
  });
});

describe("the service account with which Flux applies the release (F59)", () => {
  const release = { spec: { serviceAccountName: "tenant" } };

  it("is taken from the HelmRelease's namespace, and its permissions are checked in OpenBao's namespace", async () => {
    const kube = new FakeKube().answer(
      "create",
      /namespaces\/openbao\/localsubjectaccessreviews$/,
      (_path, _query, body) => {
        const { user } = (body as { spec: { user: string } }).spec;
        return { status: { allowed: user === "system:serviceaccount:flux-system:tenant" } };
      },
    );
    const elsewhere = { ...AT, helmRelease: { namespace: "flux-system" } };
    const account = await readFluxAccount(kube, release, elsewhere, undefined);
    assert.deepEqual(account, { name: "flux-system/tenant", lacks: [] });
  });

  it("needs no permissions on pods if it may escalate and bind Roles", async () => {
    const kube = new FakeKube().answer("create", /localsubjectaccessreviews$/, (_path, _query, body) => {
      const { resource } = (body as { spec: { resourceAttributes: { resource: string } } }).spec
        .resourceAttributes;
      return { status: { allowed: resource !== "pods" } };
    });
    const account = await readFluxAccount(kube, release, AT, undefined);
    assert.deepEqual(account, { name: "openbao/tenant", lacks: [] });
  });

  it("is not checked if the HelmRelease names none, so that Flux uses its own account", async () => {
    const kube = new FakeKube().fail("get", /helm-controller$/, 403, "Forbidden");
    assert.equal(await readFluxAccount(kube, { spec: {} }, AT, undefined), undefined);
    assert.deepEqual(kube.writes, []);
  });
});
