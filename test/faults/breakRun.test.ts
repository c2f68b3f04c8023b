import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { RECORD_CALLS } from "../../components/cluster/failpoint";
import type { PulumiStack } from "../../rehearsal/pulumi/pulumiStack";
import { breakRun } from "./breakRun";
import { parseFault } from "./fault";
import { FakeKube } from "../support/fakes/fakeKube";
import { tempFolder } from "../support/tempFolder";

describe("a run that dies and leaves half of Pulumi's state (F6)", () => {
  const brokenBy = async (code: number) => {
    const runDir = tempFolder("half-state");
    const deeds: string[] = [];
    const stack = {
      startUp: (env: NodeJS.ProcessEnv) => {
        writeFileSync(env[RECORD_CALLS]!, "carry 1 POST /j\n");
        const child = spawn("sleep", ["60"]);
        return { child, done: once(child, "close").then(() => ({ code: -1, seconds: 1, output: "" })) };
      },
      halveState: () => void deeds.push("half"),
      up: () => Promise.resolve({ code, seconds: 1, output: "unexpected end of JSON input" }),
      takeOldState: () => void deeds.push("backup"),
    } as unknown as PulumiStack;
    const breaker = { stack, runDir, kube: new FakeKube(), proxy: undefined as never };
    await breakRun(breaker, parseFault("run:half-state:carry:1"));
    return deeds;
  };

  it("is refused by Pulumi, and goes on with its backup", async () =>
    assert.deepEqual(await brokenBy(255), ["half", "backup"]));

  it("fails the case when Pulumi takes it for whole", async () =>
    await assert.rejects(brokenBy(0), /went on with half a state/));
});
