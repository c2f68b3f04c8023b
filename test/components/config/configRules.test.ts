import assert from "node:assert/strict";
import { parseConfig } from "../../../config";
import { stepsForConfig } from "../../../components/run/plan";
import { stepInput } from "../../../components/run/inputFromConfig";
import { configOf } from "../../support/fixtures/gateFixture";

const shares = { pgpKeys: ["a.gpg", "b.gpg", "c.gpg"], needed: 2, file: "key-shares.txt" };

function faults(values: Record<string, unknown>): string[] {
  const result = parseConfig({ stage: "harden", ...values });
  return result.ok ? [] : result.findings.map(({ key }) => key.replace("openbao-migration:", ""));
}

describe("config of key shares for people, and of the root token", () => {
  it("says where the old key goes, and which token is left", () => {
    assert.deepEqual(faults({ harden: { shares, keepKeyIn: "key" } }), []);
    assert.deepEqual(faults({ harden: { shares } }), ["harden.keepKeyIn"]);
    assert.deepEqual(faults({ harden: { rootToken: "revoke" } }), ["tokenFile"]);
    assert.deepEqual(faults({ harden: { rootToken: "revoke" }, tokenFile: "token" }), []);
  });

  it("needs no more key shares than there are, and no single one", () => {
    for (const needed of [1, 4])
      assert.deepEqual(faults({ harden: { shares: { ...shares, needed }, keepKeyIn: "key" } }), [
        "harden.shares.needed",
      ]);
  });

  it("lets people open the servers once they have the key shares, and not before", () => {
    const config = configOf({ stage: "harden", harden: { shares, keepKeyIn: "key" } });
    const steps = stepsForConfig(config).filter(({ stage }) => stage === "harden");
    assert.deepEqual(
      steps.map(({ id }) => [id, stepInput(id, config, "harden").unseal]),
      [
        ["inventory-harden", undefined],
        ["seal-values", undefined],
        ["harden-shares", undefined],
        ["restart-sealed", "people"],
        ["rotate-key", undefined],
        ["compare-hardened", undefined],
        ["remove-old-key", undefined],
      ],
    );
  });
});

describe("config of delivery argocd", () => {
  const withGit = (delivery: string, files: object) =>
    faults({ stage: "land", delivery, git: { checkout: ".", ...files } });

  it("needs one file in the checkout: the values file or the Application's manifest", () => {
    assert.deepEqual(withGit("argocd", { values: "values.yaml" }), []);
    assert.deepEqual(withGit("argocd", { application: "app.yaml" }), []);
    assert.deepEqual(withGit("argocd", {}), ["git.values"]);
    assert.deepEqual(withGit("argocd", { values: "values.yaml", application: "app.yaml" }), [
      "git.application",
    ]);
  });

  it("refuses git.application with another delivery", () => {
    assert.deepEqual(withGit("helm", { values: "values.yaml", application: "app.yaml" }), [
      "git.application",
    ]);
  });

  it("refuses a migration method that starts with an empty store", () => {
    const snapshot = { file: "raft.snap" };
    assert.deepEqual(faults({ stage: "land", delivery: "argocd", carry: "restore", snapshot }), ["carry"]);
  });
});
