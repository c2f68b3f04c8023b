import assert from "node:assert/strict";
import { lstatSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { temporaryPathFor, replacePrivateFile } from "../../../components/local/privateFile";
import { tempFolder } from "../../support/tempFolder";

describe("a private file, where somebody has planted a symlink (F65)", () => {
  let folder = "";
  beforeEach(() => (folder = tempFolder("private-file")));

  for (const [where, placeOf] of [
    ["at its draft", temporaryPathFor],
    ["at its own place", (path: string) => path],
  ] as const) {
    it(`${where}, is made anew, and the link's target stays as it was`, () => {
      const [path, target] = [join(folder, "names.txt"), join(folder, "target")];
      writeFileSync(target, "somebody's", { mode: 0o644 });
      symlinkSync(target, placeOf(path));
      replacePrivateFile(path, "a name");
      assert.equal(readFileSync(target, "utf8"), "somebody's");
      const made = lstatSync(path);
      assert.deepEqual([made.isFile(), made.mode & 0o777], [true, 0o600]);
      assert.equal(readFileSync(path, "utf8"), "a name");
    });
  }
});
