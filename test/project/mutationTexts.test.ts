import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";
import { MUTATIONS } from "../mutations/mutations.ts";

/**
 * `npm run controls` takes minutes. This test shows at once if the code or the test of a mutation has moved.
 */
describe("each mutation (a deliberate bug) that npm run controls applies", () => {
  for (const { bug, says, guard, find, test } of MUTATIONS)
    it(`replaces a text that occurs exactly once in ${guard}, and names the existing test file ${test} (known bug "${bug}": ${says})`, () => {
      assert.equal(readFileSync(join(PROJECT_ROOT, guard), "utf8").split(find).length - 1, 1);
      assert.ok(existsSync(join(PROJECT_ROOT, test)));
    });
});
