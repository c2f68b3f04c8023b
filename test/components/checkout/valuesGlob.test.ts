import assert from "node:assert/strict";
import { matchingValuesFiles } from "../../../components/checkout/valuesGlob.ts";
import { overlayRepository } from "../../support/fixtures/overlayRepository.ts";

const NAMES = [
  ".dot.yaml",
  "B.yaml",
  "a.yaml",
  "a/x/e.yaml",
  "a-b/d.yaml",
  "a/c.yaml",
  "x/f.yaml",
  "z.yaml",
  "z.yml",
];

describe("the files that a glob in helm.valueFiles matches", () => {
  let checkout: string;
  before(
    () =>
      ({ checkout } = overlayRepository(Object.fromEntries(NAMES.map((name) => [`envs/${name}`, "{}\n"])))),
  );

  // The expected orders are those of doublestar 4.10, which Argo CD uses.
  for (const [glob, expected] of Object.entries({
    "*.yaml": ".dot.yaml B.yaml a.yaml z.yaml",
    "**/*.yaml": ".dot.yaml B.yaml a.yaml z.yaml a/c.yaml a/x/e.yaml a-b/d.yaml x/f.yaml",
    "**/x/*.yaml": "x/f.yaml a/x/e.yaml",
    "*/*.yaml": "a/c.yaml a-b/d.yaml x/f.yaml",
    "?.{yml,yaml}": "B.yaml a.yaml z.yaml z.yml",
    "[!a-y].yaml": "B.yaml z.yaml",
    "z**.yaml": "z.yaml",
  }))
    it(`are in Argo CD's order for ${glob}`, async () => {
      const files = await matchingValuesFiles(checkout, `envs/${glob}`);
      assert.equal(files.join(" ").replaceAll("envs/", ""), expected);
    });

  it("are not looked up for an entry that has only braces", async () =>
    assert.deepEqual(await matchingValuesFiles(checkout, "envs/{a,z}.yaml"), ["envs/{a,z}.yaml"]));
});
