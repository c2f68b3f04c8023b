import assert from "node:assert/strict";
import { ON_A_CLUSTER } from "./parts.ts";
import { fitsIn } from "./timeBudget.ts";

describe("the time budget of CI", () => {
  const essential = { minutes: 9, isEssential: true } as const;

  it("lets a part begin only if it and the essential parts after it can end in time", () => {
    const later = [{ minutes: 30 }, essential];
    assert.equal(fitsIn(19, { minutes: 10 }, later), true);
    assert.equal(fitsIn(18.9, { minutes: 10 }, later), false);
  });

  it("never leaves out an essential part, or one without a duration", () => {
    assert.equal(fitsIn(0, essential, []), true);
    assert.equal(fitsIn(0, {}, [essential]), true);
  });

  it("treats a migration from file storage and one from PebbleDB as essential", () =>
    assert.deepEqual(
      ON_A_CLUSTER.filter(({ isEssential }) => isEssential).map(({ name }) => name),
      ["flux-killed", "pebbledb"],
    ));
});
