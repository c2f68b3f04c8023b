import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { MIGRATION_METHODS } from "../../components/config/migrationMethod.ts";
import { checks } from "../../components/gate/checks/checks.ts";
import { CODES } from "../../docs/generate/codes.ts";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";
import { planSteps } from "../../components/run/plan.ts";

/** The highest number of each kind of code. A number is never used again. */
const LAST = { I: 55, F: 123, H: 7 } as const;
/** No message, check or step names these codes. test/faults/coverage.ts describes the faults that tests cite by them. */
const UNSHOWN = "F1 F2 F4 F6 F7 F12 F21 F32 F47 F50 F63 H7 I16 I22 I26 I46 I47".split(" ");
const catalogue = Object.entries(LAST).flatMap(([kind, last]) =>
  Array.from({ length: last }, (_, n) => `${kind}${n + 1}`),
);

const guards: readonly { readonly name: string; readonly ids: readonly string[] }[] = [
  ...checks.map((check) => ({ name: `check ${check.id}`, ids: check.hazard.ids })),
  ...Object.values(MIGRATION_METHODS)
    .flatMap((method) => planSteps(3, method))
    .map((step) => ({
      name: `step ${step.id}`,
      ids: step.hazards,
    })),
];

describe("the catalogue of hazards", () => {
  it("has a cause and a remedy for each code", () => {
    assert.deepEqual([...Object.keys(CODES), ...UNSHOWN].sort(), [...catalogue].sort());
    for (const [code, sentences] of Object.entries(CODES))
      for (const sentence of sentences) assert.match(sentence, /^\S.{10,}\.$/, code);
  });

  it("has exactly the codes that the program's source names", () => {
    const folder = join(PROJECT_ROOT, "components");
    const named = readdirSync(folder, { recursive: true, encoding: "utf8" })
      .filter((file) => /\.(?:ts|sh)$/.test(file))
      .flatMap((file) => [...readFileSync(join(folder, file), "utf8").matchAll(/["[]([FHI]\d+)["\]]/g)])
      .map(([, code = ""]) => code);
    assert.ok(named.includes("F24"));
    assert.deepEqual(
      [...new Set([...named, ...guards.flatMap(({ ids }) => ids)])].sort(),
      Object.keys(CODES).sort(),
    );
  });

  it("describes no cause under two codes", () => {
    const causes = Object.values(CODES).map(([cause]) => cause);
    assert.equal(new Set(causes).size, causes.length);
  });

  it("has each code that a check or a step refers to", () => {
    for (const { name, ids } of guards) {
      assert.deepEqual(
        ids.filter((id) => !(id in CODES)),
        [],
        name,
      );
    }
  });
});
