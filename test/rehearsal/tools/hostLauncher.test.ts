import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { PROJECT_ROOT } from "../../../components/config/projectRoot.ts";
import {
  installHostLauncher,
  isHostLauncherCurrent,
  languageHost,
} from "../../../rehearsal/tools/hostLauncher.ts";
import { partDir } from "../../../rehearsal/tools/locate.ts";
import { partOf } from "../../../rehearsal/tools/toolList.ts";
import { keepEnvironment } from "../../support/keptEnvironment.ts";
import { tempFolder } from "../../support/tempFolder.ts";

describe("the launcher of the self-built Pulumi language host", () => {
  keepEnvironment("XDG_CACHE_HOME", "PATH");

  it("passes -typescript=false only for a project whose Pulumi.yaml turns TypeScript off", () => {
    const [cache, { PATH }] = [tempFolder("it's"), process.env];
    Object.assign(process.env, { XDG_CACHE_HOME: cache, PATH: cache });
    const folder = partDir(partOf("pulumi-language-nodejs"));
    const host = join(folder, "pulumi-language-nodejs");
    mkdirSync(folder, { recursive: true });
    writeFileSync(host, '#!/bin/sh\necho "$@"\n', { mode: 0o755 });
    assert.deepEqual([isHostLauncherCurrent(), languageHost()], [false, host]);
    installHostLauncher();
    const argsIn = (cwd: string) =>
      execFileSync(languageHost(), ["address"], { cwd, env: { PATH }, encoding: "utf8" });
    writeFileSync(join(cache, "Pulumi.yaml"), "runtime: nodejs\n");
    assert.deepEqual([argsIn(PROJECT_ROOT), argsIn(cache)], ["-typescript=false address\n", "address\n"]);
  });
});
