import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { rehearsalCluster, rehearseLike } from "../../../components/cli/localRehearsal.ts";
import { keepEnvironment } from "../../support/keptEnvironment.ts";
import { tempFolder } from "../../support/tempFolder.ts";
import { INTERRUPTED, Interrupted } from "../../../components/cli/terminal.ts";

describe("the kind of cluster that is chosen for a rehearsal on this machine", () => {
  keepEnvironment("PATH");

  const MACHINES = [
    ["kind and a running Docker", { kind: 0, docker: 0 }, false, "kind"],
    ["a Docker client without a running engine", { kind: 0, docker: 1 }, false, undefined],
    ["Docker without kind", { docker: 0 }, false, undefined],
    ["root on Debian with Go", { "apt-get": 0, go: 0 }, true, "built"],
    ["root on Debian without Go", { "apt-get": 0 }, true, undefined],
    ["a user other than root on Debian with Go", { "apt-get": 0, go: 0 }, false, undefined],
  ] as const;
  for (const [machine, exitCodes, isRoot, expected] of MACHINES)
    it(`is ${expected === undefined ? "none" : expected === "kind" ? "a kind cluster" : "a cluster that the rehearsal builds itself"} for ${machine}`, () => {
      const bin = (process.env["PATH"] = tempFolder("bin"));
      for (const [name, code] of Object.entries(exitCodes))
        writeFileSync(join(bin, name), `#!/bin/sh\nexit ${code}\n`, { mode: 0o755 });
      assert.equal(rehearsalCluster(isRoot), expected);
    });
});

describe("the rehearsal that the stage command starts", () => {
  function rehearseWith(script: string) {
    const executable = join(tempFolder("rehearsal"), "cli.cjs");
    writeFileSync(executable, script);
    return rehearseLike("prod", executable);
  }

  it("runs as rehearse --like STACK, and counts as passed only if it exits with 0", async () => {
    const script = 'process.exit(Number(process.argv.slice(2).join(" ") !== "rehearse --like prod"))';
    assert.equal(await rehearseWith(script), true);
    assert.equal(await rehearseWith("process.exit(1)"), false);
    assert.equal(await rehearseWith('process.kill(process.pid, "SIGKILL")'), false);
  });

  it("also interrupts the stage command if the user interrupts the rehearsal", () =>
    assert.rejects(rehearseWith(`process.exit(${INTERRUPTED})`), Interrupted));
});
