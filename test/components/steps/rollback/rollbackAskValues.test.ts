import assert from "node:assert/strict";
import { rollbackAskValues } from "../../../../components/steps/rollback/rollbackAskValues.ts";
import { pauseSync } from "../../../../components/release/argocd/argoSync.ts";
import { hasAutoSync } from "../../../../components/release/argocd/argoApplications.ts";
import { printed } from "../../../support/printed.ts";
import {
  APPLICATION,
  application,
  ExternalFixture,
  appliesWhenAsked,
} from "../../../support/fixtures/externalFixture.ts";
import { guardOf } from "../../../support/fakes/jobsEnd.ts";

describe("step rollback-ask-values, when another tool applies the chart", () => {
  it("waits for the old Helm values, and has a Job put the fence file on the old file storage meanwhile (F40)", async () => {
    const fixture = (await new ExternalFixture("rollback-ask-values").paused()).applied();
    await fixture.done("ask-raft-values");
    fixture.onRaft();
    appliesWhenAsked(fixture, () => void fixture.rendered("file"));
    assert.equal((await fixture.runAs(rollbackAskValues)).result, "done");
    assert.equal(guardOf(fixture), "file");
  });

  for (const [nodes, waits] of [
    [1, false],
    [3, true],
  ] as const)
    it(`${waits ? "warns" : "does not warn"} that the old values make OpenBao unavailable if the cluster has ${nodes === 1 ? "one node" : `${nodes} nodes`}`, async () => {
      const fixture = (await new ExternalFixture("rollback-ask-values").paused()).applied(nodes);
      await fixture.done("ask-raft-values");
      fixture.onRaft();
      appliesWhenAsked(fixture, () => void fixture.rendered("file"));
      await rollbackAskValues.act(fixture.with({ step: "rollback-ask-values" }));
      assert.equal(/OpenBao is NOT available until this run has ended/.test(fixture.said.join()), waits);
    });

  it("removes the guard file, which prevents a start on Raft, if the server never left its file storage", async () => {
    const fixture = (await new ExternalFixture("rollback-ask-values").paused()).applied();
    await fixture.done("ask-raft-values");
    setTimeout(() => fixture.rendered("file"), 50);
    assert.equal((await fixture.runAs(rollbackAskValues)).result, "done");
    assert.equal(guardOf(fixture), "none");
  });

  it("says that a stopped server is unavailable, and leaves Argo CD's self-heal off, which would start it on Raft", async () => {
    const fixture = (await new ExternalFixture("rollback-ask-values").paused()).applied();
    fixture.kube.put(APPLICATION, application({ automated: { selfHeal: true } }));
    await pauseSync(fixture.context);
    await fixture.stopped().done("ask-raft-values");
    const ending = await fixture.runAs(rollbackAskValues).then(String, printed);
    assert.equal(hasAutoSync(fixture.kube.peek(APPLICATION)), false);
    for (const text of [fixture.said.at(-1)!, ending]) {
      assert.match(text, /OpenBao is NOT available/);
      assert.doesNotMatch(text, /Nothing was stopped/);
    }
    assert.match(fixture.said.at(-1)!, /sync it yourself/);
  });
});
