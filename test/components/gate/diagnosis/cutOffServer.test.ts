import assert from "node:assert/strict";
import type { GateFixture } from "../../../support/fixtures/gateFixture.ts";
import { firstServerCheck, LOGS, screenOf, threeVoters, withLog } from "./realLogs.ts";

/** Three unsealed servers, of which openbao-1 is active if there is a leader. */
function unsealed(hasLeader: boolean): GateFixture {
  const cluster = threeVoters();
  Object.assign(cluster.server(0), { health: 429, isLeader: false });
  if (hasLeader) Object.assign(cluster.server(1), { health: 200, isLeader: true });
  return cluster.fixture;
}

describe("the diagnosis of servers that cannot reach each other", () => {
  for (const hasLeader of [true, false])
    for (const [cause, log, says] of [
      ["a failed DNS lookup", LOGS.withoutDns, /openbao-0 cannot resolve the name of openbao-1.*port 53/],
      [
        "a failed connection to a peer",
        LOGS.withoutPeers,
        /openbao-0 cannot connect to openbao-1.*ports 8200 and 8201/,
      ],
      [
        "a cluster port that another listener has taken",
        LOGS.withTakenPort,
        /another listener has taken the cluster port 8201 of openbao-0/,
      ],
    ] as const)
      it(`names ${cause} as the cause, from the log of a cluster ${hasLeader ? "with" : "without"} a leader`, async () => {
        const { state, served, text } = await screenOf(withLog(unsealed(hasLeader), 0, log));
        assert.deepEqual([state, served], ["cut-off", hasLeader]);
        assert.match(text, says);
        if (hasLeader) assert.match(text, /2 of 3 servers are working, so NO more server may fail/);
      });

  it("lets the check source-unsealed pass while clients are served", async () => {
    assert.equal(await firstServerCheck(withLog(unsealed(true), 2, LOGS.withTakenPort)), "PASS");
  });

  for (const [title, log] of [
    ["the server has heard from a leader since it logged the error", LOGS.withoutDns + LOGS.foundLeader],
    [
      "the port that is already in use is not the advertised cluster port",
      LOGS.withTakenPort.replace("internal:8201", "internal:8202"),
    ],
    [
      "another listener of the same server serves the port that is already in use",
      LOGS.withTakenPort.replace("[::]:8202", "[::]:8201"),
    ],
  ] as const)
    it(`reports the cluster as available if ${title}`, async () => {
      assert.equal((await screenOf(withLog(unsealed(true), 0, log))).state, "available");
    });

  it("reports a missing leader, and no network fault, if the unreachable servers are sealed", async () => {
    const { fixture } = threeVoters().setSealed(1, true).setSealed(2, true);
    assert.equal((await screenOf(withLog(fixture, 0, LOGS.withoutPeers))).state, "no-leader");
  });
});
