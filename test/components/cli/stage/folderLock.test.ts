import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { withFolderLock } from "../../../../components/cli/stage/folderLock.ts";
import { PLANS, STAGE_EXIT } from "../../../../components/cli/stage/stageRun.ts";
import { stackFile } from "../../../../components/cli/stackFile.ts";
import { tempFolder } from "../../../support/tempFolder.ts";

describe("the lock of a stack in a project's folder", () => {
  let folder: string;
  let shown: string[];
  const run = (work = async () => 0, stack = "prod") =>
    withFolderLock(stack, { folder, show: (text) => shown.push(text) }, work);
  beforeEach(() => {
    [folder, shown] = [tempFolder("folder-lock"), []];
    for (const stack of ["prod", "dev"]) writeFileSync(stackFile(folder, stack), "config: {}\n");
  });

  it("refuses a second run, also under the stack's long name, and lets the first go on", async () => {
    const code = await run(async () => {
      for (const stack of ["prod", "organization/project/prod"])
        assert.equal(await run(async () => assert.fail("it runs"), stack), STAGE_EXIT.refused);
      return 7;
    });
    assert.equal(code, 7);
    assert.match(shown[0]!, /^Nothing was done: another command is running for stack prod/);
  });

  it("does not stop a run of another stack, or a run after a failed one", async () => {
    assert.equal(await run(() => run(undefined, "dev")), 0);
    await assert.rejects(run(() => Promise.reject(new Error("failed"))));
    assert.equal(await run(), 0);
  });

  it("ends with a killed process", async () => {
    await run();
    const hold = `globalThis.lock = new (require("node:sqlite").DatabaseSync)(process.argv[1]);
      lock.exec("BEGIN IMMEDIATE"); console.log("locked"); setInterval(() => {}, 1000)`;
    const holder = spawn(process.execPath, ["-e", hold, join(folder, PLANS, "prod.lock")]);
    await once(holder.stdout, "data");
    const whileHeld = await run().finally(() => holder.kill("SIGKILL"));
    await once(holder, "exit");
    assert.deepEqual([whileHeld, await run()], [STAGE_EXIT.refused, 0]);
  });

  it("writes nothing if the config file is missing or too large", async () => {
    writeFileSync(stackFile(folder, "prod"), "#".repeat(1_000_001));
    await assert.rejects(run(), /Pulumi\.prod\.yaml has 1000001 bytes, but may have at most 1000000/);
    await run(undefined, "missing");
    assert.ok(!readdirSync(folder).includes(PLANS));
  });
});
