import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { MIGRATION_METHODS } from "../../components/config/migrationMethod";
import { PROJECT_ROOT } from "../../components/config/projectRoot";
import { passedStep, planSteps } from "../../components/run/plan";
import { findStepFile } from "../../components/steps/loadStep";

// A path here is relative to the project's root and has no ending: components/steps/cutover/stop.
const exists = (path: string) => existsSync(join(PROJECT_ROOT, path));
const isSourceFile = (path: string) => [".ts", ".sh", ".mjs", ".cjs"].some((ending) => exists(path + ending));
const hasTests = (path: string) => exists(`test/${path}.test.ts`) || exists(`test/${path}`);
const textOf = (file: string) => readFileSync(join(PROJECT_ROOT, file), "utf8");

function testFiles(folder: string): string[] {
  return readdirSync(join(PROJECT_ROOT, "test", folder), { recursive: true, encoding: "utf8" })
    .filter((file) => file.endsWith(".test.ts"))
    .map((file) => join(folder, file));
}

/** Where the function comes from that makes the step, as `inventoryStep` in `export const x = inventoryStep(...)`. */
function factoryOf(step: string): string | undefined {
  const text = textOf(`${step}.ts`);
  const [, name] = /^export (?:const \w+ =|default) (\w+)\(/m.exec(text) ?? [];
  const [, from] = new RegExp(`\\b${name}\\b[^;]* from "(\\.[^"]+)"`).exec(text) ?? [];
  return from && join(dirname(step), from);
}

describe("test/ mirrors the source (docs/contributing.md)", () => {
  for (const tree of ["components", "rehearsal"])
    it(`each test file in test/${tree} is named after a source file or folder, or lies in a source file's folder`, () => {
      const strays = testFiles(tree).filter((file) => {
        const path = file.replace(/(\.property)?\.test\.ts$/, "");
        return !isSourceFile(path) && !exists(path) && !isSourceFile(dirname(path));
      });
      assert.deepEqual(strays, []);
    });

  it("each step has tests at its own path or its factory's, or in test/contract", () => {
    const records = [
      ...Object.values(MIGRATION_METHODS).flatMap((path) => planSteps(3, path)),
      passedStep("land"),
    ];
    const steps = new Set(
      records.map(({ script }) => join("components/steps", findStepFile(script)!).slice(0, -3)),
    );
    const contract = testFiles("contract")
      .map((file) => textOf(`test/${file}`))
      .join();
    // Only stage harden is left to the real OpenBao: no fake knows how it rotates keys and tokens.
    const needsOpenBao = (step: string) =>
      basename(dirname(step)) === "harden" && contract.includes(`/${step}"`);
    const untested = [...steps].filter(
      (step) => !hasTests(step) && !hasTests(factoryOf(step) ?? step) && !needsOpenBao(step),
    );
    assert.deepEqual(untested, []);
  });
});
