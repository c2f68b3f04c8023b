import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { mkdtempSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { writeBackupFile, observeBackupFile } from "../../../components/steps/localBackupFile.ts";
import { StepFixture } from "../../support/fixtures/stepContext.ts";
import { refuses } from "../../support/refuses.ts";
import { tempFolder } from "../../support/tempFolder.ts";

describe("a backup file on the user's machine (hazard F65)", () => {
  const top = tempFolder("kept");
  let [folder, file] = ["", ""];
  let fixture: StepFixture;
  beforeEach(() => {
    folder = mkdtempSync(join(top, "one-"));
    file = join(folder, "b");
    fixture = new StepFixture("backup-file");
  });

  const keep = (text: string, name = file) =>
    writeBackupFile(fixture.context, name, (draft) => {
      writeFileSync(draft, text);
      return Promise.resolve({ sha256: createHash("sha256").update(text).digest("hex") });
    });
  const files = () =>
    Object.fromEntries(readdirSync(folder).map((name) => [name, readFileSync(join(folder, name), "utf8")]));

  it("is kept with the suffix .unproved, and not under its own name, if its verification fails", async () => {
    const failing = writeBackupFile(fixture.context, file, (draft) => {
      writeFileSync(draft, "half");
      return Promise.reject(new Error("not proved"));
    });
    await assert.rejects(failing, /not proved/);
    assert.deepEqual(files(), { "b.unproved": "half" });
  });

  it("does not overwrite an earlier backup of the same name, which is renamed even after an interrupted run or a rollback", async () => {
    const { sha256 } = await keep("first");
    await fixture.done("rollback-resume");
    await keep("second");
    assert.deepEqual(files(), { b: "second", [`b.before-${sha256.slice(0, 8)}`]: "first" });
    assert.match(fixture.said.join(), /the earlier backup of this name is now/);
  });

  it("is refused, and nothing is written, if an unrelated file or a folder has its name, or its folder is missing", async () => {
    writeFileSync(file, "mine");
    await refuses(keep("new"), "F87", /exists already/);
    await refuses(keep("new", folder), "F87", /exists already/);
    await refuses(keep("new", join(folder, "no/b")), "F65", /ENOENT/);
    await refuses(keep("new", join(file, "b")), "F65", /ENOTDIR/);
    assert.deepEqual(files(), { b: "mine" });
  });

  it("counts as already written only if the journal records the same file name", async () => {
    await fixture.done("backup-file", { file: "a" });
    const state = async (name: string) =>
      (await observeBackupFile(fixture.context, "backup-file", name)).state;
    assert.deepEqual([await state("a"), await state("b")], ["done", "todo"]);
  });
});
