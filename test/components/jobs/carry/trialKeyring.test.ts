import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { COPYING_BAO, JobScript } from "../../../support/jobScripts/jobScript.ts";
import { needs } from "../../../support/needs.ts";

const KEEP = ".openbao-raft-migration";

const REWRITTEN = '{"Value":"bmV3"}';
const WITNESSES = ["core/_mounts", "sys/expire/id/auth/people/login/a b/_h1"];

/**
 * Returns a volume as the trial leaves it. Witnesses are entries whose unchanged bytes show that the store
 * still has the trial's keys. Earlier releases listed none.
 */
function tried(witnesses: readonly string[] = []): JobScript {
  const script = new JobScript("carry.sh");
  script.put(`${KEEP}/raft-tls`, '{"Value":"dGxz"}');
  for (const path of witnesses) script.put(path, '{"Value":"b2xk"}');
  const sumOf = (path: string, name = "-") =>
    `${createHash("sha256").update(script.read(path)).digest("hex")}  ${name}\n`;
  const sums = [
    sumOf(`${KEEP}/raft-tls`),
    sumOf("core/_keyring"),
    ...witnesses.map((one) => sumOf(one, one)),
  ];
  script.put(`${KEEP}/raft-tls.sum`, sums.join(""));
  return script;
}

needs("Linux").describe("carry.sh, with the Raft TLS keyring that the trial migration created", () => {
  it("puts the TLS keyring into the Raft store, but not into the file storage or its manifest", () => {
    const script = tried();
    const { entries, copied, tables, keyrings } = script.succeeds(COPYING_BAO).result;
    assert.deepEqual([entries, copied, tables, keyrings], [5, 6, 0, 1]);
    assert.match(readFileSync(join(script.dir, "work/raft.manifest"), "utf8"), / core\/raft\/_tls$/m);
    assert.ok(!script.has("core/raft") && !script.read(`${KEEP}/carried.manifest`).includes("raft"));
  });

  it("fails if the TLS keyring reads back from Raft with different bytes", () => {
    const changing = COPYING_BAO.replace("'{}' + ;;", "'{}' +; echo x > $WORK/back/core/raft/_tls ;;");
    assert.equal(tried().run(changing).code, 32);
  });

  for (const [why, path, text] of [
    ["the store's encryption keyring has changed since the trial", "core/_keyring", '{"Value":"bmV3"}'],
    ["its file is damaged", `${KEEP}/raft-tls`, ""],
    ["its checksum file is empty", `${KEEP}/raft-tls.sum`, ""],
    ["the store already has one", "core/raft/_tls", '{"Value":"b3du"}'],
  ] as const)
    it(`does not copy the TLS keyring if ${why}`, () => {
      const script = tried();
      script.put(path, text);
      const { entries, copied, keyrings } = script.succeeds(COPYING_BAO).result;
      assert.deepEqual([copied, keyrings], [entries, 0]);
    });

  describe("after core/keyring was rewritten", () => {
    let script: JobScript;
    beforeEach(() => {
      script = tried(WITNESSES);
      script.put("core/_keyring", REWRITTEN);
    });
    const keyrings = () => script.succeeds(COPYING_BAO).result["keyrings"];

    for (const changed of WITNESSES)
      it(`copies the TLS keyring if, of the entries that the trial hashed, only ${changed} has changed`, () => {
        script.put(changed, REWRITTEN);
        assert.equal(keyrings(), 1);
      });

    it("does not copy the TLS keyring if every entry that the trial hashed has changed or is gone, and prints none of their names", () => {
      script.put(WITNESSES[0]!, REWRITTEN);
      script.removeEntry(WITNESSES[1]!);
      const { result, output } = script.succeeds(COPYING_BAO);
      assert.equal(result["keyrings"], 0);
      assert.doesNotMatch(output, /people/);
    });

    it("does not copy a TLS keyring that differs from the one that the trial hashed", () => {
      script.put(`${KEEP}/raft-tls`, REWRITTEN);
      assert.equal(keyrings(), 0);
    });

    it("does not copy the TLS keyring if the checksum file is truncated within the line of its first storage entry", () => {
      script.put(`${KEEP}/raft-tls.sum`, script.read(`${KEEP}/raft-tls.sum`).slice(0, 2 * 68 + 30));
      assert.equal(keyrings(), 0);
    });
  });
});
