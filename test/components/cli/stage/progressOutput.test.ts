import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import { createProgressOutput } from "../../../../components/cli/stage/progressOutput.ts";
import { simulateTime } from "../../../support/simulatedTime.ts";

describe("the progress output of a run without a terminal", () => {
  simulateTime();

  it("prints the running step after 30 s of silence, and does not count the time before Pulumi reached that step", async () => {
    const written: string[] = [];
    const stream = { write: (text: string) => written.push(text) };
    const output = createProgressOutput(stream as unknown as NodeJS.WriteStream);
    for (let second = -60; second < 60; second += 7) {
      output.showRunningStep(second < 0 ? undefined : `${second} s`);
      await delay(7000);
    }
    assert.deepEqual(written, ["31 s\n"]);
  });
});
