import assert from "node:assert/strict";
import type { JournalEntry } from "../../../components/cluster/journal";
import { rollbackAttemptTime } from "../../../components/run/rollbackState";

describe("the input of a rollback's steps", () => {
  it("changes with each attempt after the stop, and stays that of the attempt that has ended the rollback", () => {
    const runs = [
      ["stop"],
      ["rollback-begin"],
      ["rollback-stop"],
      ["rollback-swap"],
      ["rollback-values", "rollback-resume"],
      ["rollback-flux"],
      ["pause"],
    ];
    const entries: JournalEntry[] = [];
    const times = runs.map((steps, run) => {
      for (const step of steps)
        entries.push({ step, beat: "done", holder: `run ${run}`, time: `${run}`, observed: {} });
      return rollbackAttemptTime(entries);
    });
    assert.equal(times.join(), "0,0,2,3,3,3,6");
  });
});
