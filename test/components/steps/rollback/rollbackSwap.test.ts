import assert from "node:assert/strict";
import { rollbackSwap } from "../../../../components/steps/rollback/rollbackSwap.ts";
import { otherModeRefusal } from "../../../../components/run/state/rollbackProgress.ts";
import { refuses, refusesToAct } from "../../../support/refuses.ts";
import { moved, noServer } from "../../../support/fixtures/rollbackFixture.ts";
import { JOBS } from "../../../support/fixtures/stepContext.ts";
import { jobsEnd, claimsOfJobs } from "../../../support/fakes/jobsEnd.ts";
import { resultOf, readState } from "../../../../components/run/state/readState.ts";
import { deriveState } from "../../../../components/run/state/deriveState.ts";

describe("step rollback-swap", () => {
  it("moves no file while a pod exists or may start (hazard F22)", async () => {
    await refusesToAct(rollbackSwap, moved("rollback-swap"), "F22");
    await refusesToAct(rollbackSwap, moved("rollback-swap").noPod(), "F22");
  });
});

describe("step rollback-swap, when it runs its Job,", () => {
  const begun = (step: string) => moved(step).wrote("rollback-begin", "act");

  it("starts it on the volume of openbao-0 only after a leftover copy Job has been removed (hazard F22)", async () => {
    const fixture = jobsEnd(noServer(await begun("rollback-swap")), 0, { aside: "t", moved: 2 });
    fixture.kube.put(`${JOBS}/openbao-raft-carry`, { metadata: { name: "openbao-raft-carry" } });
    const { observed } = await fixture.run(rollbackSwap);
    assert.equal(observed["moved"], 2);
    const writes = fixture.kube.writes.filter(({ path }) => path.startsWith(JOBS));
    assert.deepEqual(
      writes
        .map(({ verb, path }) => `${verb} ${path.slice(JOBS.length)}`)
        .filter((one) => !one.includes("rollback")),
      ["remove /openbao-raft-carry", "create "],
    );
    assert.deepEqual(claimsOfJobs(fixture), ["data-openbao-0"]);
  });

  it("refuses if the Job reports that both the file storage and Raft were written to (hazard F68)", async () => {
    const fixture = jobsEnd(noServer(await begun("rollback-swap")), 27, { problem: "both-have-been-live" });
    await assert.rejects(fixture.run(rollbackSwap), /each has data that the other lacks.*\[F68\]/);
    assert.equal(await resultOf(fixture.context, "rollback-swap"), undefined);
  });

  it("refuses if the Job finds no keyring, prints the commands for staying on Raft, and lets the rollback be cancelled (hazard F68)", async () => {
    const fixture = jobsEnd(noServer(await begun("rollback-swap")), 22, { problem: "no-keyring" });
    await fixture.wrote("rollback-stop", "act", { pods: ["openbao-0", "openbao-1", "openbao-2"] });
    // A second attempt found only the last pod.
    await fixture.wrote("rollback-stop", "act", { pods: ["openbao-0"] });
    const remedy = /Nothing was moved.*-n openbao scale statefulset openbao --replicas=3.*:rollback false/s;
    await refuses(fixture.run(rollbackSwap), "I18", remedy);
    assert.equal((await readState(fixture.context)).rollback.cancellable, "when-serving");
  });

  it("prints the command to scale back to three replicas after a failed Job, even if somebody had already scaled the cluster to 0 (hazard F68)", async () => {
    const fixture = jobsEnd(noServer(await begun("rollback-swap")), 22, { problem: "no-keyring" });
    for (const step of ["follower-1", "follower-2"]) await fixture.done(step);
    await refuses(fixture.run(rollbackSwap), "I18", /scale statefulset openbao --replicas=3/);
  });

  it("recommends the rollback that keeps the writes if the old file storage is damaged (F18)", async () => {
    const fixture = jobsEnd(noServer(await begun("rollback-swap")), 37, { damagedEntries: 3 });
    await refuses(
      fixture.run(rollbackSwap),
      "F18",
      /power failure.*--replicas=1.*npm run rollback -- prod$/s,
    );
    assert.equal(
      otherModeRefusal(deriveState(await fixture.context.journal.entries()), "keep-writes"),
      undefined,
    );
  });
});
