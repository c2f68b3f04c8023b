import assert from "node:assert/strict";
import * as fc from "fast-check";
import wrapAnsi from "wrap-ansi";
import { prose } from "../../../components/text/prose.ts";
import { propertyRuns } from "../../support/propertyRuns.ts";

describe("the function prose, which wraps text for the terminal,", () => {
  it("breaks plain words into the same lines as wrap-ansi", async () => {
    const words = fc.array(fc.string({ unit: "grapheme-ascii", minLength: 1 }), { maxLength: 8 });
    const columns = fc.oneof(
      { weight: 9, arbitrary: fc.integer({ min: 0, max: 30 }) },
      fc.constant(Infinity),
    );
    await fc.assert(
      fc.property(words, columns, (some, width) => {
        const text = some.join(" ");
        assert.deepEqual(prose(text, "", width), wrapAnsi(text, width).split("\n"));
      }),
      propertyRuns(500),
    );
  });
});
