import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { land } from "../../../../../components/checkout/landing.ts";
import { Refused } from "../../../../../components/run/step.ts";
import { landGit } from "../../../../../components/steps/land/landGit.ts";
import { LandingCheckout, putHook } from "../../../../support/fixtures/landingCheckout.ts";
import { StepFixture } from "../../../../support/fixtures/stepContext.ts";
import { resultOf } from "../../../../../components/run/state/readState.ts";

describe("step land-git with a remote repository (hazard F69)", () => {
  let made: LandingCheckout;
  let fixture: StepFixture;
  let values: Record<string, unknown>;
  const origin = () => join(made.dir, "origin.git");
  const there = () => execFileSync("git", ["-C", origin(), "for-each-ref"], { encoding: "utf8" });

  beforeEach(async () => {
    made = await LandingCheckout.make();
    made.git("init", "--quiet", "--bare", origin());
    made.git("remote", "add", "origin", origin());
    ({ values } = await land(made.plan));
    fixture = await new StepFixture("land-git").onRaft().release(values).done("services");
    asks(true);
  });

  function asks(push: boolean): void {
    const { checkout, branch, helmRelease, variables, replicasVariable } = made.plan;
    const git = { checkout, branch, helmRelease, variables, replicasVariable, push };
    Object.assign(fixture.context.input, { git });
  }
  const run = () => fixture.run(landGit);
  const refused = (words: RegExp) =>
    assert.rejects(run(), (error: unknown) => {
      assert.equal(error instanceof Refused && error.hazard, "F69", String(error));
      assert.match((error as Error).message, words);
      const written = fixture.kube.writes
        .map(({ path }) => path)
        .filter((path) => !path.endsWith("-journal"));
      assert.deepEqual(written, [], "the cluster serves on as it did");
      return true;
    });

  it("pushes the branch only if git.push is set", async () => {
    asks(false);
    assert.equal((await run()).observed["pushed"], false);
    assert.equal(there(), "");
    asks(true);
    const { observed } = await run();
    assert.equal(observed["pushed"], true);
    assert.equal(there(), `${String(observed["head"])} commit\trefs/heads/openbao-raft\n`);
  });

  it("pushes nothing, and names the differing paths but not their values, if the branch differs from the live release", async () => {
    const server = values["server"] as Record<string, object>;
    const live = { ...server, ha: { ...server["ha"], replicas: 5 } };
    fixture.release({ ...values, server: live });
    await refused(/Git and the live release differ: server\.ha\.replicas[^:;]*\. Expected no difference/);
    assert.equal(there(), "");
  });

  it("fails with the remote's message if the push is rejected, and pushes in the next run", async () => {
    const hook = putHook(origin(), "pre-receive", "echo branch is protected >&2\nexit 1");
    await refused(/branch is protected/);
    assert.equal(await resultOf(fixture.context, "land-git"), undefined);
    rmSync(hook);
    const { result, observed } = await run();
    assert.deepEqual([result, observed["pushed"]], ["done", true]);
    assert.match(there(), new RegExp(`^${String(observed["head"])} `));
  });

  it("pushes nothing once it has lost its Lease (F10)", async () => {
    let looks = 0;
    const assertHeld = () =>
      ++looks === 1 ? Promise.resolve() : Promise.reject(new Error("lost the Lease"));
    Object.assign(fixture.context, { lease: { ...fixture.context.lease, assertHeld } });
    await assert.rejects(run(), /lost the Lease/);
    assert.equal(there(), "");
  });
});
