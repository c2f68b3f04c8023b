import assert from "node:assert/strict";
import { KUSTOMIZATIONS, SOURCE } from "../../../rehearsal/objects/gitOps.ts";
import { removeFlux } from "../../../rehearsal/source/removeFlux.ts";
import { OWN_LABELS } from "../../../rehearsal/objects/namespaces.ts";
import { FakeKube } from "../../support/fakes/fakeKube.ts";

const NAMESPACE = "/api/v1/namespaces/flux-system";

function fixture(labels: Record<string, string>): FakeKube {
  const kube = new FakeKube();
  kube.put(NAMESPACE, { metadata: { name: "flux-system", labels } });
  kube.put(`${KUSTOMIZATIONS}/apps`, { metadata: { name: "apps" } });
  kube.put(`${SOURCE}/flux-system`, { metadata: { name: "flux-system" } });
  return kube;
}

describe("the removal of a rehearsal's Flux objects", () => {
  it("changes nothing if the rehearsal did not create the namespace flux-system", async () => {
    const kube = fixture({ "openbao-raft-migration/rehearsal": "true" });
    await removeFlux(kube);
    assert.deepEqual(kube.writes, []);
  });

  it("changes nothing if the cluster has no Flux", async () => {
    const kube = new FakeKube();
    await removeFlux(kube);
    assert.deepEqual(kube.writes, []);
  });

  it("deletes the Kustomizations, the source and the namespace flux-system if the rehearsal created that namespace", async () => {
    const kube = fixture(OWN_LABELS);
    await removeFlux(kube);
    for (const path of [NAMESPACE, `${KUSTOMIZATIONS}/apps`, `${SOURCE}/flux-system`])
      assert.equal(kube.peek(path), undefined, path);
  });
});
