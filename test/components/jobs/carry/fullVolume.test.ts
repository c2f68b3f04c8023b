import assert from "node:assert/strict";
import { JobScript, COPYING_BAO, REAL, df } from "../../../support/jobScript";
import { needs } from "../../../support/needs";

const INCOMING = ".openbao-raft-migration/incoming";

/** Ends as on a full disk, with a part of the file that it is to write. */
const HALF_CP = `case "$*" in *incoming/raft*) mkdir -p "$DATA/${INCOMING}/raft"; echo half > "$DATA/${INCOMING}/raft/raft.db"; exit 1 ;; esac
${REAL} exec cp "$@"`;

needs("Linux").describe("a data volume that is full (hazard F33)", () => {
  for (const [what, fakes] of [
    ["in the middle of the Raft store", { cp: HALF_CP }],
    ["right after it, with no room for the marks", { df: df(1000) }],
  ] as const)
    it(`${what}: the carry takes its half copy away, and says what is needed`, () => {
      const script = new JobScript("carry.sh");
      const { code, result, output } = script.run(COPYING_BAO, {}, { fakes });
      assert.deepEqual([code, result["problem"]], [24, "no-space"], output);
      assert.ok(Number(result["neededKiB"]) > 1024 && Number(result["freeKiB"]) > 0, output);
      assert.deepEqual(
        [script.has(INCOMING), script.has("vault.db"), script.has("raft")],
        [false, false, false],
      );
      script.succeeds(COPYING_BAO);
    });
});
