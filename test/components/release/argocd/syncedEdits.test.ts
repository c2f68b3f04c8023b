import assert from "node:assert/strict";
import { ArgocdFixture } from "../../../support/fixtures/argocdFixture";
import { findingOf, managedBy, TYPE_FIELD, UI, uiService } from "../../../support/fixtures/editedRelease";
import { APPLICATION } from "../../../support/fixtures/externalFixture";
import { helmApplication } from "../../../support/fakes/fakeArgoCd";

const ignoreDifferences = [{ kind: "Service", jsonPointers: ["/spec/type"] }];

function patched(status: string, spec: object = {}): ArgocdFixture {
  const fixture = new ArgocdFixture("pause");
  const resources = [...helmApplication().status.resources, { kind: "Service", name: "openbao-ui", status }];
  fixture.kube.patch(APPLICATION, { spec, status: { resources } });
  fixture.kube.put(UI, uiService({ type: "NodePort" })).patch(UI, managedBy("kubectl-patch", TYPE_FIELD));
  return fixture;
}

describe("edits that a sync of Argo CD would undo", () => {
  it("takes Git's value from the last client-side apply", async () => {
    const fixture = patched("OutOfSync");
    const annotations = { "kubectl.kubernetes.io/last-applied-configuration": JSON.stringify(uiService()) };
    fixture.kube.patch(UI, { metadata: { annotations } });
    assert.match(await findingOf(fixture), /is NodePort, and would become ClusterIP/);
  });

  it("goes by the field managers after a server-side apply", async () =>
    assert.match(
      await findingOf(patched("OutOfSync")),
      /would become the value in Git.*serviceType: NodePort/s,
    ));

  it("passes an edit that Git has, too", async () => assert.equal(await findingOf(patched("Synced")), ""));

  it("finds an ignored difference, unless the sync respects it", async () => {
    assert.match(await findingOf(patched("Synced", { ignoreDifferences })), /spec.type/);
    const syncPolicy = { syncOptions: ["RespectIgnoreDifferences=true"] };
    assert.equal(await findingOf(patched("OutOfSync", { ignoreDifferences, syncPolicy })), "");
  });

  it("finds an added field if the sync replaces the object", async () => {
    const fixture = patched("Synced");
    fixture.kube.patch(UI, {
      spec: { loadBalancerIP: "192.0.2.1" },
      ...managedBy("kubectl-edit", { "f:spec": { "f:loadBalancerIP": {} } }),
    });
    assert.equal(await findingOf(fixture), "");
    fixture.kube.patch(APPLICATION, { spec: { syncPolicy: { syncOptions: ["Replace=true"] } } });
    assert.match(await findingOf(fixture), /loadBalancerIP is 192.0.2.1/);
  });
});
