import assert from "node:assert/strict";
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { endLeftBuild, noteBuild } from "../../../rehearsal/tools/leftBuild.ts";
import { holderOf } from "../../../rehearsal/tools/lock.ts";
import { tempFolder } from "../../support/tempFolder.ts";
import { needs } from "../../support/needs.ts";

needs("Linux").describe("a tool's build process that a killed run left behind", () => {
  let dir: string;
  let note: string;
  const started: ChildProcess[] = [];

  beforeEach(() => {
    dir = tempFolder("left");
    note = join(dir, "tools.build");
  });
  afterEach(() => {
    for (const child of started.splice(0)) child.kill("SIGKILL");
  });

  async function running(program: string): Promise<ChildProcess & { pid: number }> {
    const child = spawn(
      process.execPath,
      ["-e", `${program}; console.log("up"); setInterval(() => {}, 1000)`],
      {
        stdio: ["ignore", "pipe", "ignore"],
        env: {},
      },
    );
    started.push(child);
    await once(child.stdout, "data");
    return child as ChildProcess & { pid: number };
  }

  it("is ended with SIGTERM by the next run, which logs its process id", async () => {
    const child = await running("");
    const lines: string[] = [];
    noteBuild(note, child.pid);
    const ended = once(child, "exit");
    await endLeftBuild(note, (line) => lines.push(line));
    assert.deepEqual(await ended, [null, "SIGTERM"]);
    assert.match(lines[0] ?? "", new RegExp(`process ${child.pid}\\b`));
    assert.equal(existsSync(note), false);
  });

  it("is killed with SIGKILL if it does not end within the time limit", async () => {
    const child = await running('process.on("SIGTERM", () => {})');
    noteBuild(note, child.pid);
    const ended = once(child, "exit");
    await endLeftBuild(note, () => undefined, 100);
    assert.deepEqual(await ended, [null, "SIGKILL"]);
  });

  it("is not confused with another process that has reused its process id", async () => {
    const child = await running("");
    writeFileSync(note, JSON.stringify({ ...holderOf(child.pid), startTime: "1" }));
    await endLeftBuild(note, () => assert.fail("nothing is left"));
    assert.equal(child.exitCode ?? child.signalCode, null);
    assert.doesNotThrow(() => process.kill(child.pid, 0));
  });

  it("is neither ended nor reported if no build was recorded", () =>
    endLeftBuild(note, () => assert.fail("nothing is left")));
});
