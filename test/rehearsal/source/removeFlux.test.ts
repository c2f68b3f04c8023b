import assert from "node:assert/strict";
import { KUSTOMIZATIONS, SOURCE } from "../../../rehearsal/objects/gitOps";
import { removeFlux } from "../../../rehearsal/source/removeFlux";
import { OWN_LABELS } from "../../../rehearsal/objects/namespaces";
import { FakeKube } from "../../support/fakes/fakeKube";

const NAMESPACE = "/api/v1/namespaces/flux-system";

function fixture(labels: Record<string, string>): FakeKube {
  const kube = new FakeKube();
  kube.put(NAMESPACE, { metadata: { name: "flux-system", labels } });
  kube.put(`${KUSTOMIZATIONS}/apps`, { metadata: { name: "apps" } });
  kube.put(`${SOURCE}/flux-system`, { metadata: { name: "flux-system" } });
  return kube;
}

describe("removing what a rehearsal under Flux left", () => {
  it("touches nothing of a Flux that is not the rehearsal's", async () => {
    const kube = fixture({ "openbao-raft-migration/rehearsal": "true" });
    await removeFlux(kube);
    assert.deepEqual(kube.writes, []);
  });

  it("does nothing where there is no Flux", async () => {
    const kube = new FakeKube();
    await removeFlux(kube);
    assert.deepEqual(kube.writes, []);
  });

  it("takes the Kustomizations and the source away with the rehearsal's own namespace", async () => {
    const kube = fixture(OWN_LABELS);
    await removeFlux(kube);
    for (const path of [NAMESPACE, `${KUSTOMIZATIONS}/apps`, `${SOURCE}/flux-system`])
      assert.equal(kube.peek(path), undefined, path);
  });
});
