import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { ENTRYPOINT } from "../../../rehearsal/cluster/imageSpecs.ts";
import { tempFolder } from "../../support/tempFolder.ts";

describe("the entry point of the rehearsal's OpenBao image", () => {
  let folder: string;
  beforeEach(async () => {
    folder = tempFolder("entry");
    writeFileSync(join(folder, "entrypoint.sh"), ENTRYPOINT);
    // Each fake tool prints its arguments. The fake `stat` reports that root owns every folder.
    const tool = (name: string, text: string) =>
      writeFileSync(join(folder, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
    tool("id", 'echo "$USER_ID"');
    tool("stat", "echo 0");
    for (const name of ["bao", "chown", "su"]) tool(name, `printf '%s|' ${name} "$@"; echo`);
  });

  const run = (user: number, env: Record<string, string>, ...command: string[]) =>
    execFileSync("/bin/sh", [join(folder, "entrypoint.sh"), ...command], {
      env: { PATH: `${folder}:/usr/bin:/bin`, USER_ID: String(user), ...env },
      encoding: "utf8",
    })
      .trim()
      .split("\n");
  const CHART = { SKIP_CHOWN: "true" };
  const AS_OPENBAO = 'su|-p|-s|/bin/sh|-c|exec "$@"|--|openbao|sh|bao|server|-config=/a b|';

  it("starts the server as user openbao if the pod runs as root", async () => {
    assert.deepEqual(run(0, CHART, "bao", "server", "-config=/a b"), [AS_OPENBAO]);
  });

  it("first changes the owner of the image's folders to openbao, unless SKIP_CHOWN is set", async () => {
    const chowns = ["config", "logs", "file"].map((name) => `chown|-R|openbao:openbao|/openbao/${name}|`);
    assert.deepEqual(run(0, {}, "server", "-config=/a b"), [...chowns, AS_OPENBAO]);
  });

  it("runs the server as root if BAO_SKIP_DROP_ROOT is set", async () => {
    assert.deepEqual(run(0, { ...CHART, BAO_SKIP_DROP_ROOT: "1" }, "bao", "server"), ["bao|server|"]);
  });

  it("runs the command unchanged if the user is not root, or if the command is not the server", async () => {
    assert.deepEqual(run(100, {}, "bao", "server"), ["bao|server|"]);
    assert.deepEqual(run(0, {}, "echo", "server"), ["server"]);
  });
});
