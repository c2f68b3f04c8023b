import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { FENCE, guardJob } from "../../../components/jobs/stepJobs.ts";
import { COPYING_BAO, JobScript } from "../../support/jobScripts/jobScript.ts";
import { keepStates, putState } from "../../support/jobScripts/killedJob.ts";
import { needs } from "../../support/needs.ts";

const FILES = guardJob({ podTimeoutSeconds: 1, copyTimeoutSeconds: 1 }, "raft").files!;
const NO_DATABASE = FILES["guard"]!;
const KEEP = ".openbao-raft-migration";

needs("Linux").describe("guard.sh", () => {
  let script: JobScript;
  const run = (guard: string) => {
    script = new JobScript("guard.sh", FILES, { GUARD: guard });
    return script;
  };
  const at = (path: string) => join(script.data, path);

  it("puts a placeholder at vault.db, and leaves it unchanged on a second run", () => {
    run("raft");
    for (const _ of [1, 2]) {
      script.succeeds("exit 1");
      assert.equal(script.read("vault.db"), NO_DATABASE);
    }
    assert.equal(script.read("logical/m1/_one"), '{"Value":"b25l"}');
  });

  it("refuses to overwrite a Raft store that this program did not create (F19)", () => {
    run("raft").put("vault.db", "a store");
    assert.equal(script.run("exit 1").code, 20);
    assert.equal(script.read("vault.db"), "a store");
  });

  it("blocks the file storage with a fence file, which is the lock file of `bao operator migrate` with a text that names this program", () => {
    assert.equal(run("file").run("exit 1").code, 0);
    const { Value } = JSON.parse(script.read("core/_migration")) as { Value: string };
    assert.match(Buffer.from(Value, "base64").toString(), /^\{"start":"openbao-raft-migration has fenced/);
  });

  it("removes its own placeholder, but not the lock file of somebody else's `bao operator migrate`", () => {
    run("none").put("vault.db", NO_DATABASE);
    script.put(`${KEEP}/guard`, NO_DATABASE);
    script.put("core/_migration", "of a migrate that runs");
    assert.equal(script.run("exit 1").code, 0);
    assert.deepEqual([existsSync(at("vault.db")), existsSync(at("core/_migration"))], [false, true]);
  });
});

needs("Linux").describe("carry.sh on a volume with the guard file, a placeholder at vault.db", () => {
  it("leaves either the guard file, or the complete Raft store and the fence file that blocks the file storage, wherever the Job is killed (F40)", () => {
    const script = new JobScript("carry.sh");
    script.put("vault.db", NO_DATABASE);
    script.put(`${KEEP}/guard`, NO_DATABASE);
    const { code, output, states } = keepStates(script, COPYING_BAO);
    assert.equal(code, 0, output);
    for (const state of states) {
      const database = readFileSync(join(state, "vault.db"), "utf8");
      if (database === NO_DATABASE) continue;
      assert.equal(database, "store\n");
      assert.equal(readFileSync(join(state, "core/_migration"), "utf8"), FENCE, state);
      assert.ok(existsSync(join(state, "raft/raft.db")), state);
      assert.ok(existsSync(join(state, KEEP, "carried")), state);
    }
    const middle = states.filter((state) => existsSync(join(state, "raft")));
    for (const state of [middle[0]!, middle.at(-1)!]) {
      putState(script, state);
      assert.equal(script.run(COPYING_BAO).code, 0);
      assert.equal(script.read("vault.db"), "store\n");
    }
  });
});
