import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { PROJECT_ROOT } from "../../components/config/projectRoot";

const scripts = ["components", "rehearsal", "test"].flatMap((folder) =>
  readdirSync(join(PROJECT_ROOT, folder), { recursive: true, encoding: "utf8" })
    .filter((file) => file.endsWith(".sh"))
    .map((file) => join(folder, file)),
);

describe("the shell scripts", () => {
  it("pass shellcheck", function () {
    this.timeout(300_000);
    assert.ok(scripts.includes("components/jobs/carry.sh"));
    const { error, status, stdout, stderr } = spawnSync("shellcheck", [".ci/run", ...scripts], {
      cwd: PROJECT_ROOT,
      encoding: "utf8",
    });
    if (error !== undefined && "code" in error && error.code === "ENOENT") {
      const missing = "shellcheck is not on PATH. Install it, for example with: apt-get install shellcheck";
      // .ci/run sets this variable, so that CI cannot skip the check.
      assert.notEqual(process.env["REQUIRE_SHELLCHECK"], "1", missing);
      console.warn(`The shell scripts are not checked, because ${missing}`);
      this.skip();
    }
    assert.ifError(error);
    assert.equal(status, 0, stdout + stderr);
  });
});
