import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join, relative } from "node:path";
import { sourceFiles } from "../../../rehearsal/cluster/standIns.ts";

const STAND_INS = join(import.meta.dirname, "../../../rehearsal/standins");

describe("the list of a stand-in's source files, which `up` uses to restart an edited stand-in", () => {
  const of = (name: string) =>
    sourceFiles(join(STAND_INS, name, "main.ts")).map((file) => relative(STAND_INS, file));

  it("includes the files that the stand-in imports from another stand-in", async () => {
    assert.deepEqual(of("localPathProvisioner"), [
      "localPathProvisioner/main.ts",
      "localPathProvisioner/volumeFolder.ts",
      "localPathProvisioner/volumeFor.ts",
      "networkPolicy/apiServer.ts",
      "networkPolicy/followedList.ts",
      "networkPolicy/requiredEnv.ts",
      "networkPolicy/runFollower.ts",
    ]);
  });

  it("names only files that exist", async () => {
    for (const file of [...of("networkPolicy"), ...of("helmController")]) {
      assert.equal(existsSync(join(STAND_INS, file)), true, file);
    }
  });
});
