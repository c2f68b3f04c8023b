import assert from "node:assert/strict";
import { spawn, type ChildProcessWithoutNullStreams as Child } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { PROJECT_ROOT } from "../../../../components/config/projectRoot.ts";
import { WATCHER_FILE } from "../../../../components/run/unwatched.ts";
import { STAGE_EXIT } from "../../../../components/cli/stage/stageRun.ts";
import { tempFolder } from "../../../support/tempFolder.ts";

/**
 * A fake Pulumi that writes output until it is interrupted or the watcher file is gone, and records which
 * happened.
 */
const PULUMI = `#!/bin/sh
trap 'echo interrupted > ended; exit 1' INT
n=0
while [ $((n += 1)) -le 400 ]; do
  echo working
  [ -f "$${WATCHER_FILE}" ] || { echo unwatched > ended; exit 1; }
  sleep 0.05
done
`;

describe("the Pulumi process that the stage command starts", () => {
  const cases: readonly (readonly [string, (child: Child) => void, string])[] = [
    [
      "survives a terminal hang-up, and is told that nobody watches any more",
      ({ pid }) => process.kill(-pid!, "SIGHUP"),
      "unwatched",
    ],
    [
      "survives a closed output pipe, and is told that nobody watches any more",
      ({ stdout }) => stdout.destroy(),
      "unwatched",
    ],
    ["receives the user's Ctrl-C", ({ pid }) => process.kill(-pid!, "SIGINT"), "interrupted"],
  ];
  for (const [title, disturb, ended] of cases)
    it(title, async () => {
      const cwd = tempFolder("terminal");
      writeFileSync(join(cwd, "pulumi"), PULUMI, { mode: 0o755 });
      const env = { ...process.env, PATH: `${cwd}:${process.env["PATH"]}`, KUBECONFIG: join(cwd, "none") };
      const args = [join(PROJECT_ROOT, "package/cli.cjs"), "stage", "prod", "backup", "--yes", "--verbose"];
      const child = spawn(process.execPath, args, { cwd, env, detached: true });
      child.stdout.once("data", () => disturb(child));
      assert.deepEqual(await once(child, "exit"), [STAGE_EXIT.failed, null]);
      assert.equal(readFileSync(join(cwd, "ended"), "utf8").trim(), ended);
    });
});
