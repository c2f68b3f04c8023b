import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { buildSync } from "esbuild";
import { stringify } from "yaml";
import { STAGE_EXIT } from "../../components/cli/stage/stageRun.ts";
import { formatEvents } from "../../components/run/stepEvents.ts";
import { PROJECT } from "../../components/config/configSchema.ts";
import type { Evidence } from "../../components/run/evidence/evidence.ts";
import { BOUND_PLAN } from "../../components/gate/approval/boundPlan.ts";
import { VERBOSE } from "../../components/gate/report.ts";
import { planPartsOf } from "../../components/gate/derived/planParts.ts";
import { killRun } from "../../rehearsal/pulumi/pulumiRuns.ts";
import { pulumiEnv } from "../../rehearsal/tools/tools.ts";
import { evidence } from "../support/fixtures/evidenceBuilder.ts";
import { configOf, standaloneFixture } from "../support/fixtures/gateFixture.ts";
import {
  quoteForShell,
  removeConfig,
  setConfig,
  stackCommandLine,
} from "../../components/config/commands.ts";
import { QUICK_START } from "./pulumiProject.ts";

const CHECKOUT = resolve(import.meta.dirname, "../..");
const LAUNCHER = join(CHECKOUT, "components/cli/launch.cjs");
const DEV = `organization/${PROJECT}/dev`;

/** Two stacks of one project, on their own backend. Pulumi is real, and the cluster is in memory. */
class TwoStacks {
  readonly dir = mkdtempSync(join(tmpdir(), "stage-contract-"));
  private readonly env: NodeJS.ProcessEnv;

  constructor() {
    // Uses the project's real settings, and replaces only the program.
    for (const part of ["Pulumi.yaml", "package.json", "tsconfig.json", "node_modules"]) {
      symlinkSync(join(CHECKOUT, part), join(this.dir, part));
    }
    // Each run of Pulumi starts the program again, and one file loads faster than its hundreds of sources.
    buildSync({
      entryPoints: [join(import.meta.dirname, "stageProgram.ts")],
      outfile: join(this.dir, "bundle.cjs"),
      bundle: true,
      platform: "node",
      external: ["@pulumi/*"],
      define: { "import.meta.dirname": JSON.stringify(join(CHECKOUT, "components")) },
      banner: { js: `"use strict";\n${QUICK_START}` },
      minifyWhitespace: true,
      logLevel: "error",
    });
    this.write("program.mjs", 'import bundle from "./bundle.cjs";\nexport default bundle.default;\n');
    this.write("act.sh", "echo acted\n");
    mkdirSync(join(this.dir, "state"));
    this.env = {
      ...process.env,
      ...pulumiEnv(),
      PULUMI_BACKEND_URL: `file://${join(this.dir, "state")}`,
      PULUMI_CONFIG_PASSPHRASE: "contract",
      [VERBOSE]: "1",
      // The status report at the end of a stage must not find a real cluster.
      KUBECONFIG: join(this.dir, "no-kubeconfig"),
      NODE_OPTIONS: "",
    };
  }

  write(name: string, text: string): void {
    writeFileSync(join(this.dir, name), text);
  }

  configure(values: Readonly<Record<string, unknown>>): void {
    const config = Object.fromEntries(
      Object.entries(values).map(([key, value]) => [`${PROJECT}:${key}`, value]),
    );
    this.write("Pulumi.prod.yaml", stringify({ config }));
  }

  /** Makes stack dev export this evidence. */
  async rehearse(value: Evidence): Promise<void> {
    this.write("evidence.json", JSON.stringify(value));
    const run = await this.pulumi(["up", "--stack", "dev", "--yes", "--skip-preview"]);
    assert.equal(run.code, 0, run.text);
  }

  pulumi(args: readonly string[], more: Readonly<Record<string, string>> = {}) {
    return this.start("pulumi", [...args, "--non-interactive", "--color", "never"], more).ended;
  }

  /** Starts an update of stack prod, and kills it while its step runs. */
  async killedUpdate(): Promise<void> {
    this.write("program.mjs", 'import bundle from "./bundle.cjs";\nexport default bundle.default;\n');
    this.write("act.sh", "touch began; sleep 120\n");
    const { child, ended } = this.start("pulumi", [
      "up",
      "--stack",
      "prod",
      "--yes",
      "--skip-preview",
      "--non-interactive",
    ]);
    while (child.exitCode === null && !existsSync(join(this.dir, "began"))) await delay(50);
    killRun(child);
    await ended;
    this.write("program.mjs", 'import bundle from "./bundle.cjs";\nexport default bundle.default;\n');
    this.write("act.sh", "echo acted\n");
    await this.pulumi(["cancel", "prod", "--yes"]);
  }

  /** Runs `npm run stage -- …` without a terminal. */
  stage(...args: string[]) {
    return this.start(process.execPath, [LAUNCHER, "stage", ...args]).ended;
  }

  /** Runs the stage as users do, without the verbose list of all checks. */
  quietStage(...args: string[]) {
    return this.start(process.execPath, [LAUNCHER, "stage", ...args], { [VERBOSE]: "" }).ended;
  }

  /** Runs the stage in a terminal, which `script` provides. Each question gets the next answer. */
  stageInTerminal(answers: string[], ...args: string[]) {
    const line = [process.execPath, LAUNCHER, "stage", ...args].map(quoteForShell).join(" ");
    const { child, ended } = this.start("script", ["-qec", line, "/dev/null"], { [VERBOSE]: "" });
    let unanswered = "";
    child.stdout.on("data", (chunk: Buffer) => {
      unanswered += chunk.toString();
      if (!unanswered.includes("Type yes: ")) return;
      unanswered = "";
      child.stdin.write(`${answers.shift() ?? "no"}\r`);
    });
    return ended;
  }

  private start(file: string, args: readonly string[], more: Readonly<Record<string, string>> = {}) {
    const env = { ...this.env, ...more };
    const child = spawn(file, args, { cwd: this.dir, env });
    let [stdout, stderr] = ["", ""];
    child.stdout.on("data", (chunk: Buffer) => (stdout += chunk.toString()));
    child.stderr.on("data", (chunk: Buffer) => (stderr += chunk.toString()));
    const ended = new Promise<{ code: number | null; stdout: string; text: string }>((done, fail) => {
      child.once("error", fail);
      child.once("close", (code) => done({ code, stdout, text: stdout + stderr }));
    });
    return { child, ended };
  }
}

describe("running a stage with the real Pulumi (hazard F64):", () => {
  let stacks: TwoStacks;
  let good: Evidence;

  before(async () => {
    stacks = new TwoStacks();
    for (const name of ["dev", "prod"]) {
      const made = await stacks.pulumi(["stack", "init", name]);
      assert.equal(made.code, 0, made.text);
    }
    const config = configOf();
    const plan = planPartsOf(await standaloneFixture().readState(config), config);
    good = evidence(new Date().toISOString(), plan, ["network"]);
    await stacks.rehearse(good);
  });
  after(() => rmSync(stacks.dir, { recursive: true, force: true }));
  beforeEach(() => stacks.configure({ stage: "network", rehearsal: { stack: DEV } }));

  /** Runs the preview, and joins the wrapped lines of its findings. */
  const preview = async () => {
    const { code, text } = await stacks.pulumi(["preview", "--stack", "prod"]);
    return { code, text: text.replace(/\s+/g, " ") };
  };

  it("the preview accepts the evidence that the rehearsal's stack exports, and shows it", async () => {
    const run = await preview();
    assert.equal(run.code, 0, run.text);
    assert.match(run.text, /PASS +rehearsal-evidence +every +run run-a of stack organization\/.*: network/);
  });

  it("the preview reports a missing rehearsal stack together with errors in the config", async () => {
    stacks.configure({ stage: "network", replicas: 4, rehearsal: { stack: `organization/${PROJECT}/gone` } });
    const run = await preview();
    assert.notEqual(run.code, 0);
    assert.match(run.text, /- openbao-migration:replicas: 4/);
    assert.match(
      run.text,
      /- rehearsal-evidence: there is no \S+, and the stack in the config key rehearsal\.stack does not exist/,
    );
    assert.doesNotMatch(run.text, /organization|backend/);
  });

  it("the preview refuses a stage that the rehearsal did not pass, and a stack without any rehearsal", async () => {
    stacks.configure({ stage: "backup", rehearsal: { stack: DEV } });
    assert.match((await preview()).text, /- rehearsal-evidence: stage backup was not passed/);
    stacks.configure({ stage: "network" });
    assert.match((await preview()).text, /- rehearsal-evidence: there is no rehearsal\.prod\.evidence\.json/);
  });

  it("the preview refuses evidence whose records belong to another run id", async () => {
    await stacks.rehearse({ ...good, runId: "run-b" });
    assert.match(
      (await preview()).text,
      /- rehearsal-evidence: there is no .*: stage network: the record that this stage passed does not belong to run run-b/,
    );
    await stacks.rehearse(good);
  });

  it("npm run stage --json prints only the gate's report", async () => {
    const run = await stacks.stage("prod", "network", "--json");
    assert.equal(run.code, 0, run.text);
    const report = JSON.parse(run.stdout) as { blocked: boolean; stage: string };
    assert.deepEqual([report.blocked, report.stage], [false, "network"]);
  });

  it("the update is refused if the cluster has changed since its preview, and names the difference", async () => {
    const bound = { [BOUND_PLAN]: join(stacks.dir, "bound.json") };
    const plan = join(stacks.dir, "plan.json");
    const seen = await stacks.pulumi(["preview", "--stack", "prod", "--save-plan", plan], bound);
    assert.equal(seen.code, 0, seen.text);
    stacks.write("moved", "");
    const up = ["up", "--stack", "prod", "--yes", "--skip-preview", "--plan", plan];
    const run = await stacks.pulumi(up, bound);
    rmSync(join(stacks.dir, "moved"));
    assert.notEqual(run.code, 0);
    assert.match(
      run.text.replace(/\s+/g, " "),
      /- changed since the preview: key Secret: version .* Expected: version .* as previewed at/,
    );
    assert.doesNotMatch(run.text, /local:Command act created/);
  });

  it("Pulumi accepts each form of config command that a remedy prints", async () => {
    // Without --plaintext, Pulumi mistakes such a value for a secret.
    const name = "openbao-unseal-keys-7f9c2ba4e88f827d";
    for (const command of [
      setConfig({ tokenFile: name }),
      setConfig({ "keySecret.name": name }),
      setConfig({ "tls.caSecret": name, "tls.caKey": "ca.crt" }),
      removeConfig("tokenFile"),
      removeConfig("keySecret.name"),
      removeConfig("tls"),
    ]) {
      const typed = stackCommandLine(command, "prod");
      const run = await stacks.pulumi(typed.split(" ").slice(1));
      assert.equal(run.code, 0, `${typed}: ${run.text}`);
    }
  });

  it("npm run stage keeps Pulumi's output in a log, and says why a step failed", async () => {
    const [event] = formatEvents("act", { type: "failure" }, "no room");
    const result = '{"step":"act","result":"refused","why":"no room"}';
    stacks.write("act.sh", `echo '${event}' >&2; echo '${result}'; exit 10\n`);
    const run = await stacks.quietStage("prod", "network", "--yes");
    stacks.write("act.sh", "echo acted\n");
    assert.equal(run.code, STAGE_EXIT.failed, run.text);
    assert.match(run.text, /Rollback .*\n +!! +act .* FAILED\n\nno room\n/);
    assert.doesNotMatch(run.text, /urn:pulumi|error:/);
    const [, log = ""] = /Pulumi's log: (\S+)/.exec(run.text) ?? [];
    assert.match(
      readFileSync(join(stacks.dir, log), "utf8"),
      /\$ pulumi preview [^]*\$ pulumi up [^]*error: /,
    );
  });

  it("a multi-stage run advances the config only after a yes, and asks again before the outage", async () => {
    const expires = new Date(Date.now() + 86_400_000).toISOString().slice(0, 10);
    const waivers = [{ check: "rehearsal-evidence", reason: "a contract test", expires }];
    stacks.configure({ stage: "network", waivers });
    const run = await stacks.stageInTerminal(["yes", "no"], "prod", "verify");
    assert.equal(run.code, STAGE_EXIT.refused, run.text);
    assert.match(
      run.text,
      /Run stages network to verify on [^]*Stage backup \(2 of 5\)[^]*Stop the server of [^]*Stage cutover was not started/,
    );
    assert.match(readFileSync(join(stacks.dir, "Pulumi.prod.yaml"), "utf8"), /:stage: backup$/m);
    // The tests after this one need a step that has not run.
    assert.equal((await stacks.pulumi(["destroy", "--stack", "prod", "--yes", "--skip-preview"])).code, 0);
  });

  it("npm run stage does nothing if nobody confirms, and runs the plan with --yes, even after a killed update", async () => {
    const asked = await stacks.stage("prod", "network");
    assert.deepEqual(
      [asked.code, /nobody answered/.test(asked.text)],
      [STAGE_EXIT.refused, true],
      asked.text,
    );
    // A killed update leaves a pending operation in the state.
    await stacks.killedUpdate();
    const run = await stacks.stage("prod", "network", "--yes");
    assert.equal(run.code, 0, run.text);
    assert.match(run.text, /act created/);
    assert.deepEqual(readdirSync(join(stacks.dir, ".pulumi-plans")), [".gitignore", "prod.lock"]);
  });
});
