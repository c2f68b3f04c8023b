import assert from "node:assert/strict";
import { COPYING_BAO, JobScript } from "../support/jobScripts/jobScript.ts";
import { filesOf, keepStates, putState } from "../support/jobScripts/killedJob.ts";
import { needs } from "../support/needs.ts";

const THIS = { MIGRATION: "this-migration" };

interface KilledScript {
  readonly name: string;
  readonly script: () => JobScript;
  /** Prepares the volume that the Job finds. @default only the file storage */
  readonly volume?: () => JobScript;
}

const carry = () => new JobScript("carry.sh");
const oldRaft = () => withRaft(new JobScript("setOldRaftAside.sh", {}, THIS));

const SCRIPTS: readonly KilledScript[] = [
  { name: "fileCopy.sh", script: () => new JobScript("fileCopy.sh") },
  { name: "carry.sh", script: carry },
  {
    name: "rollbackAside.sh",
    script: () => new JobScript("rollbackAside.sh", { aside: "t1", role: "first" }),
    volume: () => done(carry()),
  },
  { name: "setOldRaftAside.sh", script: oldRaft },
  ...["", "t1"].map((ASIDE) => ({
    name: `wipeFresh.sh (${ASIDE === "" ? "this migration's own store" : "a store that may be somebody else's"})`,
    script: () => new JobScript("wipeFresh.sh", {}, { ...THIS, ASIDE }),
    volume: () => withRaft(done(oldRaft())),
  })),
  {
    name: "cleanup.sh",
    script: () => new JobScript("cleanup.sh"),
    volume: () => withEarlierAttempt(done(carry())),
  },
];

function withEarlierAttempt(script: JobScript): JobScript {
  for (const path of ["core/_keyring", "logical/m1/deep/_two", "logical/m1/README"])
    script.put(`.openbao-raft-migration/rolled-back/1/file-storage/${path}`, "x");
  return script;
}

function withRaft(script: JobScript): JobScript {
  for (const [path, text] of Object.entries({ "vault.db": "s", "raft/raft.db": "l", "node-id": "n" }))
    script.put(path, text);
  return script;
}

function done(script: JobScript): JobScript {
  assert.equal(script.run(COPYING_BAO).code, 0);
  return script;
}

needs("Linux").describe(
  "a Job that is killed before and after each change that its script makes to the volume (F2, F16, F17)",
  () => {
    for (const { name, script: make, volume } of SCRIPTS)
      it(`leaves a volume on which a second run of ${name} produces the same files as an uninterrupted run`, () => {
        const first = (volume ?? make)();
        // The script's marker files contain the volume's path, so each run must use the same path.
        const script = Object.assign(make(), { data: first.data });
        const clean = keepStates(script, COPYING_BAO);
        assert.equal(clean.code, 0, clean.output);
        assert.ok(clean.states.length > 1, "it changes nothing");
        const wanted = filesOf(script.data);
        for (const state of clean.states) {
          putState(script, state);
          const again = script.run(COPYING_BAO);
          assert.equal(again.code, 0, `${state}: ${again.output}`);
          assert.deepEqual(filesOf(script.data), wanted, state);
        }
      });
  },
);
