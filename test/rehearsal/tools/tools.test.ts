import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { chmodSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { holderOf, isAlive } from "../../../rehearsal/tools/lock.ts";
import { ensureTools, toolPath } from "../../../rehearsal/tools/tools.ts";
import { tempFolder } from "../../support/tempFolder.ts";
import { needs } from "../../support/needs.ts";

// A fake go. It records its calls, and finishes a build only when the file "hold" does not exist.
const FAKE_GO = `#!/bin/sh
dir=$(dirname "$0")
if [ "$1" = version ]; then echo "go version go1.27.0 linux/amd64"; exit 0; fi
echo "$$ GOFLAGS=$GOFLAGS CGO_ENABLED=$CGO_ENABLED $*" >> "$dir/calls"
if [ -f "$dir/fail" ]; then echo "undefined: something"; exit 2; fi
while [ "$1" != -o ]; do shift; done
echo half > "$2"
while [ -f "$dir/hold" ]; do sleep 0.1; done
printf '#!/bin/sh\\necho CoreDNS-1.13.1\\n' > "$2"
chmod +x "$2"
`;

needs("Linux").describe("building a missing tool of the rehearsal", () => {
  const before = { ...process.env };
  let dir: string;
  let bin: string;

  beforeEach(() => {
    dir = tempFolder("ensure");
    bin = join(dir, "bin");
    mkdirSync(bin);
    writeFileSync(join(bin, "go"), FAKE_GO);
    chmodSync(join(bin, "go"), 0o755);
    const PATH = `${bin}:/usr/bin:/bin`;
    Object.assign(process.env, {
      PATH,
      XDG_CACHE_HOME: join(dir, "cache"),
      GOFLAGS: "-buildvcs=false -mod=mod",
    });
  });
  afterEach(() => {
    // process.env is changed in place, because os.homedir() and child processes read the real environment.
    for (const name of Object.keys(process.env)) if (!(name in before)) delete process.env[name];
    Object.assign(process.env, before);
  });

  function calls(): string[] {
    const path = join(bin, "calls");
    // The shell creates the file before it writes the line, so only complete lines count.
    return existsSync(path) ? readFileSync(path, "utf8").split("\n").slice(0, -1) : [];
  }
  function cached(): string[] {
    return readdirSync(join(dir, "cache", "openbao-raft-migration", "tools", "coredns-1.13.1")).sort();
  }

  it("builds the tool into the cache with the pinned flags, reports its progress, and does nothing the second time", async () => {
    const lines: string[] = [];
    await ensureTools((line) => lines.push(line), ["coredns"]);
    assert.match(lines[0] ?? "", /^Building 1 of 1: coredns 1\.13\.1/);
    assert.match(lines[1] ?? "", /^Built coredns in \d+ s/);
    assert.deepEqual(cached(), ["build.log", "coredns"]);
    assert.match(toolPath("coredns"), /coredns-1\.13\.1\/coredns$/);
    await ensureTools((line) => lines.push(line), ["coredns"]);
    assert.equal(lines.length, 2);
    assert.equal(calls().length, 1);
    assert.match(
      calls()[0] ?? "",
      / CGO_ENABLED=0 build -trimpath -gcflags=all=-dwarf=false -ldflags -s -w {2}-o \S+ \.\/coredns$/,
    );
  });

  it("keeps the user's GOFLAGS, except -mod, which would bypass the pinned checksums", async () => {
    await ensureTools(() => undefined, ["coredns"]);
    assert.match(calls()[0] ?? "", /GOFLAGS=-buildvcs=false CGO/);
  });

  it("fails with the last lines of the build's output, leaves no binary, and frees the lock", async () => {
    writeFileSync(join(bin, "fail"), "");
    await assert.rejects(
      ensureTools(() => undefined, ["coredns"]),
      /"go build" ended with exit code 2; expected exit code 0\. The whole output is in .*build\.log.*\n {2}undefined: something/,
    );
    assert.deepEqual(cached(), ["build.log"]);
    rmSync(join(bin, "fail"));
    await ensureTools(() => undefined, ["coredns"]);
    assert.deepEqual(cached(), ["build.log", "coredns"]);
  });

  for (const signal of ["SIGTERM", "SIGKILL"] as const) {
    it(`leaves no partial binary if the run is ended by ${signal}, and builds again in the next run`, async () => {
      writeFileSync(join(bin, "hold"), "");
      const run = spawn(process.execPath, [join(import.meta.dirname, "makeCoredns.ts")], {
        stdio: "ignore",
      });
      const ended = new Promise((resolve) => run.once("exit", resolve));
      const note = join(dir, "cache", "openbao-raft-migration", "tools.build");
      await until(() => calls().length === 1 && existsSync(note), "the build started and is noted");
      const first = holderOf(Number(calls()[0]?.split(" ")[0]));
      run.kill(signal);
      await ended;
      assert.ok(!cached().includes("coredns"));
      const firstEnded = (): boolean => !isAlive(first);
      // After SIGTERM, a run ends its own build. After SIGKILL it cannot, so the next run must end that
      // build.
      if (signal === "SIGTERM") await until(firstEnded, "the build ended with its run");
      else assert.equal(firstEnded(), false);
      const lines: string[] = [];
      const again = ensureTools((line) => lines.push(line), ["coredns"]);
      await until(() => calls().length === 2, "the second build started");
      assert.equal(firstEnded(), true, "no build beside another");
      assert.equal(lines[0]?.includes("left its build"), signal === "SIGKILL");
      rmSync(join(bin, "hold"));
      await again;
      assert.deepEqual(cached(), ["build.log", "coredns"]);
    });
  }
});

async function until(holds: () => boolean, what: string): Promise<void> {
  const deadline = Date.now() + 15_000;
  while (!holds()) {
    assert.ok(Date.now() < deadline, `within 15 s: ${what}`);
    await delay(10);
  }
}
