import assert from "node:assert/strict";
import { lstatSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { temporaryPathFor, replacePrivateFile } from "../../../components/local/privateFile.ts";
import { tempFolder } from "../../support/tempFolder.ts";

describe("writing a private file where somebody has planted a symbolic link (F65)", () => {
  let folder = "";
  beforeEach(() => (folder = tempFolder("private-file")));

  for (const [where, placeOf] of [
    ["at the temporary file's path", temporaryPathFor],
    ["at the file's own path", (path: string) => path],
  ] as const) {
    it(`creates a regular file with mode 0600, and leaves the link's target unchanged, if the link is ${where}`, () => {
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
