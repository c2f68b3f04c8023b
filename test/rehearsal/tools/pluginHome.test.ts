import assert from "node:assert/strict";
import { mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { commandPlugin } from "../../../rehearsal/tools/pluginHome.ts";
import { keepEnvironment } from "../../support/keptEnvironment.ts";
import { tempFolder } from "../../support/tempFolder.ts";

describe("the command plugin in the project's Pulumi home", () => {
  keepEnvironment("XDG_CACHE_HOME");
  let cache: string;
  beforeEach(() => (process.env["XDG_CACHE_HOME"] = cache = tempFolder("plugins")));

  it("counts as missing if it is a link to a real plugin that the user has removed", () => {
    const folder = join(cache, "openbao-raft-migration/pulumi-home/plugins/resource-command-v1.2.1");
    mkdirSync(folder, { recursive: true });
    symlinkSync(join(cache, "gone"), join(folder, "pulumi-resource-command"));
    assert.equal(commandPlugin(), "missing");
    symlinkSync(process.execPath, join(cache, "gone"));
    assert.equal(commandPlugin(), "real");
  });
});
