import assert from "node:assert/strict";
import { JobScript } from "../../support/jobScripts/jobScript.ts";
import { needs } from "../../support/needs.ts";

needs("Linux").describe("nodeId.sh", () => {
  for (const id of ["first", "a b'$(c)\\n%s\""])
    it(`saves the id ${id} byte for byte in place of an outdated one, and can run twice`, () => {
      const script = new JobScript("nodeId.sh", { id });
      script.put("vault.db", "a store");
      script.put("node-id", "outdated");
      for (const _ of [1, 2]) {
        script.succeeds("exit 1");
        assert.deepEqual([script.read("node-id"), script.read("vault.db")], [id, "a store"]);
      }
      assert.ok(!script.has("node-id.partial"));
    });

  it("writes nothing to a folder that has no Raft store", () => {
    const script = new JobScript("nodeId.sh", { id: "first" });
    assert.equal(script.run("exit 1").code, 22);
    assert.ok(!script.has("node-id"));
  });
});
