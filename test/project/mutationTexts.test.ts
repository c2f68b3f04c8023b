import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { PROJECT_ROOT } from "../../components/config/projectRoot";
import { MUTATIONS } from "../mutations/mutations";

/** The mutation tests themselves take minutes (`npm run controls`); a guard or a test that was moved shows here at once. */
describe("each positive control's guard", () => {
  for (const { bug, says, guard, find, test } of MUTATIONS)
    it(`stands once in ${guard}, and its test in ${test} (${bug}: ${says})`, () => {
      assert.equal(readFileSync(join(PROJECT_ROOT, guard), "utf8").split(find).length - 1, 1);
      assert.ok(existsSync(join(PROJECT_ROOT, test)));
    });
});
