import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { repairCheckpoint, killWhen } from "../../../rehearsal/pulumi/pulumiStack.ts";
import { spawn } from "node:child_process";
import { tempFolder } from "../../support/tempFolder.ts";

describe("the repair of Pulumi's state file after a full disk (F65)", () => {
  const stateAfter = (checkpoint: string) => {
    const folder = tempFolder("empty-state");
    const file = join(folder, "dev.json");
    writeFileSync(file, checkpoint);
    writeFileSync(`${file}.bak`, "backup");
    repairCheckpoint(file);
    return readFileSync(file, "utf8");
  };

  it("restores the backup if the state file is empty", () => assert.equal(stateAfter(""), "backup"));

  it("leaves the state file alone if it is not empty", () => assert.equal(stateAfter("newest"), "newest"));
});

describe("killWhen, which kills a Pulumi run at a chosen point,", () => {
  function startUp(code = "setInterval(() => 0, 1000)") {
    const child = spawn(process.execPath, ["-e", code]);
    const done = new Promise<{ code: number; seconds: number; output: string }>((resolve) =>
      child.once("close", (status) => resolve({ code: status ?? -1, seconds: 0, output: "said" })),
    );
    return { child, done };
  }
  const cancel = () => Promise.resolve();

  it("kills the run once it has reached the point, and reports if the run ended before that", async () => {
    const [there, never] = [() => Promise.resolve(true), () => Promise.resolve(false)];
    assert.deepEqual(await killWhen({ startUp: () => startUp(), cancel }, there, 10), {
      there: true,
      output: "said",
    });
    const ended = { startUp: () => startUp("0"), cancel };
    assert.deepEqual(await killWhen(ended, never, 10), { there: false, output: "said" });
  });

  it("kills the run and fails if the run's progress cannot be read", async () => {
    const started = startUp();
    const lost = () => Promise.reject(new Error("the API server is away"));
    await assert.rejects(killWhen({ startUp: () => started, cancel }, lost, 10), /is away/);
    assert.equal((await started.done).code, -1);
  });
});
