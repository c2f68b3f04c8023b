import assert from "node:assert/strict";
import { configOf, SECRET, standaloneFixture } from "../../../../support/fixtures/gateFixture.ts";
import { printed } from "../../../../support/printed.ts";

async function remedyFor(metadata: object): Promise<string> {
  const { report } = await standaloneFixture().patch(SECRET, { metadata }).gate(configOf());
  const row = report.rows.find(({ check }) => check.id === "key-secret-writers");
  assert.equal(row?.outcome, "WARN");
  return printed(row.remedy);
}

const writtenBy = (manager: string) => ({ managedFields: [{ manager }] });

describe("the advice for a key Secret that another tool writes (I49)", () => {
  it("includes the command that sets Flux's annotation reconcile=disabled, if a Kustomization applies the Secret", async () => {
    assert.match(
      await remedyFor(writtenBy("kustomize-controller")),
      /kubectl -n openbao annotate secret openbao-unseal kustomize\.toolkit\.fluxcd\.io\/reconcile=disabled/,
    );
  });

  const labels = { "kustomize.toolkit.fluxcd.io/name": "infra" };
  for (const [tool, metadata, advice] of [
    ["External Secrets", { ...writtenBy("external-secrets"), labels }, /refreshInterval/],
    ["Argo CD", writtenBy("argocd-controller"), /ignoreDifferences/],
    ["Helm", writtenBy("helm"), /its values have the right keys/],
    ["another operator", { ownerReferences: [{ kind: "SealedSecret", name: "keys" }] }, /SealedSecret keys/],
  ] as const)
    it(`is specific to ${tool}, and does not mention Flux, if ${tool} writes the Secret`, async () => {
      const remedy = await remedyFor(metadata);
      assert.match(remedy, advice);
      assert.doesNotMatch(remedy, /flux/i);
    });
});
