import assert from "node:assert/strict";
import { askReplicas } from "../../../../components/steps/replicas/askReplicas.ts";
import { ExternalFixture } from "../../../support/fixtures/externalFixture.ts";

describe("step ask-replicas, where another tool applies the chart,", () => {
  it("marks both followers as non-voters, and waits until that tool has applied three replicas (H5)", async () => {
    const fixture = (await new ExternalFixture("ask-replicas").paused()).applied();
    fixture.onRaft();
    await fixture.provenKey();
    const held = (fixture.servers["openbao-0"]!.held = new Set<string>());
    await assert.rejects(fixture.runAs(askReplicas), /apply server\.ha\.replicas: 3.*has 1 replica/);
    assert.deepEqual([...held], ["openbao-1", "openbao-2"], "the tool may start them while no run watches");
    fixture.applied(3);
    assert.equal((await fixture.runAs(askReplicas)).result, "done");
    assert.equal((await fixture.runAs(askReplicas)).result, "already-done");
  });
});
