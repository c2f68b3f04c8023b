import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { buildImage, imageKey } from "../../../rehearsal/cluster/images.ts";
import type { ImageSpec } from "../../../rehearsal/cluster/imageSpecs.ts";
import { writeTar, type TarEntry } from "../../../rehearsal/cluster/tar.ts";
import { keepEnvironment } from "../../support/keptEnvironment.ts";
import { tempFolder } from "../../support/tempFolder.ts";
import { needs } from "../../support/needs.ts";

needs("Linux", "tar").describe("the container images that the rehearsal builds", () => {
  let folder: string;
  keepEnvironment("XDG_CACHE_HOME");
  beforeEach(async () => {
    folder = tempFolder("image");
    process.env["XDG_CACHE_HOME"] = folder;
    writeFileSync(join(folder, "program"), "program text");
  });

  const entries = (): TarEntry[] => [
    { kind: "directory", path: "data", mode: 0o755, uid: 100, gid: 1000 },
    { kind: "copy", path: "bin/program", mode: 0o755, source: join(folder, "program") },
    { kind: "link", path: "bin/alias", mode: 0o777, target: "/bin/program" },
  ];
  const spec = (): ImageSpec => ({
    name: "example.test/app:1",
    entries: entries(),
    entrypoint: ["/bin/program"],
  });

  it("contain the given owners, modes and links, as tar lists them", async () => {
    await writeTar(join(folder, "a.tar"), entries());
    const listing = execFileSync("tar", ["--numeric-owner", "-tvf", join(folder, "a.tar")], {
      encoding: "utf8",
    });
    assert.match(listing, /^drwxr-xr-x 100\/1000 .* data\/$/m);
    assert.match(listing, /^-rwxr-xr-x 0\/0 +12 .* bin\/program$/m);
    assert.match(listing, /bin\/alias -> \/bin\/program$/m);
  });

  it("are identical byte for byte if they are built twice", async () => {
    assert.equal(
      await writeTar(join(folder, "a.tar"), entries()),
      await writeTar(join(folder, "b.tar"), entries()),
    );
    assert.deepEqual(readFileSync(join(folder, "a.tar")), readFileSync(join(folder, "b.tar")));
  });

  it("get another cache key if a program in them changes", async () => {
    const before = imageKey(spec());
    assert.equal(imageKey(spec()), before);
    writeFileSync(join(folder, "program"), "another text");
    assert.notEqual(imageKey(spec()), before);
  });

  it("replace an older build of the same name in the cache", async () => {
    const first = await buildImage(spec());
    writeFileSync(join(folder, "program"), "another text");
    const second = await buildImage(spec());
    assert.notEqual(first.file, second.file);
    assert.deepEqual(readdirSync(join(folder, "openbao-raft-migration", "images")), [
      second.file.split("/").pop(),
    ]);
  });

  it("are tagged with the image name that pods ask for", async () => {
    const { file } = await buildImage(spec());
    const manifest = execFileSync("tar", ["-xOf", file, "manifest.json"], { encoding: "utf8" });
    assert.deepEqual((JSON.parse(manifest) as { RepoTags: string[] }[])[0]?.RepoTags, ["example.test/app:1"]);
  });
});
