import assert from "node:assert/strict";
import { clusterProvider } from "../../../../components/stages/resources/clusterProvider.ts";
import { recordResources } from "../../../support/program/recordResources.ts";

describe("the Kubernetes provider", () => {
  const kubeconfig = process.env["KUBECONFIG"];
  before(() => (process.env["KUBECONFIG"] = "/srv/kubeconfig"));
  after(() => {
    if (kubeconfig === undefined) delete process.env["KUBECONFIG"];
    else process.env["KUBECONFIG"] = kubeconfig;
  });

  it("is given no kubeconfig, because its plugin would copy that, with the client's key, into the temporary folder", async () => {
    const [provider] = await recordResources(false, () => void clusterProvider({ delivery: "flux" }));
    assert.equal(provider?.inputs["kubeconfig"], "");
  });

  for (const delivery of ["flux", "helm", "argocd", "external"] as const)
    it(`takes over objects that a rollback or another stack has left, with delivery ${delivery}`, async () => {
      const [provider] = await recordResources(false, () => void clusterProvider({ delivery }));
      assert.equal(provider?.inputs["upsertExistingObjects"], "true");
      assert.equal(provider?.inputs["enablePatchForce"], "true");
    });

  it("uses the configured context, and updates ConfigMaps in place with delivery helm", async () => {
    const make = () => void clusterProvider({ delivery: "helm", context: "prod" });
    const [provider] = await recordResources(false, make);
    assert.equal(provider?.inputs["context"], "prod");
    assert.equal(provider?.inputs["enableConfigMapMutable"], "true");
  });
});
