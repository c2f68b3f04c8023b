import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import { createProgressOutput } from "../../../../components/cli/stage/progressOutput";
import { simulateTime } from "../../../support/simulatedTime";

describe("the progress of a run in a log", () => {
  simulateTime();

  it("has the running step once it has been silent for 30 s, however long Pulumi took to reach it", async () => {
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
