import assert from "node:assert/strict";
import { mock } from "node:test";
import { rollbackInventory } from "../../../../components/steps/rollback/rollbackInventory.ts";
import { runPhases } from "../../../../components/steps/runStep.ts";
import { moved, noServer } from "../../../support/fixtures/rollbackFixture.ts";
import { comparing } from "../../../support/fakes/comparing.ts";
import { intercepted } from "../../../support/fakes/fakeOpenBao.ts";

describe("step rollback-inventory", () => {
  it("takes a new inventory of Raft after a cancelled rollback, unless the server is already stopped (hazard F67)", async () => {
    const fixture = await moved("rollback-inventory").done("rollback-inventory", { entries: 1 });
    assert.equal((await rollbackInventory.observe(fixture.context)).state, "todo");
    assert.equal((await rollbackInventory.observe(noServer(fixture).context)).state, "done");
  });
});

describe("the count of the writes that a rollback discards (hazard F67)", () => {
  afterEach(() => mock.restoreAll());

  it("is skipped if reading Raft takes longer than 30 seconds, so that it does not delay the rollback", async () => {
    const { context } = await comparing();
    let ahead = 0;
    const slow = intercepted(context, ({ path }) => {
      if (path.startsWith("/v1/secret/")) ahead += 20_000;
    });
    const clock = performance.now.bind(performance);
    mock.method(performance, "now", () => clock() + ahead);
    const { observed } = await runPhases(rollbackInventory, { ...context, bao: slow });
    assert.match(
      String(observed["note"]),
      /could not be counted: .*could not be read completely within 30 s$/,
    );
  });
});
