import assert from "node:assert/strict";
import { networkPolicyObject } from "../../../../components/cluster/raftPolicyObjects.ts";
import { selectorMatchesLabels } from "../../../../components/cluster/selector.ts";
import { appliedByHelm } from "../../../../components/release/record/appliedByHelm.ts";
import { locateRelease, renderedName } from "../../../../components/release/locateRelease.ts";
import { readRelease } from "../../../../components/release/releaseReader.ts";
import { upgradeArgs } from "../../../../components/release/helm/runHelm.ts";
import { readDelivery } from "../../../../components/release/detectDelivery.ts";
import { unusualLabels } from "../../../../components/stages/restrictedDirections.ts";
import { FakeKube } from "../../../support/fakes/fakeKube.ts";
import { releaseSecret } from "../../../support/fixtures/helmRelease.ts";
import { standaloneFixture, STATEFUL_SET } from "../../../support/fixtures/gateFixture.ts";

const NS = "openbao";
const SETS = `/apis/apps/v1/namespaces/${NS}/statefulsets`;
const RELEASES = `/apis/helm.toolkit.fluxcd.io/v2/namespaces/${NS}/helmreleases`;

/** A plain Helm release "vault", whose StatefulSet has the name that the chart derives from it. */
function byHelm(statefulSet: string, values: object = {}): FakeKube {
  const secret = releaseSecret({ revision: 1, values });
  const labels = { ...secret.metadata!.labels, name: "vault" };
  return new FakeKube()
    .put(`/api/v1/namespaces/${NS}/secrets/sh.helm.release.v1.vault.v1`, {
      ...secret,
      metadata: { ...secret.metadata, labels },
    })
    .put(`${SETS}/${statefulSet}`, {
      metadata: { annotations: { "meta.helm.sh/release-name": "vault" } },
    });
}

describe("a Helm release and its StatefulSet with different names", () => {
  const cases: [values: object, statefulSet: string][] = [
    [{}, "vault-openbao"],
    [{ fullnameOverride: "bao" }, "bao"],
    [{ nameOverride: "secrets" }, "vault-secrets"],
  ];
  for (const [values, statefulSet] of cases)
    for (const release of ["vault", statefulSet])
      it(`are both found if the config names the ${release === statefulSet ? "StatefulSet" : "Helm release"}, and the Helm values set ${Object.keys(values)[0] ?? "no name override"}`, async () => {
        const kube = byHelm(statefulSet, values);
        const named = await renderedName(kube, { namespace: NS, release, delivery: "helm" });
        const helmRelease = await locateRelease(kube, named);
        const name = { ...named, helmRelease };
        assert.deepEqual([name.release, helmRelease?.name], [statefulSet, "vault"]);
        assert.equal((await appliedByHelm(kube, name, await readRelease(kube, name)))?.revision, 1);
        assert.deepEqual(upgradeArgs(name, "/chart", []).slice(0, 2), ["upgrade", "vault"]);
      });

  it("are both found through the HelmRelease with Flux", async () => {
    const flux = { "helm.toolkit.fluxcd.io/name": "vault", "helm.toolkit.fluxcd.io/namespace": NS };
    const kube = new FakeKube()
      .put(`${RELEASES}/vault`, { metadata: { name: "vault", namespace: NS }, spec: { values: {} } })
      .put(`${SETS}/vault-openbao`, { metadata: { labels: flux } });
    const named = await renderedName(kube, { namespace: NS, release: "vault" });
    assert.equal(named.release, "vault-openbao");
    assert.deepEqual(await locateRelease(kube, named), { namespace: NS, name: "vault" });
  });

  it("are both found with delivery external, together with Helm's release record", async () => {
    const kube = byHelm("vault-openbao").put(`/api/v1/namespaces/${NS}/configmaps/vault-openbao-config`, {});
    const named = await renderedName(kube, { namespace: NS, release: "vault", delivery: "external" });
    assert.equal(named.release, "vault-openbao");
    const name = { namespace: NS, release: named.release, delivery: "external" as const };
    const release = await readRelease(kube, name);
    assert.equal((await appliedByHelm(kube, name, release))?.revision, 1);
  });

  for (const delivery of ["flux", "external"] as const)
    it(`are found through Helm's release record even if the config says delivery ${delivery}`, async () => {
      const kube = byHelm("bao", { fullnameOverride: "bao" });
      const { release } = await renderedName(kube, { namespace: NS, release: "vault", delivery });
      assert.equal(release, "bao");
      const seen = await readDelivery(kube, { namespace: NS, release, delivery });
      assert.deepEqual(seen, { helm: "revision 1, deployed" });
    });

  it("are not guessed if neither exists, so that the gate reports the configured name as missing", async () => {
    const name = { namespace: NS, release: "vault" };
    assert.equal(await renderedName(new FakeKube(), name), name);
  });

  it("get a Raft network policy that selects the pods by their actual labels", async () => {
    const fixture = standaloneFixture();
    assert.equal(unusualLabels(await fixture.readState(), "openbao"), undefined);
    const labels = { "app.kubernetes.io/name": "secrets", "app.kubernetes.io/instance": "vault" };
    fixture.patch(STATEFUL_SET, { spec: { template: { metadata: { labels } } } });
    const podLabels = unusualLabels(await fixture.readState(), "openbao");
    const { spec } = networkPolicyObject({ namespace: NS, release: "openbao", podLabels }, ["Ingress"]);
    assert.equal(
      selectorMatchesLabels(spec["podSelector"] as object, { ...labels, component: "server" }),
      true,
    );
  });
});
