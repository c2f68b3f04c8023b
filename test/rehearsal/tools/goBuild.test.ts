import assert from "node:assert/strict";
import { chmodSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { goProblem } from "../../../rehearsal/tools/goBuild.ts";
import { keepEnvironment } from "../../support/keptEnvironment.ts";
import { tempFolder } from "../../support/tempFolder.ts";

describe("the Go toolchain that builds the rehearsal's tools", () => {
  keepEnvironment("PATH");
  let bin: string;
  beforeEach(() => {
    bin = tempFolder("go");
    process.env["PATH"] = bin;
  });

  function problemOf(says: string): string | undefined {
    writeFileSync(join(bin, "go"), `#!/bin/sh\necho "${says}"\n`);
    chmodSync(join(bin, "go"), 0o755);
    return goProblem();
  }

  it("is refused before any build if it is older than 1.27", () => {
    assert.match(problemOf("go version go1.19.8 linux/amd64") ?? "", /is 1\.19; 1\.27 or newer is needed/);
    assert.match(problemOf("go version go1.26 linux/amd64") ?? "", /is 1\.26; /);
  });

  it("is accepted in version 1.27 or newer, including development versions", () => {
    for (const version of ["go1.27", "go1.27.0", "go1.28rc1", "devel go1.28-abc123", "go2.0.1"])
      assert.equal(problemOf(`go version ${version} linux/amd64`), undefined, version);
  });

  it("is refused if it is not on PATH or prints no version", () => {
    assert.match(goProblem() ?? "", /not found on PATH; 1\.27 or newer/);
    assert.match(problemOf("something else") ?? "", /unknown, because "go version" prints "something else"/);
  });
});
