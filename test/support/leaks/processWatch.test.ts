import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { watchProcesses, type ProcessWatch } from "./processWatch.ts";
import { encodingsOf, textsWith } from "../../../rehearsal/claims/leaks/leakScan.ts";
import { needs } from "../needs.ts";

const SECRET = "canary-in-the-words-9f2c";
/** A shell that starts a child shell with the same arguments. */
const PARENT = `exec 3<&0; sh -c 'echo up; read never' child "$@" <&3 & wait`;

needs("Linux").describe("the watch over arguments and environments", () => {
  let watch: ProcessWatch | undefined;
  afterEach(() => watch?.stop().catch(() => undefined));

  /** Starts a process with a child that has these arguments. Both run until their standard input ends. */
  async function parentOf(args: readonly string[], env: NodeJS.ProcessEnv) {
    const parent = spawn("sh", ["-c", PARENT, "parent", ...args], {
      stdio: ["pipe", "pipe", "inherit"],
      env: { ...process.env, ...env },
    });
    await once(parent.stdout, "data");
    return parent;
  }

  async function seenOf(args: readonly string[], env: NodeJS.ProcessEnv): Promise<string[]> {
    const parent = await parentOf(args, env);
    watch = watchProcesses(parent.pid ?? 0, { everyMs: 5 });
    parent.stdin.end();
    await once(parent, "exit");
    return textsWith(encodingsOf(SECRET), await watch.stop());
  }

  it("finds a secret in the arguments of a process below the watched one", async () => {
    const found = await seenOf(["--key", SECRET], {});
    assert.ok(
      found.some((where) => where.startsWith("arguments of ")),
      found.join("; "),
    );
  });

  it("finds a base64-encoded secret in a watched process's environment, and names the variable", async () => {
    const found = await seenOf([], { TOKEN: Buffer.from(`x${SECRET}x`).toString("base64") });
    assert.equal(found.length, 1);
    assert.match(found[0]!, /^TOKEN in the environment of \S+ \(process \d+\)$/);
  });

  it("ignores a process that is not a descendant of the watched one", async () => {
    const beside = await parentOf([], { TOKEN: SECRET });
    const parent = await parentOf([], {});
    watch = watchProcesses(parent.pid ?? 0, { everyMs: 5 });
    const seen = await watch.stop();
    for (const one of [parent, beside]) one.stdin.end();
    await Promise.all([once(parent, "exit"), once(beside, "exit")]);
    assert.deepEqual(textsWith(encodingsOf(SECRET), seen), []);
    assert.ok(seen.length > 0);
  });

  it("also watches the processes of a given cgroup, such as containers, which are not descendants", async () => {
    const beside = await parentOf([], { TOKEN: SECRET });
    const parent = await parentOf([], {});
    const own = readFileSync("/proc/self/cgroup", "utf8").split("\n")[0]!.split("/").at(-1)!;
    watch = watchProcesses(parent.pid ?? 0, { everyMs: 5, cgroup: own });
    const seen = await watch.stop();
    for (const one of [parent, beside]) one.stdin.end();
    await Promise.all([once(parent, "exit"), once(beside, "exit")]);
    assert.ok(textsWith(encodingsOf(SECRET), seen).length > 0);
  });

  /**
   * Watches a process that calls exec at the age of `ageMs`, and returns what `looks` further scans have
   * seen.
   */
  async function wordsAfterExec(ageMs: number, looks: number): Promise<string> {
    const script = `echo up; read first; exec sh -c 'echo changed; read never'`;
    const one = spawn("sh", ["-c", script], { stdio: ["pipe", "pipe", "inherit"] });
    await once(one.stdout, "data");
    let time = Date.now();
    watch = watchProcesses(one.pid ?? 0, { everyMs: 3_600_000, now: () => time });
    // Advance to the scan that reads this process regardless of its age, so that the next such scan is 20
    // away.
    for (let look = 0; look < 20 - ((one.pid ?? 0) % 20); look++) watch.look();
    time += ageMs;
    one.stdin.write("go on\n");
    await once(one.stdout, "data");
    for (let look = 0; look < looks; look++) watch.look();
    one.stdin.end();
    await once(one, "exit");
    return (await watch.stop()).map(({ text }) => text).join("\n");
  }

  it("sees the new arguments of a young process in the first scan after its exec", async () => {
    assert.match(await wordsAfterExec(0, 1), /^sh -c echo changed/m);
  });

  it("sees the new arguments of an old process within 20 scans after its exec", async () => {
    assert.match(await wordsAfterExec(60_000, 20), /^sh -c echo changed/m);
  });

  it("throws if what it has seen exceeds its size limit, because a partial scan proves nothing", async () => {
    const parent = await parentOf([], {});
    const full = watchProcesses(parent.pid ?? 0, { maxLength: 10 });
    parent.stdin.end();
    await once(parent, "exit");
    await assert.rejects(full.stop(), /did not fit into 10 characters/);
  });
});
