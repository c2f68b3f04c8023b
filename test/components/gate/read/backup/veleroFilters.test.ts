import assert from "node:assert/strict";
import { exclusionsOf, includesNamespace } from "../../../../../components/gate/read/backup/veleroFilters.ts";

describe("the filters of a Velero Backup", () => {
  it("match a namespace by name or by pattern", () => {
    for (const [patterns, matches] of [
      [["openbao", "*", "open*", "*bao", "o*n*o", "openbao*", "openba?", "open[a-c]ao", "[no]penbao"], true],
      [["open", "bao*", "*open", "openbao?", "open[c-z]ao", "open.ao", "open[bao", "*a".repeat(40)], false],
    ] as const)
      for (const pattern of patterns) {
        assert.equal(includesNamespace({ includedNamespaces: ["x", pattern] }, "openbao"), matches, pattern);
        assert.equal(includesNamespace({ excludedNamespaces: [pattern] }, "openbao"), !matches, pattern);
      }
  });

  it("exclude a Secret by its resource type or by its labels", () => {
    const other = { matchLabels: { app: "shop" } };
    for (const spec of [
      { excludedResources: ["secrets"] },
      { excludedResources: ["Secret"] },
      { excludedResources: ["sec*"] },
      { excludedNamespaceScopedResources: ["*"] },
      { includedResources: ["pods", "pvc", "sealedsecrets"] },
      { includedNamespaceScopedResources: ["pods", "secrets.example.com"] },
      { labelSelector: other },
      { orLabelSelectors: [other] },
    ])
      assert.deepEqual(exclusionsOf(spec, "secrets", { app: "openbao" }, "it"), [
        `its spec.${Object.keys(spec)[0]} leaves out it`,
      ]);
  });

  it("include a Secret that no filter excludes", () => {
    const own = { matchLabels: { app: "openbao" } };
    const labels = { app: "openbao", "velero.io/exclude-from-backup": "false" };
    for (const spec of [
      { labelSelector: null, orLabelSelectors: null, includedResources: [] },
      { excludedResources: ["externalsecrets", "events"], includeClusterResources: false },
      { excludedClusterScopedResources: ["*"] },
      { includedResources: ["*"] },
      { includedNamespaceScopedResources: ["pods", "secret"] },
      { labelSelector: own },
      { orLabelSelectors: [{ matchLabels: { app: "shop" } }, own] },
    ])
      assert.deepEqual(exclusionsOf(spec, "secrets", labels, "it"), [], JSON.stringify(spec));
  });
});
