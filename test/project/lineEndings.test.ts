import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync } from "node:fs";
import { join } from "node:path";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";
import { tempFolder } from "../support/tempFolder.ts";

describe("a clone with core.autocrlf=true", () => {
  it("has LF line endings in the shell scripts, the executable and the chart", () => {
    const folder = tempFolder("line-endings");
    const git = (...args: string[]): string => execFileSync("git", args, { cwd: folder, encoding: "utf8" });
    for (const path of [
      ".gitattributes",
      "components/jobs",
      "components/sources",
      "package",
      "rehearsal/standins/chart",
    ])
      cpSync(join(PROJECT_ROOT, path), join(folder, path), { recursive: true });
    git("init", "--quiet");
    git("add", "--all");
    git("-c", "user.name=test", "-c", "user.email=test@localhost", "commit", "--message=all");
    git("clone", "--quiet", "--config", "core.autocrlf=true", ".", "clone");
    const endings = git("-C", "clone", "ls-files", "--eol");
    assert.match(endings, /w\/lf .*components\/jobs\/guard\.sh/);
    assert.doesNotMatch(endings, /w\/(?:crlf|mixed)/);
  });
});
