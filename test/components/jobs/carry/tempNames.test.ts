import assert from "node:assert/strict";
import { utimesSync } from "node:fs";
import { join } from "node:path";
import { COPYING_BAO, JobScript } from "../../../support/jobScripts/jobScript.ts";
import { needs } from "../../../support/needs.ts";

const WHOLE = '{"Value":"b25l"}\n';
const ENTRIES = [
  "logical/m1/_notes.temp",
  "logical/m1/build.temp/_key",
  "auth/a1/user/_anna.temp",
  "sys/expire/id/auth/userpass/login/bob.temp/_h1",
  "sys/token/roles/_ci.temp",
  "namespaces/n1/logical/m2/core/_notes.temp",
];
const LEFTOVERS = {
  "logical/m1/_cut.temp": '{"Value":"b2',
  "logical/m1/_one.temp": WHOLE,
  "core/_root-key.temp": WHOLE,
  "sys/expire/id/database/creds/app/_l1.temp": WHOLE,
  "namespaces/n1/sys/token/id/_h1.temp": WHOLE,
};

for (const name of ["fileCopy.sh", "keyProof.sh", "carry.sh"] as const)
  needs("Linux").describe(`names that end in .temp, in ${name} (hazard F20)`, () => {
    function run(files: Record<string, string>) {
      const script = new JobScript(name, { offset: "0" });
      for (const [path, text] of Object.entries(files)) {
        script.put(path, text);
        utimesSync(join(script.data, path), 1, 1);
      }
      const done = script.run(COPYING_BAO);
      return done;
    }
    const entries = Object.fromEntries(ENTRIES.map((path) => [path, WHOLE]));

    it("are treated as ordinary entries if the files are complete and a user may have chosen the names", () => {
      const { code, result, output } = run(entries);
      assert.deepEqual([code, result["temp"] ?? 0], [0, 0], output);
      if (name !== "keyProof.sh") assert.equal(result["entries"], 5 + ENTRIES.length);
    });

    it("count as damage if the file is truncated, is beside the same name without .temp, or is where only the server chooses names", () =>
      assert.equal(run({ ...entries, ...LEFTOVERS }).result["temp"], Object.keys(LEFTOVERS).length));
  });
