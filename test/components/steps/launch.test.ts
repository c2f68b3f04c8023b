import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { cpSync, readdirSync, readFileSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { PROJECT_ROOT } from "../../../components/config/projectRoot";
import { planSteps } from "../../../components/run/plan";
import { linkPackages } from "../../support/linkPackages";
import { tempFolder } from "../../support/tempFolder";

const CACHE = "node_modules/.cache/openbao-raft-migration";
const ONLY_THE_FAILURE = /^\w+: failed: .*\nTo see whether .*\n {2}npm run status -- STACK\n$/;
const NO_INPUT = /OPENBAO_MIGRATION_STEP is not set/;
/** The last two are files beside the steps, and the last exports a function of its own name. */
const NO_STEPS = ["nothing", "readyToStop", "runsOnFileStorage"];

describe("launching a step and the program (hazard F66: what runs is what the sources say)", () => {
  let project: string;

  // A project of its own: its sources are changed, and what is made of them lies in it.
  before(() => {
    project = tempFolder("launch");
    const parts = ["components", "config.ts", "index.ts", "program.cjs"];
    for (const name of [...parts, "Pulumi.yaml", "package.json", "package-lock.json"]) {
      cpSync(join(PROJECT_ROOT, name), join(project, name), { recursive: true });
    }
    linkPackages(project);
  });

  function launch(step: string) {
    return node("components/steps/launch.mjs", step);
  }

  function node(...args: string[]) {
    const env = { PATH: process.env["PATH"], XDG_CACHE_HOME: join(project, "of-user") };
    const { status, stdout, stderr } = spawnSync(process.execPath, args, {
      cwd: project,
      env,
      encoding: "utf8",
    });
    return { status, stdout, stderr };
  }

  it("runs the step of that name, from one file that was made of the sources", () => {
    // The path is what stacks of the first release have in their state; no file is there any more.
    for (const [given, step] of [
      ["roll", "roll"],
      ["components/steps/scripts/flip.ts", "flip"],
    ] as const) {
      const { status, stdout, stderr } = launch(given);
      assert.equal(status, 1);
      assert.equal((JSON.parse(stdout) as { step: string }).step, step);
      assert.match(stdout, NO_INPUT);
      assert.match(stderr, ONLY_THE_FAILURE);
    }
    assert.equal(bundles().length, 1);
  });

  it("loads the program from one file, which Pulumi then calls", () => {
    const { stdout, stderr } = node("--print", 'typeof require("./program.cjs")');
    assert.equal(stdout, "function\n");
    assert.equal(stderr, "");
    assert.equal(bundles("program").length, 1);
  });

  it("has a step for each of the plan's scripts", () => {
    const text = readFileSync(bundles()[0]!, "utf8");
    for (const { script } of planSteps(3))
      assert.match(text, new RegExp(`/${script}\\.ts":\\(\\)=>`), script);
  });

  it("makes the file anew when a source has changed, and keeps no old one", () => {
    const [old] = bundles();
    const input = join(project, "components/run/stepInput.ts");
    writeFileSync(input, readFileSync(input, "utf8").replace("is not set;", "is missing in this test;"));
    assert.match(launch("flip").stdout, /is missing in this test/);
    assert.equal(bundles().length, 1);
    assert.notEqual(bundles()[0], old);
    assert.deepEqual(bundles("steps", ".v8"), [codeCache()]);
  });

  it("notices a change that keeps the size and the modification time of a source", () => {
    const input = join(project, "components/run/stepInput.ts");
    const source = readFileSync(input, "utf8");
    for (const words of ["is missing in that test", "is missing in this test"]) {
      writeFileSync(input, source.replace("is missing in this test", words));
      utimesSync(input, 1, 1);
      assert.match(launch("flip").stdout, new RegExp(words));
    }
  });

  it("compiles the file again when the compiled code is damaged: Node would crash on it", () => {
    const whole = readFileSync(codeCache());
    writeFileSync(codeCache(), Buffer.from(whole).fill(0, whole.length >> 1));
    const { stdout, stderr } = launch("flip");
    assert.match(stdout, /is missing in this test/);
    assert.match(stderr, ONLY_THE_FAILURE);
    assert.ok(
      readFileSync(codeCache())
        .subarray(whole.length >> 1)
        .some((byte) => byte !== 0),
    );
  });

  it("compiles the file again when V8 rejects the compiled code, as after a change of Node", () => {
    const foreign = Buffer.alloc(1000);
    const digest = createHash("sha256").update(foreign).digest("hex");
    writeFileSync(codeCache(), Buffer.concat([Buffer.from(digest), foreign]));
    assert.match(launch("flip").stdout, /is missing in this test/);
    assert.ok(readFileSync(codeCache()).length > 100_000);
  });

  it("fails for a step that there is not, instead of ending well with nothing done (finding 0.1)", () => {
    for (const name of NO_STEPS) {
      const { status, stderr } = launch(name);
      assert.equal(status, 1);
      assert.match(stderr, new RegExp(`"${name}" is not a step`));
    }
  });

  it("makes the file in the user's own cache where node_modules cannot be written", () => {
    // A file in the folder's place: root may write into any folder.
    rmSync(join(project, "node_modules/.cache"), { recursive: true });
    writeFileSync(join(project, "node_modules/.cache"), "");
    for (const name of ["flip", "roll"]) {
      const { stdout, stderr } = launch(name);
      assert.match(stdout, /is missing in this test/);
      assert.match(stderr, ONLY_THE_FAILURE);
    }
    assert.equal(node("--print", 'typeof require("./program.cjs")').stdout, "function\n");
    const made = readdirSync(join(project, "of-user"), { recursive: true, encoding: "utf8" });
    assert.equal(made.filter((path) => path.endsWith(".cjs")).length, 2);
    rmSync(join(project, "of-user"), { recursive: true });
  });

  it("runs the sources where the file cannot be made, and says so", () => {
    rmSync(join(project, "node_modules/esbuild"));
    const { status, stdout, stderr } = launch("flip");
    assert.equal(status, 1);
    assert.match(stdout, /is missing in this test/);
    assert.match(
      stderr,
      /^the program could not be bundled, so it runs from its source files, which is slower: /,
    );
    writeFileSync(join(project, "index.ts"), 'export = "from its sources" satisfies string;');
    const program = node("--print", 'require("./program.cjs")');
    assert.equal(program.stdout, "from its sources\n");
    assert.match(
      program.stderr,
      /^the program could not be bundled, so it runs from its source files, which is slower: /,
    );
  });

  it("finds no such step in the sources either", () => {
    // Loading the sources takes seconds, so one process looks for all names.
    const findStep = 'require("./components/run/loadPart.cjs").loadPart("steps").findStep';
    const names = JSON.stringify(["flip", ...NO_STEPS]);
    const { stdout, stderr } = node("--print", `${names}.filter(${findStep}).join()`);
    assert.match(stderr, /it runs from its source files/);
    assert.equal(stdout, "flip\n");
  });

  function codeCache(): string {
    return bundles()[0]!.replace(/cjs$/, "v8");
  }

  function bundles(of = "steps", ending = ".cjs"): string[] {
    const names = readdirSync(join(project, CACHE)).filter(
      (name) => name.startsWith(`${of}-`) && name.endsWith(ending),
    );
    return names.map((name) => join(project, CACHE, name));
  }
});
