import assert from "node:assert/strict";
import { raftStores } from "../../../../components/gate/derived/raftStores.ts";
import { configOf, raftFixture, STATEFUL_SET } from "../../../support/fixtures/gateFixture.ts";

describe("the list of the servers' Raft stores", () => {
  it("ends after 100 servers if the StatefulSet asks for a million replicas (F63)", async () => {
    const fixture = raftFixture();
    fixture.patch(STATEFUL_SET, { spec: { replicas: 1_000_000, podManagementPolicy: "Parallel" } });
    assert.equal(raftStores(await fixture.readState(), configOf()).length, 100);
  });
});
