import assert from "node:assert/strict";
import { COPYING_BAO, JobScript } from "../../../support/jobScripts/jobScript.ts";
import { needs } from "../../../support/needs.ts";

/**
 * A `bao operator migrate` that takes its lock, copies `percent` of the entries, and then runs the command
 * `end`.
 */
function endedAt(percent: number, end: string): string {
  return `
mkdir -p $WORK/raft/raft
echo '{"Value":"bG9jaw=="}' > $WORK/view/core/_migration
(cd $WORK/view && find -L . -type f -name '_*') > $WORK/list
head -n $(($(wc -l < $WORK/list) * ${percent} / 100)) $WORK/list | while read -r f; do echo "copied key: path=$f" >&2; done
echo half > $WORK/raft/vault.db
echo half > $WORK/raft/raft/raft.db
${end}`;
}

needs("Linux").describe("carry.sh, when `bao operator migrate` is terminated during the copy", () => {
  let script: JobScript;
  beforeEach(() => {
    script = new JobScript("carry.sh");
    for (let n = 0; n < 95; n++) script.put(`logical/m1/_${n}`, `{"Value":"${btoa(String(n))}"}`);
  });

  for (const [what, end] of [
    ["SIGTERM, on which OpenBao 2.5 exits with 0 (F16)", "exit 0"],
    ["SIGTERM, on which OpenBao 2.6 exits with 2 (F16)", "exit 2"],
    ["SIGKILL (F17)", "kill -9 $$"],
  ] as const)
    it(`discards the partial copy, leaves no lock, and copies everything on the next run, after ${what}`, () => {
      for (const percent of [10, 50, 99]) {
        const ended = script.run(endedAt(percent, end));
        assert.deepEqual([ended.code, ended.result["copied"]], [30, percent], ended.output);
        assert.deepEqual(
          ["vault.db", "raft", "core/_migration"].filter((path) => script.has(path)),
          [],
        );
      }
      const again = script.run(COPYING_BAO);
      assert.deepEqual([again.code, again.result["entries"]], [0, 100], again.output);
      assert.equal(script.read("vault.db"), "store\n");
    });
});
