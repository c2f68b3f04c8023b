import assert from "node:assert/strict";
import { acceptsOneNode } from "../../../../components/cli/init/roomQuestion.ts";
import { answering } from "../../../support/fakes/fakeDialogue.ts";
import { configOf, standaloneFixture } from "../../../support/fixtures/gateFixture.ts";

describe("init's question about the number of nodes", () => {
  const config = configOf({ stage: "network" });

  it("is not asked if the cluster has room for three servers", async () => {
    const user = answering("y");
    assert.equal(await acceptsOneNode(config, standaloneFixture().access, user), false);
    assert.deepEqual(user.screen, []);
  });

  it("lets the user accept or decline a single node if the cluster has no room for three servers", async () => {
    const { access } = standaloneFixture().patch("/api/v1/nodes/node-2", { spec: { unschedulable: true } });
    assert.equal(await acceptsOneNode(config, access, answering("y")), true);
    assert.equal(await acceptsOneNode(config, access, answering("n")), false);
  });
});
