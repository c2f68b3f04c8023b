import assert from "node:assert/strict";
import { parseConfig } from "../../../config.ts";

const shares = { pgpKeys: ["a.gpg", "b.gpg", "c.gpg"], needed: 2, file: "key-shares.txt" };

function faults(values: Record<string, unknown>): string[] {
  const result = parseConfig({ stage: "harden", ...values });
  return result.ok ? [] : result.findings.map(({ key }) => key.replace("openbao-migration:", ""));
}

describe("the config for new key shares and for revoking the root token", () => {
  it("requires harden.keepKeyIn for new shares, and tokenFile for revoking the root token", () => {
    assert.deepEqual(faults({ harden: { shares, keepKeyIn: "key" } }), []);
    assert.deepEqual(faults({ harden: { shares } }), ["harden.keepKeyIn"]);
    assert.deepEqual(faults({ harden: { rootToken: "revoke" } }), ["tokenFile"]);
    assert.deepEqual(faults({ harden: { rootToken: "revoke" }, tokenFile: "token" }), []);
  });

  it("refuses a threshold of 1, and a threshold above the number of shares", () => {
    for (const needed of [1, 4])
      assert.deepEqual(faults({ harden: { shares: { ...shares, needed }, keepKeyIn: "key" } }), [
        "harden.shares.needed",
      ]);
  });
});

describe("the config for delivery argocd", () => {
  const withGit = (delivery: string, files: object) =>
    faults({ stage: "land", delivery, git: { checkout: ".", ...files } });

  it("needs exactly one file in the checkout: the values file or the Application's manifest", () => {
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
