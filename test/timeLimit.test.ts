import assert from "node:assert/strict";
import { slowness, tooLate } from "./timeLimit";

describe("the time limit of npm test -- --long", () => {
  const QUIET = [{ usual: 3, took: 3 }];
  const BUSY = [...QUIET, { usual: 5, took: 20 }];

  it("begins a part on a quiet machine that it leaves out on a busy one", () => {
    assert.equal(tooLate(16, 40, QUIET), undefined);
    assert.equal(
      tooLate(16, 40, BUSY),
      "left out for time: it may need 96 minutes, and 40 are left; parts take up to 4.0 times as long as usual here",
    );
  });

  it("still begins a short part on a busy machine, and every part without a limit", () => {
    assert.equal(tooLate(2, 40, BUSY), undefined);
    assert.equal(tooLate(16, Infinity, BUSY), undefined);
  });

  it("keeps a margin, also on a fast machine", () => {
    assert.match(tooLate(16, 20, [{ usual: 3, took: 1 }]) ?? "", /may need 24 minutes/);
  });

  it("does not judge the machine by a part of a few seconds", () => {
    assert.equal(slowness([{ usual: 0.1, took: 1 }]), 1);
  });
});
