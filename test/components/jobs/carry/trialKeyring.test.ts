import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { COPYING_BAO, JobScript } from "../../../support/jobScript";

const KEEP = ".openbao-raft-migration";

/** A volume as the trial leaves it. */
function tried(): JobScript {
  const script = new JobScript("carry.sh");
  script.put(`${KEEP}/raft-tls`, '{"Value":"dGxz"}');
  const sumOf = (path: string) => `${createHash("sha256").update(script.read(path)).digest("hex")}  -\n`;
  script.put(`${KEEP}/raft-tls.sum`, sumOf(`${KEEP}/raft-tls`) + sumOf("core/_keyring"));
  return script;
}

describe("carry.sh with Raft's TLS keyring of the trial", () => {
  it("puts it into the Raft store, and not into the file storage or its manifest", () => {
    const script = tried();
    const { entries, copied, tables, keyrings } = script.succeeds(COPYING_BAO).result;
    assert.deepEqual([entries, copied, tables, keyrings], [5, 6, 0, 1]);
    assert.ok(existsSync(join(script.dir, "work/back/core/raft/_tls")));
    assert.ok(!script.has("core/raft") && !script.read(`${KEEP}/carried.manifest`).includes("raft"));
  });

  it("proves it as every other entry", () => {
    const changing = COPYING_BAO.replace("'{}' + ;;", "'{}' +; echo x > $WORK/back/core/raft/_tls ;;");
    assert.equal(tried().run(changing).code, 32);
  });

  for (const [why, path, text] of [
    ["the store has other keys by now", "core/_keyring", '{"Value":"bmV3"}'],
    ["it is damaged", `${KEEP}/raft-tls`, ""],
    ["its sums were cut short", `${KEEP}/raft-tls.sum`, ""],
    ["the store has one of its own", "core/raft/_tls", '{"Value":"b3du"}'],
  ] as const)
    it(`leaves it out if ${why}`, () => {
      const script = tried();
      script.put(path, text);
      const { entries, copied, keyrings } = script.succeeds(COPYING_BAO).result;
      assert.deepEqual([copied, keyrings], [entries, 0]);
    });
});
