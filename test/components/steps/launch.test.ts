import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { cpSync, readdirSync, readFileSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { PROJECT_ROOT } from "../../../components/config/projectRoot";
import { planSteps } from "../../../components/run/plan";
import { EXIT } from "../../../components/steps/runStep";
import { linkPackages } from "../../support/checkout/linkPackages";
import { tempFolder } from "../../support/tempFolder";

const CACHE = "node_modules/.cache/openbao-raft-migration";
const ONLY_THE_FAILURE = /^\w+: failed: .*\nTo see whether .*\n {2}npm run status -- STACK\n$/;
const NO_INPUT = /OPENBAO_MIGRATION_STEP is not set/;
/** The last two are names of files beside the steps, and the last file exports a function of that name. */
const NO_STEPS = ["nothing", "readyToStop", "runsOnFileStorage"];

describe("the launcher, which runs the steps and the program from bundles of the sources (hazard F66),", () => {
  let project: string;

  // The tests use a copy of the project, because they change its sources and its cached bundles.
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

  it("runs a step from one bundle, given its name or the file path that the program's first release stored in the stack", () => {
    // Stacks of the first release have this path in their state. The file no longer exists.
    for (const [given, step] of [
      ["roll", "roll"],
      ["components/steps/scripts/flip.ts", "flip"],
    ] as const) {
      const { status, stdout, stderr } = launch(given);
      assert.equal(status, EXIT.unexpected);
      assert.equal((JSON.parse(stdout) as { step: string }).step, step);
      assert.match(stdout, NO_INPUT);
      assert.match(stderr, ONLY_THE_FAILURE);
    }
    assert.equal(bundles().length, 1);
  });

  it("loads the Pulumi program from one bundle, and exports it as a function", () => {
    const { stdout, stderr } = node("--print", 'typeof require("./program.cjs")');
    assert.equal(stdout, "function\n");
    assert.equal(stderr, "");
    assert.equal(bundles("program").length, 1);
  });

  it("bundles every step of the plan", () => {
    const text = readFileSync(bundles()[0]!, "utf8");
    for (const { script } of planSteps(3))
      assert.match(text, new RegExp(`/${script}\\.ts":\\(\\)=>`), script);
  });

  it("rebuilds the bundle when a source file has changed, and deletes the old bundle", () => {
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

  it("compiles the bundle again if V8's code cache is damaged, because Node would crash on it", () => {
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

  it("compiles the bundle again if V8 rejects the code cache, as it does after an upgrade of Node", () => {
    const foreign = Buffer.alloc(1000);
    const digest = createHash("sha256").update(foreign).digest("hex");
    writeFileSync(codeCache(), Buffer.concat([Buffer.from(digest), foreign]));
    assert.match(launch("flip").stdout, /is missing in this test/);
    assert.ok(readFileSync(codeCache()).length > 100_000);
  });

  it("fails for a name that is not a step, instead of exiting successfully without doing anything (finding 0.1)", () => {
    for (const name of NO_STEPS) {
      const { status, stderr } = launch(name);
      assert.equal(status, EXIT.unexpected);
      assert.match(stderr, new RegExp(`"${name}" is not a step`));
    }
  });

  it("writes the bundles to the user's cache folder if node_modules is not writable", () => {
    // A file takes the folder's place, because permissions would not keep root from writing.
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

  it("runs the source files directly, with a warning, if they cannot be bundled", () => {
    rmSync(join(project, "node_modules/esbuild"));
    const { status, stdout, stderr } = launch("flip");
    assert.equal(status, EXIT.unexpected);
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

  it("does not mistake a helper or an unknown name for a step when it runs the source files directly", () => {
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
