import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";
import { tempFolder } from "../support/tempFolder.ts";
import { lastRelease, releaseDigest } from "../upgrades/releaseDigest.ts";

const read = (file: string): string => readFileSync(join(PROJECT_ROOT, file), "utf8");
const { version } = JSON.parse(read("package.json")) as { version: string };

describe("the version in package.json", () => {
  it("is what --version prints, in any folder", () => {
    const words = [join(PROJECT_ROOT, "package/cli.cjs"), "--version"];
    const run = spawnSync(process.execPath, words, { cwd: tempFolder("version"), encoding: "utf8" });
    assert.deepEqual([run.status, run.stdout], [0, `${version}\n`], run.stderr);
  });

  it("is the newest release in the changelog, which lists no version twice", () => {
    const releases = read("CHANGELOG.md").match(/(?<=^## )\d\S*/gm) ?? [];
    assert.equal(releases[0], version);
    assert.deepEqual(releases, [...new Set(releases)]);
  });

  it("is that of the last recorded release, and the program differs from that release only if the changelog begins with unreleased changes", () => {
    const released = lastRelease();
    assert.equal(released.version, version, "Record the release, as docs/contributing.md describes.");
    if (releaseDigest(PROJECT_ROOT) !== released.digest)
      assert.equal(
        /^## .*/m.exec(read("CHANGELOG.md"))?.[0],
        "## Unreleased",
        `The program differs from release ${version}. Describe the change in CHANGELOG.md, under "## Unreleased".`,
      );
  });
});
