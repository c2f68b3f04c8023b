import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { causesOf, failureScreen } from "../../../rehearsal/report/failureScreen.ts";
import { tempFolder } from "../../support/tempFolder.ts";

describe("the last screen of a failed rehearsal", () => {
  it("shows the cause and the notes, says that production is unchanged, and names only files that exist", () => {
    const runDir = tempFolder("run");
    writeFileSync(join(runDir, "pulumi.log"), "");
    const failure = { stage: "replicas", causes: ["Step follower-1 failed: \u001b[2J"] };
    const screen = failureScreen(failure, { folder: runDir, notes: ["A pull was slow."] }, runDir);
    assert.match(
      screen,
      /failed in stage replicas:\n {2}Step follower-1 failed: \?\[2J\n {2}A pull was slow/,
    );
    assert.match(screen.replaceAll("\n", " "), /Your server was not changed/);
    assert.ok(screen.endsWith(`Pod logs and events:\n  ${runDir}\nPulumi's output:\n  ${runDir}/pulumi.log`));
    assert.doesNotMatch(screen, /report\.html/);
  });

  it("gives the failed claims as the cause if every stage passed, and leaves out missed targets that do not fail a rehearsal", () => {
    const claims = [
      { claim: "three voters", holds: false, seen: "2 voters" },
      { claim: "no request failed", holds: false, seen: "1", isAim: true },
      { claim: "nothing leaked", holds: true, seen: "none" },
    ] as const;
    assert.deepEqual(causesOf({ claims }), ["Expected: three voters. Found: 2 voters"]);
  });
});
