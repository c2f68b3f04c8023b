import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { DATA_PATHS } from "../../components/config/dataPath";
import { checks } from "../../components/gate/checks/checks";
import { CODES } from "../../docs/generate/codes";
import { UNDETECTABLE_HAZARDS } from "../../docs/generate/undetectableHazards";
import { PROJECT_ROOT } from "../../components/config/projectRoot";
import { planSteps } from "../../components/run/plan";

/** The catalogue: incidents, faults of the matrix, hazards of the recipe. */
const LAST = { I: 53, F: 71, H: 7 } as const;
const catalogue = Object.entries(LAST).flatMap(([kind, last]) =>
  Array.from({ length: last }, (_, n) => `${kind}${n + 1}`),
);

const guards: readonly { readonly name: string; readonly ids: readonly string[] }[] = [
  ...checks.map((check) => ({ name: `check ${check.id}`, ids: check.hazard.ids })),
  ...Object.values(DATA_PATHS)
    .flatMap((path) => planSteps("openbao", 3, path))
    .map((step) => ({
      name: `step ${step.id}`,
      ids: step.hazards,
    })),
  ...UNDETECTABLE_HAZARDS.map((one) => ({ name: `not visible: ${one.why}`, ids: one.ids })),
];

describe("the catalogue of hazards", () => {
  it("has a cause and a remedy for each code", () => {
    assert.deepEqual(Object.keys(CODES).sort(), [...catalogue].sort());
    for (const [code, sentences] of Object.entries(CODES))
      for (const sentence of sentences) assert.match(sentence, /^\S.{10,}\.$/, code);
  });

  it("has each code that a message of the program ends with", () => {
    const folder = join(PROJECT_ROOT, "components");
    const named = readdirSync(folder, { recursive: true, encoding: "utf8" })
      .filter((file) => /\.(?:ts|sh)$/.test(file))
      .flatMap((file) => [...readFileSync(join(folder, file), "utf8").matchAll(/["[]([FHI]\d+)["\]]/g)])
      .map(([, code = ""]) => code);
    assert.ok(named.includes("F24"));
    assert.deepEqual(
      named.filter((code) => !(code in CODES)),
      [],
    );
  });

  it("has a check, or a reason why no look can see it, for each: a step alone says nothing beforehand", () => {
    const seen = new Set([
      ...checks.flatMap((check) => check.hazard.ids),
      ...UNDETECTABLE_HAZARDS.flatMap(({ ids }) => ids),
    ]);
    assert.deepEqual(
      catalogue.filter((id) => !seen.has(id)),
      [],
    );
  });

  it("is all that checks, steps and reasons name: no id is mistyped", () => {
    for (const { name, ids } of guards) {
      assert.deepEqual(
        ids.filter((id) => !catalogue.includes(id)),
        [],
        name,
      );
    }
  });

  it("has a reason and another guard for each hazard that cannot be seen", () => {
    for (const { ids, why, instead } of UNDETECTABLE_HAZARDS) {
      assert.ok(ids.length > 0 && why.length > 20 && instead.length > 20, ids.join(" "));
    }
  });
});
