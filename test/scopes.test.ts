import assert from "node:assert/strict";
import { ON_A_CLUSTER, staticChecks, UNIT_TESTS, WITHOUT_CLUSTER } from "./parts.ts";
import { leftOutLines, runsIn, type Scope } from "./scopes.ts";

describe("the scopes of npm test", () => {
  const partsOf = (scope: Scope) =>
    [UNIT_TESTS, ...staticChecks("all"), ...WITHOUT_CLUSTER, ...ON_A_CLUSTER]
      .filter(({ from }) => runsIn(from, scope))
      .map(({ name }) => name);
  const optionsLeftOut = (scope: Scope) => leftOutLines(scope).join("\n").match(/--\w+/g);

  it("include only the unit tests if no option is given", () => assert.deepEqual(partsOf(""), ["unit"]));

  it("include the type check, lint and format with --long, which CI uses", () =>
    assert.deepEqual(partsOf("--long").slice(0, 4), ["unit", "typecheck", "lint", "format"]));

  it("add the cluster tests and one migration with --cluster", () =>
    assert.deepEqual(partsOf("--cluster"), [...partsOf(""), "cluster", "flux-killed"]));

  it("each name the wider options that would run the tests that were left out", () => {
    assert.deepEqual(optionsLeftOut(""), ["--cluster", "--long", "--all"]);
    assert.deepEqual(optionsLeftOut("--long"), ["--all"]);
    assert.equal(optionsLeftOut("--all"), null);
  });
});
