import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { chmodSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { installPackages } from "../../../rehearsal/tools/debian.ts";
import { ensureTools } from "../../../rehearsal/tools/tools.ts";
import { tempFolder } from "../../support/tempFolder.ts";

// A fake apt-get. It records whether daemons were forbidden, and hangs in "install" while the file "hold"
// exists. If the file "dpkg" exists, it acts as apt does in the middle of a package, and finishes that
// package despite SIGINT.
const FAKE_APT = `#!/bin/sh
dir=$(dirname "$0")
if [ -f "$dir/dpkg" ]; then trap 'echo asked >> "$dir/calls"' INT; fi
if [ -f "$DPKG_ROOT/usr/sbin/policy-rc.d" ]; then echo "$1 forbidden"; else echo "$1 allowed"; fi >> "$dir/calls"
while [ "$1" = install ] && [ -f "$dir/hold" ]; do sleep 0.1; done
echo "$1 ended" >> "$dir/calls"
`;
const FAKE_OPENSSL = "#!/bin/sh\necho OpenSSL 3.0.0\n";

describe("the policy-rc.d file that keeps Debian packages from starting daemons", () => {
  const before = { ...process.env };
  let dir: string;
  let bin: string;
  let policy: string;

  beforeEach(() => {
    dir = tempFolder("policy");
    bin = join(dir, "bin");
    policy = join(dir, "usr", "sbin", "policy-rc.d");
    mkdirSync(bin);
    mkdirSync(join(dir, "usr", "sbin"), { recursive: true });
    for (const [name, text] of [
      ["apt-get", FAKE_APT],
      ["openssl", FAKE_OPENSSL],
    ] as const) {
      writeFileSync(join(bin, name), text);
      chmodSync(join(bin, name), 0o755);
    }
    Object.assign(process.env, {
      PATH: `${bin}:/usr/bin:/bin`,
      XDG_CACHE_HOME: join(dir, "cache"),
      DPKG_ROOT: dir,
    });
  });
  afterEach(() => {
    for (const name of Object.keys(process.env)) if (!(name in before)) delete process.env[name];
    Object.assign(process.env, before);
  });

  function calls(): string[] {
    const path = join(bin, "calls");
    return existsSync(path) ? readFileSync(path, "utf8").split("\n").slice(0, -1) : [];
  }

  /** Starts an installation, and returns while it is still running. */
  async function installing(...args: string[]) {
    writeFileSync(join(bin, "hold"), "");
    const script = join(import.meta.dirname, "installFake.ts");
    const run = spawn(process.execPath, [script, ...args], { stdio: ["ignore", "ignore", "pipe"] });
    let said = "";
    run.stderr.on("data", (chunk: Buffer) => (said += chunk.toString("utf8")));
    const ended = new Promise<number | null>((resolve) => run.once("exit", resolve));
    await until(
      () => calls().includes("install forbidden"),
      "the installation began, with daemons forbidden",
    );
    return { run, ended, said: () => said };
  }

  /** Interrupts a running installation with the signal. */
  async function endedBy(signal: NodeJS.Signals): Promise<void> {
    const { run, ended } = await installing();
    run.kill(signal);
    await ended;
    rmSync(join(bin, "hold"));
  }

  it("exists during an installation, and is removed afterwards", async () => {
    await installPackages(["etcd-server"], () => undefined);
    assert.deepEqual(calls(), ["update forbidden", "update ended", "install forbidden", "install ended"]);
    assert.equal(existsSync(policy), false);
  });

  for (const signal of ["SIGINT", "SIGTERM"] as const) {
    it(`is removed if ${signal} interrupts the installation, so that daemons can start on the machine again`, async () => {
      await endedBy(signal);
      assert.equal(existsSync(policy), false);
    });
  }

  it("stays after SIGTERM until dpkg has finished its package, which would otherwise be left half-configured", async () => {
    writeFileSync(join(bin, "dpkg"), "");
    const { run, ended, said } = await installing();
    run.kill("SIGTERM");
    await until(() => calls().includes("asked"), "apt was asked to end");
    assert.deepEqual([run.exitCode, existsSync(policy)], [null, true]);
    rmSync(join(bin, "hold"));
    assert.equal(await ended, 143);
    assert.ok(calls().includes("install ended"));
    assert.equal(existsSync(policy), false);
    assert.match(said(), /SIGTERM: waiting for apt and dpkg to end/);
  });

  it("stays if dpkg does not end within the time limit, because its packages could still start daemons", async () => {
    writeFileSync(join(bin, "dpkg"), "");
    const { run, ended, said } = await installing("200");
    run.kill("SIGTERM");
    assert.equal(await ended, 143);
    assert.equal(existsSync(policy), true);
    assert.match(said(), /apt-get \(process \d+\) is still running.*dpkg --configure -a/);
    rmSync(join(bin, "hold"));
    await until(() => calls().includes("install ended"), "apt ended");
  });

  it("is removed by the next run after a kill, even if that run has no tool to install", async () => {
    await endedBy("SIGKILL");
    assert.equal(existsSync(policy), true);
    await ensureTools(() => undefined, ["openssl"]);
    assert.equal(existsSync(policy), false);
  });

  it("is removed by the next installation after a kill", async () => {
    await endedBy("SIGKILL");
    await installPackages(["etcd-server"], () => undefined);
    assert.equal(existsSync(policy), false);
  });

  it("is left unchanged if it is the user's own file", async () => {
    writeFileSync(policy, "#!/bin/sh\nexit 101\n");
    await installPackages(["etcd-server"], () => undefined);
    await ensureTools(() => undefined, ["openssl"]);
    await endedBy("SIGTERM");
    assert.equal(readFileSync(policy, "utf8"), "#!/bin/sh\nexit 101\n");
  });
});

async function until(holds: () => boolean, what: string): Promise<void> {
  const deadline = Date.now() + 15_000;
  while (!holds()) {
    assert.ok(Date.now() < deadline, `within 15 s: ${what}`);
    await delay(10);
  }
}
