import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { clientBinaries, commandPlugin, ensureTools } from "../../rehearsal/tools/tools.ts";
import { PulumiProject, type PulumiRun } from "./pulumiProject.ts";

/**
 * An interpreter that appends the command to a file in the project, so that a test can count the command's
 * runs.
 */
const RECORD = ["node", "-e", `require("fs").appendFileSync("runs.log", process.argv[1] + "\\n")`];

describe("Pulumi's command plugin, or its stand-in,", function () {
  this.timeout(180_000);
  let project: PulumiProject;

  before(async () => {
    await ensureTools((line) => console.error(line), clientBinaries);
    console.error(`    (the ${commandPlugin()} plugin is installed)`);
  });
  beforeEach(async () => {
    project = new PulumiProject();
    await project.init();
  });
  afterEach(() => project.remove());

  function written(name: string): string {
    const path = join(project.dir, name);
    return existsSync(path) ? readFileSync(path, "utf8") : "";
  }
  function runs(): string[] {
    return written("runs.log").split("\n").filter(Boolean);
  }
  function succeeded(run: PulumiRun): PulumiRun {
    assert.equal(run.code, 0, run.text);
    return run;
  }

  it("runs create once in the update, not in the preview, and not again in an update without changes", async () => {
    project.write({ create: "created", interpreter: RECORD, delete: "deleted" });
    succeeded(await project.preview());
    assert.deepEqual(runs(), []);
    succeeded(await project.up());
    assert.deepEqual(runs(), ["created"]);
    const again = succeeded(await project.up());
    assert.deepEqual(runs(), ["created"]);
    assert.match(again.text, /unchanged/);
  });

  it("runs create again if the environment has changed and there is no update command", async () => {
    project.write({ create: "created", interpreter: RECORD, environment: { A: "1" } });
    succeeded(await project.up());
    const before = (await project.state()).probe?.id;
    project.write({ create: "created", interpreter: RECORD, environment: { A: "2" } });
    succeeded(await project.preview());
    assert.deepEqual(runs(), ["created"]);
    succeeded(await project.up());
    assert.deepEqual(runs(), ["created", "created"]);
    assert.equal((await project.state()).probe?.id, before);
  });

  it("runs update if an input has changed, and passes it the previous run's output unless addPreviousOutputInEnv is false", async () => {
    const command =
      'echo out; echo err >&2; echo "$KIND:$PULUMI_COMMAND_STDOUT:$PULUMI_COMMAND_STDERR" >> runs.log';
    const args = { create: command, update: `KIND=updated; ${command}` };
    project.write({ ...args, environment: { KIND: "created" } });
    succeeded(await project.up());
    project.write({ ...args, environment: { KIND: "again" } });
    succeeded(await project.up());
    project.write({ ...args, environment: { KIND: "third" }, addPreviousOutputInEnv: false });
    succeeded(await project.up());
    assert.deepEqual(runs(), ["created::", "updated:out:err", "updated::"]);
  });

  it("replaces the resource if a trigger has changed, and runs the new create before the old delete", async () => {
    project.write({ create: "created", delete: "deleted", interpreter: RECORD, triggers: ["1"] });
    succeeded(await project.up());
    const before = (await project.state()).probe?.id;
    project.write({ create: "created", delete: "deleted", interpreter: RECORD, triggers: ["2"] });
    assert.match(succeeded(await project.preview()).text, /replace/);
    succeeded(await project.up());
    assert.deepEqual(runs(), ["created", "created", "deleted"]);
    assert.notEqual((await project.state()).probe?.id, before);
  });

  it("runs delete on destroy, and leaves no resource", async () => {
    project.write({ create: "created", delete: "deleted", interpreter: RECORD });
    succeeded(await project.up());
    succeeded(await project.destroy());
    assert.deepEqual(runs(), ["created", "deleted"]);
    assert.equal((await project.state()).probe, undefined);
  });

  it("passes stdin, environment and dir to the command, and stores its stdout and stderr without the final line break", async () => {
    const create = `node -e 'process.stdin.pipe(process.stdout); console.error(process.env.PROBE, process.cwd())'`;
    project.write({
      create,
      stdin: "from stdin\n",
      environment: { PROBE: "from env" },
      dir: join(project.dir, "state"),
    });
    succeeded(await project.up());
    const outputs = (await project.state()).probe?.outputs;
    assert.equal(outputs?.["stdout"], "from stdin");
    assert.equal(outputs?.["stderr"], `from env ${join(project.dir, "state")}`);
  });

  it("hands the command to the interpreter as one argument that no shell expands", async () => {
    project.write({ create: '$HOME `id` "a b" * ;', interpreter: RECORD });
    succeeded(await project.up());
    assert.deepEqual(runs(), ['$HOME `id` "a b" * ;']);
  });

  it("shows the command's output with logging stdoutAndStderr, and hides it with logging none", async () => {
    // The shell computes these words, so that they do not appear in the text of the command itself.
    const create = "echo first-$((40 + 2)); echo second-$((40 + 3)) >&2";
    project.write({ create, logging: "none" });
    assert.doesNotMatch(succeeded(await project.up()).text, /first-42|second-43/);
    project.write({ create, logging: "stdoutAndStderr" });
    assert.match(succeeded(await project.up()).text, /first-42|second-43/);
  });

  it("keeps secret inputs and additional secret outputs out of Pulumi's state and output", async () => {
    const create = 'cat; printf %s "$PROBE" >&2';
    const secrets = { stdin: "hunter2-in", environment: { PROBE: "hunter2-env" } };
    project.write({ create, logging: "none" }, secrets, { additionalSecretOutputs: ["stdout", "stderr"] });
    const run = succeeded(await project.up());
    const { probe, text } = await project.state();
    assert.doesNotMatch(run.text + text, /hunter2/);
    for (const name of ["stdin", "environment", "stdout", "stderr"]) {
      assert.match(JSON.stringify(probe?.outputs?.[name]), /"ciphertext"/, name);
    }
    project.write(
      { create, logging: "none" },
      { ...secrets, stdin: "hunter2-new" },
      { additionalSecretOutputs: ["stdout", "stderr"] },
    );
    const preview = succeeded(await project.preview());
    assert.match(preview.text, /\[secret\]/);
    assert.doesNotMatch(preview.text, /hunter2/);
  });

  it("reports a failed command's exit status, stdout and stderr, stores no resource, and runs create again in the next update", async () => {
    project.write({ create: "echo to-out; echo to-err >&2; exit 3", logging: "none" });
    const run = await project.up();
    assert.notEqual(run.code, 0);
    assert.match(run.text, /exit status 3/);
    assert.match(run.text, /to-out/);
    assert.match(run.text, /to-err/);
    assert.equal((await project.state()).probe, undefined);
    project.write({ create: "created", interpreter: RECORD });
    succeeded(await project.up());
    assert.deepEqual(runs(), ["created"]);
  });

  it("prints the complete stdout and stderr of a failed command, even if they are very long", async () => {
    project.write({ create: "seq 1 60000; echo ünïcode >&2; exit 3", logging: "none" });
    const { text } = await project.up();
    assert.match(text, /ünïcode/);
    // Both streams are read at the same time, so the real plugin may insert stderr into the middle of a line
    // of stdout.
    const lines = text
      .replace(/ünïcode\n */, "")
      .split("\n")
      .map((line) => line.trim());
    const numbers = lines.filter((line) => /^\d+$/.test(line)).map(Number);
    assert.deepEqual([numbers.length, numbers[0], numbers.at(-1)], [60_000, 1, 60_000]);
  });

  it("keeps the old inputs in the state if an update fails, so that the next update runs the command again", async () => {
    project.write({ create: "exit 0", environment: { A: "1" } });
    succeeded(await project.up());
    project.write({ create: "exit 4", environment: { A: "2" } });
    assert.match((await project.up()).text, /exit status 4/);
    assert.deepEqual((await project.state()).probe?.inputs?.["environment"], { A: "1" });
  });

  it("ends the running command when the update is interrupted", async () => {
    project.write({ create: "echo $$ > pid; exec sleep 120" });
    const { child, finished } = project.startUp();
    const pid = await pidOfCommand();
    child.kill("SIGINT");
    const run = await finished;
    assert.notEqual(run.code, 0);
    await gone(pid, 10_000);
    assert.equal((await project.state()).probe, undefined);
  });

  it("ends the running command if pulumi itself is killed (only the stand-in promises this)", async function () {
    if (commandPlugin() !== "stand-in") this.skip();
    project.write({ create: "echo $$ > pid; exec sleep 120" });
    const { child, finished } = project.startUp();
    const pid = await pidOfCommand();
    child.kill("SIGKILL");
    await gone(pid, 10_000);
    await finished;
  });

  async function pidOfCommand(): Promise<number> {
    const deadline = Date.now() + 60_000;
    while (!/^\d+\n/.test(written("pid"))) {
      assert.ok(Date.now() < deadline, "the command did not start within 60 s");
      await delay(50);
    }
    return Number(written("pid"));
  }

  async function gone(pid: number, timeoutMs: number): Promise<void> {
    const deadline = Date.now() + timeoutMs;
    while (isRunning(pid)) {
      assert.ok(Date.now() < deadline, `process ${pid} still runs after ${timeoutMs} ms`);
      await delay(50);
    }
  }
});

/** A zombie counts as ended, because reaping it is not the plugin's job. */
function isRunning(pid: number): boolean {
  try {
    return !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, "utf8"));
  } catch {
    return false;
  }
}
