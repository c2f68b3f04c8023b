import assert from "node:assert/strict";
import type { Step } from "../../components/run/step.ts";
import { carry } from "../../components/steps/cutover/carry.ts";
import { keyProof } from "../../components/steps/backup/keyProof.ts";
import { rollbackSwap } from "../../components/steps/rollback/rollbackSwap.ts";
import { COPYING_BAO, JobScript, REAL } from "../support/jobScripts/jobScript.ts";
import { jobsEnd } from "../support/fakes/jobsEnd.ts";
import { refuses } from "../support/refuses.ts";
import { StepFixture } from "../support/fixtures/stepContext.ts";
import { needs } from "../support/needs.ts";

needs("Linux").describe("a full or read-only data volume (hazard F33)", () => {
  let script: JobScript;

  describe("is reported without the name of a storage entry, because those of KV v1 are not encrypted,", () => {
    const NAMED = "logical/m1/canary/_name";
    const says = (tool: string, where: string) =>
      `case "$*" in *${where}*) echo "${tool}: can't change '${NAMED}'" >&2; exit 1 ;; esac\n${REAL} exec ${tool} "$@"`;
    const told = (problem: string, ...run: Parameters<JobScript["run"]>) => {
      const { code, result, output } = script.run(...run);
      assert.deepEqual([code, result["problem"]], [24, problem], output);
      assert.doesNotMatch(output, /canary/);
    };

    it("by fileCopy.sh, if it has no inode left for a folder that appeared during the copy", () => {
      script = new JobScript("fileCopy.sh");
      script.put(NAMED, "{}");
      // The first attempt to copy also fails on the full volume.
      told("no-space", "exit 1", {}, { fakes: { mkdir: says("mkdir", "canary"), cp: "exit 1" } });
    });

    it("by fileCopy.sh, if it cannot remove the partial copy of a killed run from a read-only volume", () => {
      script = new JobScript("fileCopy.sh");
      told("read-only", "exit 1", {}, { fakes: { rm: says("rm", "backup.partial") } });
    });

    for (const where of ["canary", "core/leader", "backup.partial"])
      it(`by cleanup.sh, if it cannot remove a path that contains "${where}" from a read-only volume`, () => {
        script = new JobScript("cleanup.sh");
        script.put(NAMED, "{}");
        const before = Object.assign(new JobScript("carry.sh"), { data: script.data });
        assert.equal(before.run(COPYING_BAO).code, 0);
        told("read-only", "exit 1", {}, { fakes: { rm: says("rm", where) } });
      });
  });
});

needs("Linux").describe("the steps on a full data volume (hazard F33)", () => {
  const stopped = (step: string) => new StepFixture(step).release({}, true).stopped();
  for (const [step, fixture, says] of [
    [keyProof, () => new StepFixture("key-proof-cutover"), /The server keeps running\. Enlarge the volume/],
    [carry, () => stopped("carry"), /old store is unchanged.*Enlarge the volume.*npm run rollback/s],
    [
      rollbackSwap,
      () => stopped("rollback-swap"),
      /read-only\. Enlarge it.*Nothing was moved.*To stay on Raft/s,
    ],
  ] as readonly [Step, () => StepFixture, RegExp][])
    it(`step ${step.id} refuses, reports the free space and says what to do`, () =>
      refuses(jobsEnd(fixture(), 24, { freeKiB: 5 }).run(step), "F33", says, /"freeKiB":5/));
});
