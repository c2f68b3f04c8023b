import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { roundOfRequest } from "../../../../components/server/unseal/roundOfRequest.ts";
import { StepFixture } from "../../../support/fixtures/stepContext.ts";

/** Returns a function that asks for one round in a migration with a snapshot drill, and returns its heading. */
function migration(fixture = new StepFixture("trial")) {
  return async (step: string, pod: string, isCompleted = true): Promise<string> => {
    await fixture.wrote(step, "act");
    const ctx = fixture.with({ step, hasSnapshotDrill: true });
    const round = await roundOfRequest(ctx, pod, !pod.startsWith("openbao-"));
    if (isCompleted) await round.complete();
    return round.heading;
  };
}

describe("the heading of an unseal round for the key holders", () => {
  it("counts from 1 to 6 in an uninterrupted migration", async () => {
    const [ask, trial] = [migration(), randomUUID()];
    const requests = [
      ["trial", trial],
      ["trial", trial],
      ["unseal-0", "openbao-0"],
      ["follower-1", "openbao-1"],
      ["follower-2", "openbao-2"],
      ["snapshot-drill", randomUUID()],
    ] as const;
    for (const [at, [step, pod]] of requests.entries())
      assert.match(await ask(step, pod), new RegExp(`^Unseal round ${at + 1} of 6: `));
  });

  it('keeps its number after a timeout, and says "additional" if a completed round is needed again', async () => {
    const ask = migration();
    assert.match(await ask("unseal-0", "openbao-0", false), /^Unseal round 3 of 6/);
    assert.match(await ask("unseal-0", "openbao-0"), /^Unseal round 3 of 6/);
    assert.match(await ask("unseal-0", "openbao-0"), /^Additional unseal round: openbao-0 was restarted/);
  });

  it('says "additional" for a start that a crashed trial repeats, and for the trial of stage cutover', async () => {
    const [ask, retry] = [migration(), randomUUID()];
    await ask("trial", randomUUID());
    assert.match(await ask("trial", retry), /^Additional unseal round: the trial is repeated.* start 1 /);
    assert.match(await ask("trial", retry), /^Unseal round 2 of 6/);
    assert.match(await ask("trial-cutover", randomUUID()), /^Additional unseal round: the trial is repeated/);
  });

  it('says "additional" for a server that an earlier release has already added', async () => {
    const ask = migration(await new StepFixture("trial").done("follower-1"));
    assert.match(await ask("follower-2", "openbao-1"), /^Additional/);
    assert.match(await ask("follower-2", "openbao-0"), /^Additional/);
    assert.match(await ask("follower-2", "openbao-2"), /^Unseal round 5 of 6/);
  });

  it("is different for each round of a rollback, after which the numbers are used again", async () => {
    const fixture = new StepFixture("trial");
    const [ask, copy] = [migration(fixture), randomUUID()];
    await ask("unseal-0", "openbao-0");
    const headings = [];
    for (let start = 1; start <= 3; start++) headings.push(await ask("rollback-trial", copy));
    headings.push(await ask("rollback-unseal", "openbao-0"));
    assert.equal(new Set(headings.filter((one) => one.startsWith("Unseal round of the rollback: "))).size, 4);
    await fixture.done("rollback-resume");
    assert.match(await ask("unseal-0", "openbao-0"), /^Unseal round 3 of 6/);
  });

  it("names stage harden or the snapshot command if the round belongs to one of them", async () => {
    const ask = migration();
    assert.match(await ask("restart-sealed", "openbao-1"), /^Unseal round of stage harden: openbao-1 /);
    assert.match(await ask("snapshot-command", randomUUID()), /^Unseal round for the snapshot: .* restores/);
  });
});
