// Runs the linters that npm does not install.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { PROJECT_ROOT } from "../../components/config/projectRoot";

function findFiles(folders: readonly string[], ending: string): string[] {
  return folders.flatMap((folder) =>
    readdirSync(join(PROJECT_ROOT, folder), { recursive: true, encoding: "utf8" })
      .filter((file) => file.endsWith(ending))
      .map((file) => join(folder, file)),
  );
}

/** Skips the test if the linter is not on PATH, unless a variable such as REQUIRE_SHELLCHECK is 1, as in CI. */
function assertPasses(test: Mocha.Context, linter: string, files: readonly string[], install: string): void {
  test.timeout(300_000);
  const { error, status, stdout, stderr } = spawnSync(linter, files, { cwd: PROJECT_ROOT, encoding: "utf8" });
  if (error !== undefined && "code" in error && error.code === "ENOENT") {
    const missing = `${linter} is not on PATH. Install it, for example with: ${install}`;
    assert.notEqual(process.env[`REQUIRE_${linter.toUpperCase()}`], "1", missing);
    console.warn(`A check is skipped, because ${missing}`);
    test.skip();
  }
  assert.ifError(error);
  assert.equal(status, 0, stdout + stderr);
}

describe("the shell scripts", () => {
  it("pass shellcheck", function () {
    const scripts = findFiles(["components", "rehearsal", "test"], ".sh");
    assert.ok(scripts.includes("components/jobs/carry.sh"));
    assertPasses(this, "shellcheck", [".ci/run", ...scripts], "apt-get install shellcheck");
  });
});

describe("the GitHub workflows", () => {
  it("pass actionlint", function () {
    const workflows = findFiles([".github/workflows"], ".yml");
    assert.ok(workflows.includes(".github/workflows/rehearsal.yml"));
    assertPasses(
      this,
      "actionlint",
      workflows,
      "go install github.com/rhysd/actionlint/cmd/actionlint@latest",
    );
  });
});
