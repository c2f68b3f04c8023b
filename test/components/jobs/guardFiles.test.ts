import assert from "node:assert/strict";
import { spawn, spawnSync, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { JobScript, toolsOf } from "../../support/jobScripts/jobScript.ts";
import { needs } from "../../support/needs.ts";

const FRESH = ".openbao-raft-migration/fresh";

/** Holds the lock that a running server has on its store. */
async function openStore(script: JobScript): Promise<ChildProcess> {
  const file = join(script.data, "vault.db");
  const server = spawn("flock", [file, "sleep", "60"], { stdio: "ignore", detached: true });
  await untilLocked(file, true);
  return server;
}

async function untilLocked(file: string, wanted: boolean): Promise<void> {
  const isLocked = () => spawnSync("flock", ["-n", file, "true"]).status !== 0;
  for (let i = 0; i < 100 && isLocked() !== wanted; i++) await delay(50);
}

needs("Linux").describe(
  "a server that was started while the Job's pod waited for a node (hazards F22, F9)",
  () => {
    for (const name of ["setOldRaftAside.sh", "wipeFresh.sh"] as const)
      it(`keeps its store, because ${name} fails while vault.db is locked`, async () => {
        const script = new JobScript(name, {}, { MIGRATION: "this-migration", ASIDE: "" });
        script.put("vault.db", "the live store");
        if (name === "wipeFresh.sh") script.put(FRESH, "this-migration 0\n");
        const server = await openStore(script);
        const run = script.run("exit 1");
        const kept = script.has("vault.db");
        process.kill(-server.pid!);
        await once(server, "exit");
        // The child process also holds the lock, and may exit later.
        await untilLocked(join(script.data, "vault.db"), false);
        assert.deepEqual([run.result, kept], [{ problem: "server-runs" }, true], run.output);
        assert.equal(script.run("exit 1").code, 0);
        assert.equal(script.has("vault.db"), false);
      });

    for (const name of ["setOldRaftAside.sh", "wipeFresh.sh"] as const)
      it(`is not falsely detected by ${name} on NFS, which cannot lock a file that is opened read-only`, () => {
        const script = new JobScript(name, {}, { MIGRATION: "this-migration", ASIDE: "" });
        script.put("vault.db", "the old store");
        if (name === "wipeFresh.sh") script.put(FRESH, "this-migration 0\n");
        const flock = "grep -q '^flags:.*2$' /proc/$$/fdinfo/9";
        assert.equal(script.run("exit 1", {}, { fakes: { flock } }).code, 0);
      });
  },
);

needs("Linux").describe("the tools of the Jobs that work while the server is down (hazard I18)", () => {
  for (const name of ["finalSnapshot.sh", "wipeFresh.sh"] as const)
    it(`include none for ${name} beyond those that setOldRaftAside.sh checks before the stop`, () => {
      const script = new JobScript(name, {}, { MIGRATION: "this-migration", ASIDE: "t1" });
      for (const path of ["vault.db", "raft/raft.db", "node-id"]) script.put(path, "the store");
      if (name === "wipeFresh.sh") script.put(FRESH, "this-migration 0\n");
      const run = script.succeeds("exit 0", {}, { only: toolsOf("setOldRaftAside.sh") });
      assert.doesNotMatch(run.output, /not found/);
    });

  it("are checked by setOldRaftAside.sh before the stop without moving any file of the running server", () => {
    const script = new JobScript("setOldRaftAside.sh", {}, { MIGRATION: "none", LOOK_ONLY: "yes" });
    script.put("vault.db", "the live store");
    const run = script.run("exit 1");
    const seen = [run.code, script.read("vault.db"), script.has(".openbao-raft-migration")];
    assert.deepEqual(seen, [0, "the live store", false]);
  });
});
