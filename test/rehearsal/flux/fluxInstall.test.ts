import assert from "node:assert/strict";
import { waitForKustomization } from "../../../rehearsal/flux/fluxInstall.ts";
import { KUSTOMIZATIONS, SOURCE } from "../../../rehearsal/objects/gitOps.ts";
import { OWNER } from "../../../rehearsal/flux/objects.ts";
import { FakeKube } from "../../support/fakes/fakeKube.ts";

const REPOSITORIES = "/apis/source.toolkit.fluxcd.io/v1/namespaces/openbao/helmrepositories";

describe("the rehearsal's wait for the Kustomization that owns the HelmRelease", () => {
  function fixture(observedGeneration: number): FakeKube {
    const conditions = [{ type: "Ready", status: "True", message: "Applied revision" }];
    const kube = new FakeKube();
    kube.put(`${KUSTOMIZATIONS}/${OWNER}`, {
      metadata: { name: OWNER, generation: 2 },
      status: { observedGeneration, conditions },
    });
    const failed = [{ type: "Ready", status: "False", message: "connection refused" }];
    kube.put(`${SOURCE}/flux-system`, { metadata: { name: "flux-system" }, status: { conditions: failed } });
    kube.put(`${REPOSITORIES}/openbao`, { metadata: { name: "openbao" } });
    return kube;
  }

  it("ends when the Kustomization is Ready at its newest generation", async () => {
    await waitForKustomization(fixture(2), 0.1, () => undefined);
  });

  it("times out if only an older generation is Ready, and reports the status of Flux's sources", async () => {
    await assert.rejects(
      waitForKustomization(fixture(1), 0.1, () => undefined),
      /Kustomization infrastructure-controllers to be ready.*GitRepository flux-system says: Ready: connection refused.*HelmRepository openbao says: nothing/s,
    );
  });
});
