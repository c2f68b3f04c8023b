import assert from "node:assert/strict";
import { StepFixture } from "../../../support/fixtures/stepContext";

describe("a wait for Flux that is over", () => {
  it("tells the conditions without Helm's own words, which may quote a value", async () => {
    const { kube } = new StepFixture("flip");
    const releases = "/apis/helm.toolkit.fluxcd.io/v2/namespaces/openbao/helmreleases";
    const conditions = [
      { type: "Ready", status: "False", reason: "UpgradeFailed", message: "token: canary" },
    ];
    const apiVersion = "helm.toolkit.fluxcd.io/v2";
    kube.put(`${releases}/openbao`, { apiVersion, metadata: { name: "openbao" }, status: { conditions } });
    await assert.rejects(
      kube.waitFor(releases, "openbao", () => false, { what: "Flux", timeoutSeconds: 0.01 }),
      /last seen: Ready=False UpgradeFailed$/,
    );
  });
});
