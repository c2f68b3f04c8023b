import assert from "node:assert/strict";
import { askRaftValues } from "../../../../components/steps/cutover/askRaftValues.ts";
import { resume } from "../../../../components/steps/land/resume.ts";
import { EXIT, exitCodeOf, runWithNext } from "../../../../components/steps/runStep.ts";
import { hasValuesRecord } from "../../../../components/release/values/originalValues.ts";
import { readRelease } from "../../../../components/release/releaseReader.ts";
import { POD, STATEFUL_SET } from "../../../support/fixtures/stepContext.ts";
import {
  ExternalFixture,
  APPLICATION,
  application,
  appliesWhenAsked,
} from "../../../support/fixtures/externalFixture.ts";
import { jobsMade, guardOf } from "../../../support/fakes/jobsEnd.ts";
import { prints } from "../../../support/printed.ts";
import { pauseSecretPath } from "../../../../components/release/pause/pauseSecret.ts";
import { simulateTime } from "../../../support/simulatedTime.ts";

describe("step ask-raft-values, where another tool applies the chart,", () => {
  simulateTime();

  it("writes the guard file that blocks a start on Raft, prints the values for Raft, and continues once they are applied, without stopping the server (F56)", async () => {
    const fixture = await new ExternalFixture("ask-raft-values").paused();
    appliesWhenAsked(fixture, () => fixture.applied());
    const ctx = fixture.with({ step: "ask-raft-values" });
    await askRaftValues.act(ctx);
    assert.equal(guardOf(fixture), "raft");
    assert.match(fixture.said.join("\n"), /\n {2}server:\n {4}standalone:\n {6}enabled: false\n {4}ha:/);
    assert.equal(fixture.kube.peek<{ spec: { replicas: number } }>(STATEFUL_SET)!.spec.replicas, 1);
    assert.deepEqual(await askRaftValues.verify(ctx), { rendered: "raft" });
  });

  it("times out and leaves the server running if nobody applies the values, and succeeds in a later run once they are applied", async () => {
    const fixture = await new ExternalFixture("ask-raft-values").paused();
    await assert.rejects(
      fixture.runAs(askRaftValues),
      prints(/does not select Raft\nThe server keeps running/),
    );
    fixture.applied();
    assert.equal((await fixture.runAs(askRaftValues)).result, "done");
    assert.equal((await fixture.runAs(askRaftValues)).result, "already-done");
  });

  for (const [what, change, words] of [
    [
      "the values for Raft were applied and then reverted",
      (w: ExternalFixture) => void w.applied().rendered("file"),
      /does not select Raft/,
    ],
    [
      "the applied values ask for three replicas instead of one (H5)",
      (w: ExternalFixture) => void w.applied(3),
      /has 3 replicas: set server.ha.replicas to 1/,
    ],
  ] as const) {
    it(`fails if ${what}`, async () => {
      const fixture = await new ExternalFixture("ask-raft-values").paused();
      change(fixture);
      await assert.rejects(fixture.runAs(askRaftValues), words);
    });
  }

  it("refuses before it writes the guard file if the update strategy is RollingUpdate, which would restart the server at once (F56)", async () => {
    const fixture = (await new ExternalFixture("ask-raft-values").paused()).strategy("RollingUpdate");
    await assert.rejects(fixture.runAs(askRaftValues), /updateStrategy RollingUpdate.*\[F91\]/);
    assert.equal(jobsMade(fixture, "openbao-raft-guard"), 0);
  });

  it("pauses Argo CD's automatic sync, and step resume later restores the original sync policy", async () => {
    const fixture = await new ExternalFixture("ask-raft-values").paused();
    const automated = { prune: true, selfHeal: true };
    fixture.kube.put(APPLICATION, application({ automated, syncOptions: ["a=b"] }));
    const policy = () => fixture.kube.peek<{ spec: { syncPolicy: object } }>(APPLICATION)!.spec.syncPolicy;
    await fixture.applied().runAs(askRaftValues);
    assert.deepEqual(policy(), { automated: { ...automated, enabled: false }, syncOptions: ["a=b"] });
    fixture.threeVoters().statefulSet(3);
    await fixture.done("land-git");
    // Argo CD removes the refresh annotation once it has refreshed the Application.
    fixture.kube.onWrite(({ path, body }) => {
      if (path !== APPLICATION || !JSON.stringify(body).includes("argocd.argoproj.io/refresh")) return;
      const { metadata, ...rest } = fixture.kube.peek<ReturnType<typeof application>>(APPLICATION)!;
      fixture.kube.put(APPLICATION, { ...rest, metadata: { ...metadata, annotations: {} } });
    });
    assert.equal((await fixture.runAs(resume)).result, "done");
    assert.deepEqual(policy(), { automated, syncOptions: ["a=b"] });
    assert.equal(fixture.kube.peek(pauseSecretPath("openbao")), undefined);
  });

  it("fails with the ApplicationSet's name, and leaves the server running, if an ApplicationSet turns automatic sync back on (F53)", async () => {
    const fixture = await new ExternalFixture("ask-raft-values").paused();
    const owner = { ownerReferences: [{ kind: "ApplicationSet", name: "platform" }] };
    const original = application({ automated: {} }, owner);
    fixture.kube.put(APPLICATION, original);
    fixture.kube.onWrite(({ path, body }) => {
      if (path === APPLICATION && JSON.stringify(body).includes('"automated":null'))
        setTimeout(() => fixture.kube.put(APPLICATION, original), 20);
    });
    await assert.rejects(
      fixture.applied().runAs(askRaftValues),
      prints(/ApplicationSet argocd\/platform switches.*\[F53\]\n[^]*ignoreApplicationDifferences/),
    );
    assert.equal(fixture.kube.peek<{ spec: { replicas: number } }>(STATEFUL_SET)!.spec.replicas, 1);
  });

  it("exits with the code for a timeout if nobody applies the values, but records no failure in the journal", async () => {
    const fixture = await new ExternalFixture("ask-raft-values").paused();
    const run = runWithNext(askRaftValues, askRaftValues.id, () => fixture.context, assert.ifError);
    assert.equal(await run.catch(exitCodeOf), EXIT.timedOut);
    const last = (await fixture.context.journal.entries()).at(-1);
    assert.deepEqual([last?.beat, last?.observed], ["act", { asked: "set" }]);
  });

  it("still labels the pod, writes the guard file and records the old values if the values for Raft were applied before it asked", async () => {
    const fixture = await new ExternalFixture("ask-raft-values").applied().paused();
    assert.equal((await fixture.runAs(askRaftValues)).result, "done");
    assert.equal(guardOf(fixture), "raft");
    assert.match(JSON.stringify(fixture.kube.peek(POD)), /"openbao-active":"true"/);
    assert.ok(hasValuesRecord(await readRelease(fixture.kube, fixture.context.input)));
  });

  it("refuses if the server has already started on an empty Raft store with the new values (F56)", async () => {
    const fixture = (await new ExternalFixture("ask-raft-values").paused()).applied();
    fixture.onRaft({ initialized: false, sealed: true });
    await assert.rejects(fixture.runAs(askRaftValues), prints(/\[F56\]\nDo not initialise.*Revert/));
    assert.equal(jobsMade(fixture, "openbao-raft-guard"), 0);
  });
});
