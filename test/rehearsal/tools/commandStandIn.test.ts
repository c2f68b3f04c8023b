import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { installStandIn, isStandInInstalled } from "../../../rehearsal/tools/commandStandIn.ts";
import { tempFolder } from "../../support/tempFolder.ts";

describe("installing the stand-in for Pulumi's command plugin", () => {
  let folder: string;
  let launcher: string;

  beforeEach(() => {
    folder = tempFolder("it's a plugin");
    launcher = join(folder, "pulumi-resource-command");
  });

  it("writes a launcher that works in a folder with spaces and quotes, and that refuses to start without the engine's address", () => {
    assert.equal(isStandInInstalled(launcher), false);
    installStandIn(launcher);
    assert.equal(isStandInInstalled(launcher), true);
    const run = spawnSync(launcher, ["no-address"], { encoding: "utf8" });
    assert.match(run.stderr, /^Found "no-address" as the last argument; expected the engine's address/);
    assert.equal(run.status, 1);
  });

  it("replaces a stand-in that was built from other sources, and removes its old bundle", () => {
    writeFileSync(join(folder, "stand-in-0123456789abcdef.cjs"), "");
    writeFileSync(
      launcher,
      "#!/bin/sh\n# stand-in of openbao-raft-migration\nexec node /elsewhere/main.ts\n",
    );
    assert.equal(isStandInInstalled(launcher), false);
    installStandIn(launcher);
    assert.equal(isStandInInstalled(launcher), true);
    const [bundle = "", ...others] = readdirSync(folder).filter((entry) => join(folder, entry) !== launcher);
    assert.deepEqual(others, []);
    rmSync(join(folder, bundle));
    assert.equal(isStandInInstalled(launcher), false, "without its bundle the launcher is worth nothing");
  });
});
