import assert from "node:assert/strict";
import { chartApplier } from "../../../rehearsal/argoCd/chartApplier.ts";
import { APPLICATIONS } from "../../../rehearsal/objects/gitOps.ts";
import { FakeKube } from "../../support/fakes/fakeKube.ts";

describe("a rehearsal with the cluster's own Argo CD", () => {
  it("refuses to take over an existing Application of the same name that no rehearsal created", async () => {
    const kube = new FakeKube()
      .put("/apis/apiextensions.k8s.io/v1/customresourcedefinitions/applications.argoproj.io", {})
      .put(`${APPLICATIONS}/openbao`, {});
    const parts = { chart: { charts: "" } } as Parameters<typeof chartApplier>[2];
    await assert.rejects(
      chartApplier(kube, { delivery: "external", context: "test" }, parts),
      /the Application argocd\/openbao exists, and has no mark that a rehearsal created it/,
    );
    assert.deepEqual(kube.writes, []);
  });
});
