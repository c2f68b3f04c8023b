import assert from "node:assert/strict";
// @ts-expect-error Mocha has no types for this module.
import { lookupFiles } from "mocha/lib/cli/lookup-files.js";
import { ON_A_CLUSTER, WITHOUT_CLUSTER } from "./parts.ts";

describe("the parts of `npm test`", () => {
  for (const { name, command } of [...WITHOUT_CLUSTER, ...ON_A_CLUSTER])
    it(`mocha finds the files of the part ${name}`, () => {
      const patterns = command.filter((word) => /^test\/.*\.ts$/.test(word));
      assert.notDeepEqual(patterns, []);
      for (const pattern of patterns) assert.notDeepEqual(lookupFiles(pattern, ["ts"]), [], pattern);
    });
});
