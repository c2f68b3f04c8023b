import assert from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { appendFileSync } from "node:fs";
import { REACHED } from "../../components/cluster/failpoint";
import { killAtEveryCall } from "./everyCall";
import { tempFolder } from "../support/tempFolder";

describe("one run in which a step dies at each of its calls (F2)", () => {
  let folder: string;
  beforeEach(() => (folder = tempFolder("every-call")));

  /** A stack whose runs end as said: a death, one that the gate stopped, or well. */
  function stackOf(ends: ("death" | "held" | "good")[]) {
    return {
      startUp: (env: NodeJS.ProcessEnv = {}) => {
        const end = ends.shift() ?? "held";
        if (end === "death") appendFileSync(env[REACHED]!, `place ${ends.length}\n`);
        const run = { code: end === "good" ? 0 : 255, seconds: 1, output: "no leader" };
        return { child: {} as ChildProcess, done: Promise.resolve(run) };
      },
      cancel: () => Promise.resolve(),
    };
  }

  it("goes on until none is left, whatever the gate holds in between", async () => {
    const held = Array.from({ length: 4 }, () => "held" as const);
    const stack = stackOf(["death", ...held, "death", ...held, "death", "good"]);
    assert.equal((await killAtEveryCall(stack, folder)).reached, 3);
  });

  it("fails where no run ends well any more, and says what the last one said", async () =>
    await assert.rejects(killAtEveryCall(stackOf(["death"]), folder), /after 1 deaths .*\nno leader/));

  it("fails where no step died: it has shown nothing", async () =>
    await assert.rejects(killAtEveryCall(stackOf(["good"]), folder), /no step died/));
});
