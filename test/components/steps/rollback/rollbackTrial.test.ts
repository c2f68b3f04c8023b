import assert from "node:assert/strict";
import { assertReadyToKeepWrites } from "../../../../components/steps/rollback/rollbackTrial.ts";
import { VotersFixture } from "../../../support/fixtures/votersFixture.ts";

describe("the last check before a rollback that keeps the writes stops the servers (hazard F67)", () => {
  it("refuses if a follower has become a voter again", async () => {
    const { fixture } = new VotersFixture("openbao-0");
    await fixture.done("rollback-one-voter", { voters: 1 });
    await assert.rejects(
      assertReadyToKeepWrites(fixture.with({ rollbackMode: "keep-writes" })),
      /not the only voter.*Nothing was stopped/,
    );
  });
});
