import assert from "node:assert/strict";
import { JobScript, COPYING_BAO, REAL, df } from "../../../support/jobScripts/jobScript.ts";
import { needs } from "../../../support/needs.ts";

const INCOMING = ".openbao-raft-migration/incoming";

/** A cp that writes part of the file and then fails, as on a full disk. */
const HALF_CP = `case "$*" in *incoming/raft*) mkdir -p "$DATA/${INCOMING}/raft"; echo half > "$DATA/${INCOMING}/raft/raft.db"; exit 1 ;; esac
${REAL} exec cp "$@"`;

needs("Linux").describe("a data volume that is full (hazard F33)", () => {
  for (const [what, fakes] of [
    ["while the Raft store is written", { cp: HALF_CP }],
    ["after the Raft store is written, with no space left for the marker files", { df: df(1000) }],
  ] as const)
    it(`makes carry.sh remove its partial copy and report the space needed, if it fills up ${what}`, () => {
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
