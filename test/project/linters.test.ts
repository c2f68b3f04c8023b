// Runs the linters that npm does not install.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";
import { needs } from "../support/needs.ts";

function findFiles(folders: readonly string[], ending: string): string[] {
  return folders.flatMap((folder) =>
    readdirSync(join(PROJECT_ROOT, folder), { recursive: true, encoding: "utf8" })
      .filter((file) => file.endsWith(ending))
      .map((file) => join(folder, file)),
  );
}

function assertPasses(linter: string, files: readonly string[]): void {
  const { error, status, stdout, stderr } = spawnSync(linter, files, { cwd: PROJECT_ROOT, encoding: "utf8" });
  assert.ifError(error);
  assert.equal(status, 0, stdout + stderr);
}

needs("shellcheck").describe("the shell scripts", () => {
  it("pass shellcheck", () => {
    const scripts = findFiles(["components", "rehearsal", "test"], ".sh");
    assert.ok(scripts.includes("components/jobs/trial.sh"));
    assertPasses("shellcheck", [".ci/run", ...scripts]);
  }).timeout(300_000);
});

needs("actionlint").describe("the GitHub workflows", () => {
  it("pass actionlint", () => {
    const workflows = findFiles([".github/workflows"], ".yml");
    assert.ok(workflows.includes(".github/workflows/rehearsal.yml"));
    assertPasses("actionlint", workflows);
  });
});
