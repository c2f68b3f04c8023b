import assert from "node:assert/strict";
import { LAST_APPLIED } from "../../../../components/release/edits/otherAppliers.ts";
import { ArgocdFixture } from "../../../support/fixtures/argocdFixture.ts";
import {
  findingOf,
  lastApplied,
  managedBy,
  serverSet,
  TYPE_FIELD,
  UI,
  uiService,
} from "../../../support/fixtures/editedRelease.ts";
import { APPLICATION } from "../../../support/fixtures/externalFixture.ts";
import { STATEFUL_SET } from "../../../support/fixtures/stepContext.ts";
import { helmApplication } from "../../../support/fakes/fakeArgoCd.ts";

const ignoreDifferences = [{ kind: "Service", jsonPointers: ["/spec/type"] }];

function patched(status: string, spec: object = {}): ArgocdFixture {
  const fixture = new ArgocdFixture("pause");
  const resources = [...helmApplication().status.resources, { kind: "Service", name: "openbao-ui", status }];
  fixture.kube.patch(APPLICATION, { spec, status: { resources } });
  fixture.kube.put(UI, uiService({ type: "NodePort" })).patch(UI, managedBy("kubectl-patch", TYPE_FIELD));
  return fixture;
}

describe("the search for manual edits that an Argo CD sync would undo", () => {
  it("takes the value in Git from the last-applied annotation after a client-side apply", async () => {
    const fixture = patched("OutOfSync");
    fixture.kube.patch(UI, lastApplied(uiService()));
    assert.match(await findingOf(fixture), /is NodePort, and would become ClusterIP/);
  });

  it("finds an edit by its field manager after a server-side apply", async () =>
    assert.match(
      await findingOf(patched("OutOfSync")),
      /would become the value in Git.*serviceType: NodePort/s,
    ));

  it("does not report an edit that Git has too", async () =>
    assert.equal(await findingOf(patched("Synced")), ""));

  it("reports an edit under ignoreDifferences, unless the sync option RespectIgnoreDifferences is set", async () => {
    assert.match(await findingOf(patched("Synced", { ignoreDifferences })), /spec.type/);
    const syncPolicy = { syncOptions: ["RespectIgnoreDifferences=true"] };
    assert.equal(await findingOf(patched("OutOfSync", { ignoreDifferences, syncPolicy })), "");
  });

  for (const [rule, isFound] of [
    [{ kind: "Service", jsonPointers: ["/spec/clusterIP"] }, false],
    [{ kind: "Service", jqPathExpressions: [".spec.ports[].nodePort"] }, false],
    [{ kind: "Service", jqPathExpressions: [".spec.clusterIP, .spec.type"] }, true],
    [{ kind: "Service", group: "serving.knative.dev", jsonPointers: ["/spec"] }, false],
    [{ kind: "*", group: "*", managedFieldsManagers: ["kube-controller-manager"] }, false],
    [{ kind: "*", group: "*", managedFieldsManagers: ["kubectl-patch"] }, true],
  ] as const)
    it(`${isFound ? "reports" : "does not report"} an edited type of a Synced Service with the ignoreDifferences rule ${JSON.stringify(rule)}`, async () => {
      const fixture = patched("Synced", { ignoreDifferences: [rule] });
      assert.equal((await findingOf(fixture)) !== "", isFound);
      fixture.kube.patch(UI, lastApplied(uiService()));
      assert.equal((await findingOf(fixture)) !== "", isFound);
    });

  for (const [rule, isFound] of [
    [{ jsonPointers: ["/spec/template/spec/containers/0/image"] }, true],
    [{ jsonPointers: ["/spec/template/spec/containers/1/image"] }, false],
    [{ jqPathExpressions: ['.spec.template.spec.containers[] | select(.name == "openbao") | .image'] }, true],
    [{ jqPathExpressions: ['.spec.template.spec.containers[] | select(.name == "proxy") | .image'] }, false],
    [{ jqPathExpressions: [".spec.volumeClaimTemplates[]?.apiVersion"] }, false],
  ] as const)
    it(`${isFound ? "reports" : "does not report"} an edited image of a Synced StatefulSet with the ignoreDifferences rule ${JSON.stringify(rule)}`, async () => {
      const fixture = new ArgocdFixture("pause");
      const ignoreDifferences = [{ group: "apps", kind: "StatefulSet", ...rule }];
      fixture.kube.patch(APPLICATION, { spec: { ignoreDifferences } });
      fixture.kube.put(STATEFUL_SET, serverSet({ image: "mirror/openbao:2.4.0" }));
      fixture.kube.patch(STATEFUL_SET, lastApplied(serverSet()));
      assert.equal((await findingOf(fixture)) !== "", isFound);
    });

  it("does not mistake the last-applied annotation of somebody's kubectl apply for the manifest in Git", async () => {
    const fixture = patched("OutOfSync");
    const annotation = { "f:metadata": { "f:annotations": { [`f:${LAST_APPLIED}`]: {} } } };
    fixture.kube
      .patch(UI, lastApplied(uiService({ type: "NodePort" })))
      .patch(UI, managedBy("kubectl-client-side-apply", { ...TYPE_FIELD, ...annotation }));
    assert.match(await findingOf(fixture), /is NodePort, and would become the value in Git/);
  });

  it("reports an added field only if the sync replaces the object (Replace=true)", async () => {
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
