import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";
import { TOKEN_PATHS } from "../../components/gate/read/server/readOpenBao.ts";

/** The rules of docs/openbao-policy.hcl: capabilities by path. */
const RULES = new Map(
  [
    ...readFileSync(join(PROJECT_ROOT, "docs", "openbao-policy.hcl"), "utf8").matchAll(
      /^path "([^"]+)" \{\n {2}capabilities = \[([^\]]*)\]$/gm,
    ),
  ].map(([, path = "", list = ""]) => [path, list.split(", ").map((one) => one.slice(1, -1))] as const),
);

/** As in OpenBao, the rule for the exact path applies, or else the rule with the longest matching prefix. */
function capabilitiesOn(path: string): readonly string[] {
  const starts = [...RULES.keys()].filter((one) => one.endsWith("*") && path.startsWith(one.slice(0, -1)));
  const [longest = ""] = starts.sort((a, b) => b.length - a.length);
  return RULES.get(path) ?? RULES.get(longest) ?? [];
}

describe("the documented OpenBao policy (F27)", () => {
  for (const [path, wanted] of Object.entries(TOKEN_PATHS))
    it(`grants the capabilities that the gate requires on ${path}`, () =>
      assert.deepEqual(
        wanted.filter((one) => !capabilitiesOn(path).includes(one)),
        [],
      ));

  it("does not allow writing secrets, policies or mounts", () => {
    for (const path of ["secret/data/app", "team/secret/data/app", "sys/policies/acl/x", "sys/mounts/x"])
      assert.deepEqual(capabilitiesOn(path), ["read", "list", "scan", "sudo"]);
  });
});
