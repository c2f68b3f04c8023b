import assert from "node:assert/strict";
import { setImmediate as nextTurn } from "node:timers/promises";
import { FailureGuard } from "../../../rehearsal/failures/failureGuard.ts";

describe("a server failure that the rehearsal injects", () => {
  let done: string[];
  beforeEach(() => void (done = []));
  const does = (what: string) => async (): Promise<void> => void done.push(what);
  const fails = (): Promise<void> => Promise.reject(new Error("broken"));

  it("is undone if injecting or observing it throws", async () => {
    await assert.rejects(new FailureGuard().during(fails, does("observe"), does("undo")), /broken/);
    await assert.rejects(new FailureGuard().during(does("inject"), fails, does("undo")), /broken/);
    assert.deepEqual(done, ["undo", "inject", "undo"]);
  });

  it("is undone exactly once on Ctrl-C, after a running injection has finished, and no further failure is injected", async () => {
    const guard = new FailureGuard();
    const running = guard.during(
      () => nextTurn().then(does("inject")),
      () => nextTurn().then(does("observe")),
      does("undo"),
    );
    await guard.interrupt(() => undefined);
    assert.deepEqual(done, ["inject", "undo"]);
    await running;
    await assert.rejects(guard.during(does("inject"), does("observe"), does("undo")), /interrupted/);
    assert.deepEqual(done, ["inject", "undo", "observe"]);
  });
});
