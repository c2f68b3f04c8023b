import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { guardJob } from "../../../components/jobs/stepJobs.ts";
import { OPENBAO_2_7 } from "../../support/fixtures/openBao27.ts";
import { COPYING_BAO, JobScript } from "../../support/jobScripts/jobScript.ts";
import { needs } from "../../support/needs.ts";

const KEEP = ".openbao-raft-migration";
/**
 * Stands in for a Raft database that was never initialised, and so contains only the names of its buckets.
 */
const EMPTY = "\0\0config\0\0data\0";

const SCRIPTS = {
  "fileCopy.sh": () => new JobScript("fileCopy.sh"),
  "carry.sh": () => new JobScript("carry.sh"),
  "guard.sh": () =>
    new JobScript("guard.sh", guardJob({ podTimeoutSeconds: 1, copyTimeoutSeconds: 1 }, "raft").files, {
      GUARD: "raft",
    }),
};

for (const [name, make] of Object.entries(SCRIPTS))
  needs("Linux").describe(`${name} on a volume on which a server has started empty`, () => {
    const withRaft = (store: string, log: string) => {
      const script = make();
      Object.entries({ "vault.db": store, "raft/raft.db": log, "node-id": "id" }).forEach(([path, text]) =>
        script.put(path, text),
      );
      return script;
    };

    it("leaves the files of PebbleDB in place, and does not count them as entries", () => {
      const script = make();
      for (const file of OPENBAO_2_7.pebbleDbFiles) script.put(file, file === "LOCK" ? "" : "pebble");
      assert.equal(script.succeeds(COPYING_BAO).result["entries"], name === "guard.sh" ? undefined : 5);
      assert.ok(OPENBAO_2_7.pebbleDbFiles.every((file) => script.has(file)));
    });

    it("moves a Raft store that was never initialised aside, and continues", () => {
      const script = withRaft(EMPTY, "conf\0logs");
      script.succeeds(COPYING_BAO);
      const aside = readdirSync(join(script.data, KEEP)).filter((one) => one.startsWith("empty-raft-"));
      assert.deepEqual(
        aside.map((folder) => readdirSync(join(script.data, KEEP, folder)).sort()),
        [["node-id", "raft", "vault.db"]],
      );
    });

    for (const [where, store, log] of [
      ["its database", `${EMPTY}core/keyring`, ""],
      ["only its log", EMPTY, "core/keyring"],
    ] as const)
      it(`refuses a Raft store with an entry in ${where} (F19)`, () => {
        const script = withRaft(store, log);
        assert.deepEqual([script.run(COPYING_BAO).code, script.read("vault.db")], [20, store]);
      });
  });
