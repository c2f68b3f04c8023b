import assert from "node:assert/strict";
import { blocks } from "../../../../../components/gate/report.ts";
import { peer } from "../../../../support/fakes/fakeOpenBao.ts";
import {
  configOf,
  NS,
  raftFixtureAfter,
  STATEFUL_SET,
  type GateFixture,
} from "../../../../support/fixtures/gateFixture.ts";
import { gateRow } from "../../../../support/gate/gateRow.ts";

const change = (pod: number, values: object) => (fixture: GateFixture) =>
  Object.assign(fixture.servers[`openbao-${pod}`]!, values);
const revokeToken = change(0, { token: "another" });

const FAULTS: Readonly<Record<string, (fixture: GateFixture) => unknown>> = {
  "a follower without a vote": change(0, { peers: [peer(0), peer(1), peer(2, { voter: false })] }),
  "a follower that was removed from Raft": change(0, { peers: [peer(0), peer(1)] }),
  "a voter without a pod in place of a follower": change(0, { peers: [peer(0), peer(1), peer(7)] }),
  "a fourth voter": change(0, { peers: [0, 1, 2, 7].map((n) => peer(n)) }),
  "an unreadable Raft configuration": change(0, { peers: undefined }),
  "a revoked token": revokeToken,
  "a sealed follower": ({ servers }) => (servers["openbao-1"]!.seal["sealed"] = true),
  "a follower that does not answer": change(2, { up: false }),
  "a missing pod": ({ kube }) => kube.drop(`${NS}/pods/openbao-2`),
};

describe("stage land, which requires a healthy Raft cluster,", () => {
  const land = { stage: "land" };

  for (const [fault, plant] of Object.entries(FAULTS)) {
    for (const stage of ["replicas", "verify"] as const)
      it(`is refused after stage ${stage} with ${fault}`, async () => {
        const fixture = raftFixtureAfter(stage);
        plant(fixture);
        assert.match((await gateRow(fixture, "raft-healthy", land)).outcome, /FAIL|UNKNOWN/);
        assert.equal((await fixture.gate(configOf(land))).observed, stage);
      });

    it(`is not blocked in a preview of a stack that has already landed, despite ${fault}`, async () => {
      const fixture = raftFixtureAfter("land");
      plant(fixture);
      const { report } = await fixture.gate(configOf(land));
      assert.deepEqual(
        report.rows.filter(({ outcome }) => /FAIL|UNKNOWN/.test(outcome)),
        [],
      );
      assert.equal(blocks(report), false);
    });
  }

  it("passes the check raft-healthy with three unsealed voters", async () =>
    assert.equal((await gateRow(raftFixtureAfter("verify"), "raft-healthy", land)).outcome, "PASS"));

  it("does not expect the followers that this run has yet to add", async () => {
    const row = await gateRow(raftFixtureAfter("verify"), "raft-healthy", { ...land, replicas: 5 });
    assert.equal(row.outcome, "NONE");
  });

  it("does not mistake a lost voter for a follower that is being added", async () => {
    const fixture = raftFixtureAfter("replicas").patch(STATEFUL_SET, { spec: { replicas: 2 } });
    change(0, { peers: [peer(0), peer(1)] })(fixture);
    change(1, { up: false })(fixture);
    for (const id of ["raft-voters", "servers-unsealed"])
      assert.equal((await gateRow(fixture, id)).outcome, "FAIL", id);
  });

  it("needs a valid token again for the cleanup of the old file storage", async () => {
    const fixture = raftFixtureAfter("land");
    revokeToken(fixture);
    const row = await gateRow(fixture, "token-rights", { ...land, cleanup: { fileData: "data-openbao-0" } });
    assert.equal(row.outcome, "FAIL");
  });
});
