import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { INTERRUPTED } from "../../../components/cli/terminal.ts";
import { PROJECT_ROOT } from "../../../components/config/projectRoot.ts";
import { whatIsLeft } from "../../../rehearsal/scenarios/interrupt.ts";
import { holderOf, isAlive } from "../../../rehearsal/tools/lock.ts";
import { tempFolder } from "../../support/tempFolder.ts";
import { needs } from "../../support/needs.ts";

const DYING_MS = 5000;

describe("a rehearsal that is interrupted in a stage", () => {
  let dir: string;
  beforeEach(() => (dir = tempFolder("interrupt")));

  const wordsOf = (name: string): string => {
    const path = join(dir, name);
    return existsSync(path) ? readFileSync(path, "utf8") : "";
  };

  /** Interrupts a rehearsal whose pulumi is `pulumiScript`, which writes its process ids to the file "pids" first. */
  async function interrupted(
    signal: NodeJS.Signals,
    pulumiScript: string,
    { graceMs = 60_000, again = false } = {},
  ) {
    const pulumi = `#!/bin/sh\nif [ "$1" = version ]; then echo v3.259.0; exit 0; fi\ncd ${dir}\nmkfifo pipe\n${pulumiScript}\n`;
    writeFileSync(join(dir, "pulumi"), pulumi, { mode: 0o755 });
    writeFileSync(join(dir, "pulumi-language-nodejs"), "#!/bin/sh\n", { mode: 0o755 });
    const script = join(import.meta.dirname, "interruptedRun.ts");
    const run = spawn(process.execPath, [script, dir, String(graceMs)], {
      env: { ...process.env, PATH: `${dir}:/usr/bin:/bin`, XDG_CACHE_HOME: join(dir, "cache") },
    });
    let output = "";
    run.stdout.on("data", (chunk: Buffer) => (output += chunk.toString("utf8")));
    run.stderr.on("data", (chunk: Buffer) => (output += chunk.toString("utf8")));
    const ended = new Promise<number | null>((resolve) => run.once("close", resolve));
    await until(
      () => wordsOf("pids").endsWith("\n"),
      () => `pulumi runs: ${output}`,
    );
    const left = wordsOf("pids")
      .trim()
      .split(" ")
      .map((pid) => holderOf(Number(pid)));
    run.kill(signal);
    const signals = again ? setInterval(() => run.kill(signal), 100) : undefined;
    const code = await ended;
    clearInterval(signals);
    // A killed process needs a moment to end. A process that was not killed sleeps for a minute, so it is
    // still alive after this wait.
    for (const end = Date.now() + DYING_MS; left.some(isAlive) && Date.now() < end;) await delay(10);
    return { code, output, alive: left.filter(isAlive).length };
  }

  for (const signal of ["SIGINT", "SIGTERM"] as const) {
    it(`lets pulumi finish its step on ${signal}, stops the stand-ins, and says how to remove the cluster`, async () => {
      const script = `trap 'echo asked > asked; exit 0' INT; exec 3<>pipe; echo $$ > pids; read never <&3`;
      const { code, output, alive } = await interrupted(signal, script);
      assert.equal(code, INTERRUPTED);
      assert.equal(wordsOf("asked"), "asked\n");
      assert.equal(alive, 0, "no move goes on alone: the next run would remove its namespaces");
      assert.ok(existsSync(join(dir, "stopped")));
      assert.equal(existsSync(join(dir, "went on")), false, "the end of pulumi is taken for no failed stage");
      assert.match(output, /left up; .*`npm run cluster -- down` removes it/);
    });
  }

  // A step and a plugin have process groups of their own, so that the group's signal does not reach them.
  const deaf = `trap '' INT; setsid sh -c 'echo $PPID $$ > pids; exec sleep 60'; sleep 60`;

  needs("Linux", "setsid").it(
    "kills pulumi and its step's process if pulumi does not end within the grace period",
    async () => {
      const { code, alive } = await interrupted("SIGINT", deaf, { graceMs: 200 });
      assert.deepEqual([code, alive], [INTERRUPTED, 0]);
      assert.ok(existsSync(join(dir, "stopped")));
    },
  );

  needs("Linux", "setsid").it("kills pulumi and its step's process at once on a second signal", async () => {
    const { code, alive } = await interrupted("SIGINT", deaf, { again: true });
    assert.deepEqual([code, alive], [INTERRUPTED, 0]);
  });

  it("tells the user to delete only the namespaces that the rehearsal created, if it ran on the user's own cluster", () =>
    assert.match(
      whatIsLeft("kind-a"),
      /kubectl --context 'kind-a' delete namespace -l openbao-raft-migration\/created-by-rehearsal=true$/,
    ));
});

describe("a program that starts pulumi on the throw-away cluster", () => {
  const root = PROJECT_ROOT;
  for (const program of ["rehearsal/rehearse.ts", "rehearsal/bench/bench.ts", "test/faults/cli.ts"]) {
    it(`installs the handler that ends pulumi on a signal: ${program} (F3)`, () => {
      const text = readFileSync(join(root, program), "utf8");
      assert.match(
        text,
        /\n {2,4}end(ThrowAway)?OnSignal\(/,
        "else the move goes on alone below the next run",
      );
    });
  }
});

async function until(holds: () => boolean, what: () => string): Promise<void> {
  const deadline = Date.now() + 40_000;
  while (!holds()) {
    assert.ok(Date.now() < deadline, `within 40 s: ${what()}`);
    await delay(10);
  }
}
