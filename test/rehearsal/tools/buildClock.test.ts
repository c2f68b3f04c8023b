import assert from "node:assert/strict";
import { BuildClock } from "../../../rehearsal/tools/buildClock.ts";
import type { ToolPart } from "../../../rehearsal/tools/toolList.ts";

describe("the estimate of the remaining build time of the rehearsal's tools", () => {
  const part = (name: string, buildSeconds: number) => ({ name, buildSeconds }) as unknown as ToolPart;
  const parts = [part("kubernetes", 300), part("openbao", 200), part("helm", 10)];

  it("is the sum of the remaining tools' build times, minus the time already spent on the current tool", () => {
    const clock = new BuildClock(parts);
    assert.equal(clock.describeTimeLeft(parts[0]!), "about 9 min left");
    assert.equal(clock.describeTimeLeft(parts[0]!, 290), "about 4 min left");
  });

  it("doubles for the remaining tools if the first tool took twice as long as expected", () => {
    const clock = new BuildClock(parts);
    clock.recordBuild(parts[0]!, 600);
    assert.equal(clock.describeTimeLeft(parts[1]!), "about 7 min left");
    clock.recordBuild(parts[1]!, 400);
    assert.equal(clock.describeTimeLeft(parts[2]!), "about a minute left");
  });

  it("stays at about a minute if the last tool takes longer than expected", () => {
    assert.equal(new BuildClock(parts).describeTimeLeft(parts[2]!, 500), "about a minute left");
  });
});
