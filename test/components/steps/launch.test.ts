import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, readFileSync, rmSync, statSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { PROJECT_ROOT } from "../../../components/config/projectRoot.ts";
import { planSteps } from "../../../components/run/plan.ts";
import { EXIT } from "../../../components/steps/runStep.ts";
import { linkPackages } from "../../support/checkout/linkPackages.ts";
import { tempFolder } from "../../support/tempFolder.ts";

const ONLY_THE_FAILURE = /^\w+: failed: .*\nTo see whether .*\n {2}npm run status -- STACK\n$/;
const NO_INPUT = /OPENBAO_MIGRATION_STEP is not set/;
/** The last two are names of files beside the steps, and the last file exports a function of that name. */
const NO_STEPS = ["nothing", "readyToStop", "runsOnOldStore"];

describe("the launcher of a checkout (hazard F66)", () => {
  let project: string;

  // The tests use a copy of the project, because they change its sources and its build.
  before(function () {
    this.timeout(300_000);
    project = tempFolder("launch");
    const parts = [
      "components",
      "docs/generate",
      "package",
      "rehearsal",
      "config.ts",
      "index.ts",
      "program.cjs",
      "program.mjs",
    ];
    for (const name of [...parts, "Pulumi.yaml", "package.json", "package-lock.json"]) {
      cpSync(join(PROJECT_ROOT, name), join(project, name), { recursive: true });
    }
    linkPackages(project);
    assert.deepEqual(node("package/build/build.ts"), { status: 0, stdout: "", stderr: "" });
    // Only the built file has these words, so a step's message tells where its code came from.
    edit("dist/steps.cjs", "is not set;", "is not set, says the build;");
  });

  function launch(step: string) {
    return node("components/steps/launch.mjs", step);
  }

  function node(...args: string[]) {
    const { status, stdout, stderr } = spawnSync(process.execPath, args, {
      cwd: project,
      env: { PATH: process.env["PATH"] },
      encoding: "utf8",
    });
    return { status, stdout, stderr };
  }

  function edit(file: string, before: string, after: string): void {
    const path = join(project, file);
    writeFileSync(path, readFileSync(path, "utf8").replaceAll(before, after));
  }

  /** Pulumi refuses a module that has more than its default export. */
  function assertExportsTheProgram(): void {
    const script = `const program = await import("./program.mjs");
      console.log(Object.keys(program).join(), typeof program.default);`;
    assert.deepEqual(node("--eval", script), { status: 0, stdout: "default function\n", stderr: "" });
  }

  it("runs a step from the build, given its name or the file path that the program's first release stored in the stack", () => {
    // Stacks of the first release have this path in their state. The file no longer exists.
    for (const [given, step] of [
      ["roll", "roll"],
      ["components/steps/scripts/flip.ts", "flip"],
    ] as const) {
      const { status, stdout, stderr } = launch(given);
      assert.equal(status, EXIT.unexpected);
      assert.equal((JSON.parse(stdout) as { step: string }).step, step);
      assert.match(stdout, NO_INPUT);
      assert.match(stdout, /says the build/);
      assert.match(stderr, ONLY_THE_FAILURE);
    }
  });

  it("exports the Pulumi program from the build", assertExportsTheProgram);

  it("has every step of the plan in the build", () => {
    const text = readFileSync(join(project, "dist/steps.cjs"), "utf8");
    for (const { script } of planSteps(3))
      assert.match(text, new RegExp(`/${script}\\.ts": \\(\\) =>`), script);
  });

  it("fails for a name that is not a step, instead of exiting successfully without doing anything (finding 0.1)", () => {
    for (const name of NO_STEPS) {
      const { status, stderr } = launch(name);
      assert.equal(status, EXIT.unexpected);
      assert.match(stderr, new RegExp(`"${name}" is not a step`));
    }
  });

  it("runs the sources after one has changed, even if it has kept its size and its modification time", () => {
    const input = "components/run/stepInput.ts";
    const { atimeMs, mtimeMs } = statSync(join(project, input));
    edit(input, "is not set;", "is missing;");
    utimesSync(join(project, input), atimeMs / 1000, mtimeMs / 1000);
    const { stdout, stderr } = launch("flip");
    assert.match(stdout, /OPENBAO_MIGRATION_STEP is missing;/);
    assert.match(stderr, ONLY_THE_FAILURE);
  });

  it("runs the sources if nothing has been built, and does not mistake a helper or an unknown name for a step", () => {
    rmSync(join(project, "dist"), { recursive: true });
    // Loading the sources takes seconds, so one process looks for all names.
    const findStep = 'require("./components/run/loadPart.cjs").loadPart("steps").findStep';
    const names = JSON.stringify(["flip", ...NO_STEPS]);
    assert.equal(node("--print", `${names}.filter(${findStep}).join()`).stdout, "flip\n");
    assertExportsTheProgram();
  });
});
