import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Writable } from "node:stream";
import { takeLock, thisProcess } from "../../../rehearsal/tools/lock.ts";
import { tempFolder } from "../../support/tempFolder.ts";
import { needs } from "../../support/needs.ts";

describe("the lock on the build of the rehearsal's tools", () => {
  let dir: string;
  let path: string;

  beforeEach(() => {
    dir = tempFolder("lock");
    path = join(dir, "tools.lock");
  });

  it("records the process that holds it, and leaves no file when it is released", async () => {
    const release = await takeLock(path);
    assert.deepEqual(JSON.parse(readFileSync(path, "utf8")), thisProcess());
    release();
    assert.deepEqual(readdirSync(dir), []);
  });

  it("waits while a running process holds it, and reports that process", async () => {
    const release = await takeLock(path);
    const waitedFor: number[] = [];
    const second = takeLock(path, { onWait: (holder) => (waitedFor.push(holder.pid), release()), pollMs: 1 });
    (await second)();
    assert.deepEqual(waitedFor, [process.pid]);
  });

  it("fails after its time limit, and names the holder's process id", async () => {
    await takeLock(path);
    await assert.rejects(
      takeLock(path, { timeoutMs: 1, pollMs: 2 }),
      new RegExp(`locked by process ${process.pid}`),
    );
  });

  it("is taken over if its holder is dead", async () => {
    writeFileSync(path, JSON.stringify({ pid: 2 ** 22 + 1, startTime: "1" }));
    (await takeLock(path))();
    assert.equal(existsSync(path), false);
  });

  needs("Linux").it("is taken over if another process has reused its holder's process id", async () => {
    writeFileSync(path, JSON.stringify({ ...thisProcess(), startTime: "1" }));
    (await takeLock(path))();
    assert.equal(existsSync(path), false);
  });

  needs("Linux").it("is taken over if its holder is a zombie process", async () => {
    // The child ends only after `exec` has replaced the shell with `sleep`, which never reaps it. So it
    // becomes a zombie.
    const parent = spawn("/bin/sh", ["-c", "cat <&3 >/dev/null & echo $!; exec sleep 30"], {
      stdio: ["ignore", "pipe", "ignore", "pipe"],
    });
    const look = () => new Promise((resolve) => setTimeout(resolve, 5));
    try {
      const [text] = (await once(parent.stdout!, "data")) as [Buffer];
      const pid = Number(text.toString());
      const stat = (of = pid): string => readFileSync(`/proc/${of}/stat`, "utf8");
      while (!stat(parent.pid).includes("(sleep)")) await look();
      (parent.stdio[3] as Writable).end();
      while (!stat().includes(") Z ")) await look();
      const startTime = stat()
        .slice(stat().lastIndexOf(")") + 2)
        .split(" ")[19];
      writeFileSync(path, JSON.stringify({ pid, startTime }));
      (await takeLock(path, { timeoutMs: 100, pollMs: 1 }))();
    } finally {
      parent.kill("SIGKILL");
    }
  });

  it("admits only one of many concurrent callers at a time, even if they start from a half-written lock file", async () => {
    writeFileSync(path, "half-written");
    let inside = 0;
    await Promise.all(
      Array.from({ length: 20 }, async () => {
        const release = await takeLock(path, { pollMs: 10 });
        assert.equal(++inside, 1);
        await new Promise((resolve) => setImmediate(resolve));
        inside--;
        release();
      }),
    );
  });
});
