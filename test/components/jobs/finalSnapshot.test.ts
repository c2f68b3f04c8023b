import { writeFileSync } from "node:fs";
import { join } from "node:path";
import assert from "node:assert/strict";
import { JobScript } from "../../support/jobScripts/jobScript.ts";
import { needs } from "../../support/needs.ts";

needs("Linux").describe("finalSnapshot.sh", () => {
  const KEEP = ".openbao-raft-migration";

  for (const [what, mark, copied] of [
    ["the store at the volume's root", undefined, "at the root"],
    ["the store that a killed run of this migration has set aside", "this-migration 2\n", "set aside"],
    [
      "the store at the volume's root if the marker file belongs to another migration",
      "another-migration 2\n",
      "at the root",
    ],
  ] as const)
    it(`starts its server on a copy of ${what} (F68)`, () => {
      const script = new JobScript("finalSnapshot.sh", {}, { MIGRATION: "this-migration" });
      for (const [path, text] of [
        ["", "at the root"],
        [`${KEEP}/old-raft/`, "set aside"],
      ] as const)
        for (const name of ["vault.db", "raft/raft.db"]) script.put(`${path}${name}`, text);
      if (mark !== undefined) writeFileSync(join(script.data, KEEP, "fresh"), mark);
      const { code, output } = script.run("cat $WORK/data/vault.db $WORK/data/raft/raft.db");
      assert.deepEqual([code, output], [0, copied + copied]);
    });

  for (const [when, moved, atRoot] of [
    ["between its moves", ["vault.db"], ["raft/raft.db"]],
    ["before it wrote its marker file", ["vault.db", "raft/raft.db"], []],
  ] as const)
    it(`starts its server on the complete old store if the Job that set it aside was killed ${when} (F1)`, () => {
      const script = new JobScript("finalSnapshot.sh", {}, { MIGRATION: "this-migration" });
      script.put(`${KEEP}/setting-aside`, "");
      // A server that started in the meantime has created these files.
      for (const name of moved) script.put(name, "empty");
      for (const name of moved) script.put(`${KEEP}/old-raft/${name}`, "old");
      for (const name of atRoot) script.put(name, "old");
      const { code, output } = script.run("cat $WORK/data/vault.db $WORK/data/raft/raft.db");
      assert.deepEqual([code, output], [0, "oldold"]);
    });

  it("stops its server if nobody connects for two minutes, because an abandoned copy would revoke renewed leases (F1, F17)", () => {
    const script = new JobScript("finalSnapshot.sh", {}, { MIGRATION: "this-migration" });
    for (const name of ["vault.db", "raft/raft.db"]) script.put(name, "the store");
    const run = script.run("exec /bin/sleep 50", {}, { fakes: { sleep: "exit 0" } });
    assert.match(run.output, /nobody has connected to it for two minutes/);
    assert.notEqual(run.code, 0);
  });
});
