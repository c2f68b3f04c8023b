import assert from "node:assert/strict";
import { COPYING_BAO, JobScript } from "../../../support/jobScript";
import { filesOf } from "../../../support/killedJob";

/** Each look at the clock finds it half a minute later. */
const HASTY = "echo >> $WORK/looks; echo $(($(wc -l < $WORK/looks) * 30))";

describe("carry.sh beside a server that is not gone", () => {
  for (const [server, said] of [
    ["runs", /@waits\n@result/],
    ["stops", /@ready\n@result/],
  ] as const)
    it(`ends by itself and has touched nothing, if the last word is "${server}"`, () => {
      const script = new JobScript("carry.sh", { server });
      const before = filesOf(script.data);
      const { code, output } = script.run(COPYING_BAO, {}, { fakes: { date: HASTY } });
      assert.equal(code, 40, output);
      assert.match(output, said);
      assert.deepEqual(filesOf(script.data), before);
    });
});
