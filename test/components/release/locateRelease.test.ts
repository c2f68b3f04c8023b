import assert from "node:assert/strict";
import { runGate } from "../../../components/gate/gate.ts";
import { locateRelease, renderedName } from "../../../components/release/locateRelease.ts";
import { FakeKube } from "../../support/fakes/fakeKube.ts";
import { releaseSecret } from "../../support/fixtures/helmRelease.ts";
import {
  configOf,
  RELEASE,
  standaloneFixture,
  STATEFUL_SET,
  type GateFixture,
} from "../../support/fixtures/gateFixture.ts";

const AT = { namespace: "openbao", release: "openbao" };
const SECRETS = "/api/v1/namespaces/flux-system/secrets";
const ELSEWHERE = "/apis/helm.toolkit.fluxcd.io/v2/namespaces/flux-system/helmreleases/secrets";

/** Flux installed the server from flux-system. */
function elsewhere(chartName = "openbao", label = "openbao-0.29.2"): GateFixture {
  const fixture = standaloneFixture();
  const labels = {
    "helm.toolkit.fluxcd.io/name": "secrets",
    "helm.toolkit.fluxcd.io/namespace": "flux-system",
  };
  const template = { metadata: { labels: { "helm.sh/chart": label } } };
  fixture.patch(STATEFUL_SET, { metadata: { labels }, spec: { template } });
  const release = fixture.kube.peek<Record<string, Record<string, unknown>>>(RELEASE)!;
  const spec = { ...release["spec"], targetNamespace: "openbao", releaseName: "openbao" };
  const metadata = { ...release["metadata"], name: "secrets", namespace: "flux-system" };
  fixture.kube.drop(RELEASE).put(ELSEWHERE, {
    metadata,
    spec,
    status: { ...release["status"], history: [{ name: "openbao", chartName, status: "deployed" }] },
  });
  return fixture;
}

/** Stores Helm's release record for a chart with these dependencies. */
function recorded(fixture: GateFixture, ...dependencies: object[]): GateFixture {
  const made = releaseSecret({ revision: 1, dependencies });
  fixture.kube.put(`${SECRETS}/sh.helm.release.v1.openbao.v1`, made);
  return fixture;
}

describe("the search for the release that installs the server (I38)", () => {
  it("finds the HelmRelease by the labels that Flux puts on the StatefulSet", async () => {
    const found = await locateRelease(elsewhere().kube, AT);
    assert.deepEqual(found, { namespace: "flux-system", name: "secrets" });
  });

  it("finds the HelmRelease even if the user may not read it, so that the gate can name the missing permission (F59)", async () => {
    const fixture = elsewhere();
    fixture.kube.fail("get", ELSEWHERE, 403, "Forbidden");
    const { config, report } = await runGate(
      { ok: true, config: configOf({ stage: "network" }) },
      fixture.access,
    );
    assert.deepEqual(config.helmRelease, { namespace: "flux-system", name: "secrets" });
    const found = report.rows.find(({ check }) => check.id === "helm-release-exists")?.judgement.found;
    assert.match(found ?? "", /namespaces\/flux-system\/helmreleases\/secrets: HTTP 403/);
  });

  it("returns nothing if the HelmRelease has the default name and namespace, so that no step of an older stack runs again", async () => {
    const fixture = standaloneFixture();
    assert.equal(await locateRelease(fixture.kube, AT), undefined);
    const labels = {
      "helm.toolkit.fluxcd.io/name": "openbao",
      "helm.toolkit.fluxcd.io/namespace": "openbao",
    };
    fixture.patch(STATEFUL_SET, { metadata: { labels } });
    assert.equal(await locateRelease(fixture.kube, AT), undefined);
    assert.equal(await locateRelease(elsewhere().kube, { ...AT, delivery: "helm" }), undefined);
  });

  it("prefers the config's HelmRelease name to the labels, and still takes the namespace from the labels", async () => {
    const named = { ...AT, helmRelease: { name: "vault" } };
    assert.deepEqual(await locateRelease(elsewhere().kube, named), {
      namespace: "flux-system",
      name: "vault",
    });
  });

  it("keeps the dependency that the config names for a chart that Argo CD or another tool deploys", async () => {
    for (const delivery of ["argocd", "external"] as const) {
      const named = { ...AT, delivery, helmRelease: { dependency: "bao" } };
      assert.equal((await locateRelease(standaloneFixture().kube, named))?.dependency, "bao");
      assert.equal(await locateRelease(standaloneFixture().kube, { ...AT, delivery }), undefined);
    }
  });

  it("finds OpenBao's values below the alias, or else the name, of the dependency that rendered the server", async () => {
    const keyFor = async (label: string, ...all: object[]) =>
      (await locateRelease(recorded(elsewhere("platform", label), ...all).kube, AT))?.dependency;
    const [plain, aliased] = [{ name: "openbao" }, { name: "openbao", alias: "vault" }];
    assert.equal(await keyFor("openbao-0.29.2", { name: "postgresql" }, plain), "openbao");
    assert.equal(await keyFor("vault-0.29.2", plain, aliased), "vault");
    assert.equal(await keyFor("openbao-0.29.2", { name: "openbao-wrapper" }), undefined);
  });

  it("finds a HelmRelease in another namespace by its targetNamespace, and derives the StatefulSet's name from it", async () => {
    const kube = new FakeKube()
      .put(ELSEWHERE.replace(/secrets$/, "openbao"), {
        metadata: { namespace: "flux-system" },
        spec: { targetNamespace: "openbao" },
      })
      .put(STATEFUL_SET.replace(/openbao$/, "openbao-openbao"), {});
    const helmRelease = { namespace: "flux-system", name: "openbao" };
    assert.deepEqual(await renderedName(kube, AT), { ...AT, release: "openbao-openbao", helmRelease });
    kube.fail("get", /v2\/helmreleases$/, 403, "Forbidden");
    assert.deepEqual(await renderedName(kube, AT), AT);
  });

  it("puts its result into the config that the gate checks and the steps receive", async () => {
    const config = configOf({ stage: "network" });
    const { report, config: used } = await runGate({ ok: true, config }, elsewhere().access);
    assert.deepEqual(used.helmRelease, { namespace: "flux-system", name: "secrets" });
    const outcome = (id: string) => report.rows.find(({ check }) => check.id === id)?.outcome;
    assert.equal(outcome("helm-release-exists"), "PASS");
    assert.equal(outcome("delivery-fits"), "PASS");
  });
});
