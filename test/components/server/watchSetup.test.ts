import assert from "node:assert/strict";
import { remedyOf } from "../../../components/config/remedy.ts";
import { explainElections } from "../../../components/server/explainElections.ts";
import { waitUntilActive } from "../../../components/server/serverWaits.ts";
import { auditFailure, STARTING } from "../../support/fixtures/setupLogs.ts";
import { POD, StepFixture } from "../../support/fixtures/stepContext.ts";
import { simulateTime } from "../../support/simulatedTime.ts";

function standby(log: string): StepFixture {
  const fixture = new StepFixture("unseal-0").onRaft().pod("openbao-0");
  Object.assign(fixture.servers["openbao-0"]!, { health: 429, isLeader: false });
  fixture.kube.answer("text", `${POD}/log`, () => log);
  return fixture;
}

describe("a wait for an active server", () => {
  simulateTime();

  /** Returns what the wait has said after 10 s. The server becomes active after 25 s. */
  async function saidEarly(fixture: StepFixture): Promise<string[]> {
    let said: string[] = [];
    setTimeout(() => (said = [...fixture.said]), 10_000);
    setTimeout(() => (fixture.servers["openbao-0"]!.health = 200), 25_000);
    await waitUntilActive(fixture.with({ podTimeoutSeconds: 120 }), "openbao-0");
    assert.deepEqual(fixture.said, said);
    return said;
  }

  it("reports a failed post-unseal setup once, within 10 s, and succeeds when the server becomes active", async () => {
    const said = await saidEarly(standby(auditFailure()));
    assert.equal(said.length, 1);
    assert.match(said[0]!, /openbao-0 cannot become active, because an audit device cannot open its file/);
  });

  it("says nothing about a server that is only slow", async () =>
    assert.deepEqual(await saidEarly(standby(STARTING)), []));
});

describe("the error of a step while a server's post-unseal setup fails", () => {
  it("gets the cause and the remedy if no server is active", async () => {
    const error = await explainElections(standby(auditFailure()).context, new Error("no active node"));
    assert.match((error as Error).message, /^openbao-0 cannot become active.* no active node$/);
    assert.match(JSON.stringify(remedyOf(error)), /mkdir.*\/openbao\/trail/);
  });

  it("stays as it is if a server is active", async () => {
    const fixture = standby(auditFailure());
    fixture.servers["openbao-0"]!.isLeader = true;
    assert.equal(((await explainElections(fixture.context, new Error("other"))) as Error).message, "other");
  });
});
