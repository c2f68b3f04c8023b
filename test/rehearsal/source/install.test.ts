import assert from "node:assert/strict";
import { at } from "../../../components/cluster/fields.ts";
import { APPLICATIONS } from "../../../rehearsal/objects/gitOps.ts";
import { OWN_LABELS } from "../../../rehearsal/objects/namespaces.ts";
import { installSource, removeSource, SOURCE_NAMESPACES } from "../../../rehearsal/source/install.ts";
import { FakeKube } from "../../support/fakes/fakeKube.ts";

const USERS_LABEL = { "openbao-raft-migration/rehearsal": "true" };
const NAMESPACE = "/api/v1/namespaces/openbao";
const VOLUMES = "/api/v1/persistentvolumes";
const BINDINGS = "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings";
const [BEFORE, CREATED, AFTER] = ["2026-01-01T00:00:00Z", "2026-02-01T00:00:00Z", "2026-03-01T00:00:00Z"];

/** Adds a retained volume and a ClusterRoleBinding of the namespace openbao. */
function addClusterObjects(
  kube: FakeKube,
  name: string,
  creationTimestamp: string,
  isProvisioned = true,
): void {
  const annotations: Record<string, string> = isProvisioned
    ? { "pv.kubernetes.io/provisioned-by": "csi" }
    : {};
  kube
    .put(`${VOLUMES}/${name}`, {
      metadata: { creationTimestamp, annotations },
      spec: { claimRef: { namespace: "openbao" }, persistentVolumeReclaimPolicy: "Retain" },
    })
    .put(`${BINDINGS}/${name}`, {
      metadata: { creationTimestamp, labels: { "app.kubernetes.io/name": "openbao" } },
      subjects: [{ namespace: "openbao" }],
    });
}

describe("the removal of an earlier rehearsal's installation", () => {
  for (const name of SOURCE_NAMESPACES)
    it(`changes nothing if the namespace ${name} has the label openbao-raft-migration/rehearsal, which users set, but no mark that a rehearsal created it`, async () => {
      const kube = new FakeKube()
        .put(`/api/v1/namespaces/${name}`, { metadata: { labels: USERS_LABEL } })
        .put("/api/v1/namespaces/flux-system", { metadata: { labels: OWN_LABELS } })
        .put(`${APPLICATIONS}/openbao`, { metadata: { labels: OWN_LABELS } });
      const refusal = new RegExp(
        `"${name}" exists, and has no mark .* 1\\.4\\.0 or older .*#what-it-deletes`,
      );
      await assert.rejects(removeSource({ kube }), refusal);
      await assert.rejects(installSource({ kube, log: () => undefined }), refusal);
      assert.deepEqual(kube.writes, []);
    });

  it("keeps the volume and binding of an earlier namespace of the same name, and an Argo CD Application that has only the label which users set", async () => {
    const kube = new FakeKube().put(`${APPLICATIONS}/openbao`, { metadata: { labels: USERS_LABEL } });
    addClusterObjects(kube, "earlier", BEFORE);
    await removeSource({ kube });
    assert.deepEqual(kube.writes, []);
  });

  it("deletes its own namespace, and only the volumes and bindings that were made for it", async () => {
    const kube = new FakeKube()
      .put(NAMESPACE, { metadata: { labels: OWN_LABELS, creationTimestamp: CREATED } })
      .put(`${APPLICATIONS}/openbao`, { metadata: { labels: OWN_LABELS } });
    addClusterObjects(kube, "earlier", BEFORE);
    addClusterObjects(kube, "by-hand", AFTER, false);
    addClusterObjects(kube, "own", AFTER);
    const policyOf = (name: string): unknown =>
      at(kube.peek(`${VOLUMES}/${name}`), "spec", "persistentVolumeReclaimPolicy");
    // Kubernetes deletes a volume with the policy Delete when its namespace is gone.
    kube.answer("remove", NAMESPACE, () => {
      for (const name of ["earlier", "by-hand", "own"])
        if (policyOf(name) === "Delete") kube.drop(`${VOLUMES}/${name}`);
      return undefined;
    });
    await removeSource({ kube });
    for (const path of [NAMESPACE, `${APPLICATIONS}/openbao`, `${VOLUMES}/own`, `${BINDINGS}/own`])
      assert.equal(kube.peek(path), undefined, path);
    assert.deepEqual(["earlier", "by-hand"].map(policyOf), ["Retain", "Retain"]);
    assert.notEqual(kube.peek(`${BINDINGS}/earlier`), undefined);
  });
});
