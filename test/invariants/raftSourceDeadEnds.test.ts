// The dead ends of deadEnds.test.ts, for a server that is one Raft node before the migration. It has a name of its own,
// and no service registration.
import * as fc from "fast-check";
import assert from "node:assert/strict";
import { ALL_DEAD_ENDS } from "../scopes.ts";
import { propertyRuns } from "../support/propertyRuns.ts";
import { FAULTS } from "../support/simulation/faultyProcess.ts";
import { assertNoDeadEnd, callsOf, RESTARTS, type Run } from "../support/simulation/interruptedRun.ts";
import { RAFT_SOURCES, SETUPS } from "../support/simulation/simulatedCluster.ts";

const RUNS: readonly Run["run"][] = [
  "cutover",
  "replicas",
  "verify",
  "land",
  "rollback of one node",
  "rollback of three nodes",
];
const IS_WRITE = /: (create|mergePatch|replace|remove|helm|request PUT)/;
const DELETES_FIRST_POD = /: remove .*pods\/openbao-0$/;

const setups = SETUPS.delivery.flatMap((delivery, row) =>
  RAFT_SOURCES.map((raftSource, column) => ({
    delivery,
    raftSource,
    unseal: SETUPS.unseal[(row + 2 * column) % SETUPS.unseal.length]!,
    statefulSet: "OnDelete" as const,
  })),
);

for (const setup of setups)
  describe(`one Raft node in the mode ${setup.raftSource} (delivery: ${setup.delivery}, unseal: ${setup.unseal})`, function () {
    this.timeout(300_000);

    it("is restarted once, in the failover test, and not by a rollback", async () => {
      const restarts = [];
      for (const run of RUNS)
        restarts.push(...(await callsOf({ ...setup, run })).filter((call) => DELETES_FIRST_POD.test(call)));
      assert.deepEqual(
        restarts.map((call) => call.split(":")[0]),
        ["failover-drill"],
      );
    });

    if (setup.delivery !== "external")
      it("has no follower left when a rollback gives the Services their former routing", async () => {
        const calls = await callsOf({ ...setup, run: "rollback of three nodes" });
        const applies =
          /^rollback-former-values: (helm upgrade|mergePatch .*\/(helmreleases|applications)\/)/;
        const removal = calls.findLastIndex((call) => call.endsWith("/remove-peer"));
        assert.ok(removal >= 0 && removal < calls.findIndex((call) => applies.test(call)));
      });

    for (const run of RUNS)
      it(`keeps every write, and gets to the end of the run "${run}", if that fails at a random write`, async () => {
        const writes = (await callsOf({ ...setup, run })).flatMap((name, at) =>
          IS_WRITE.test(name) ? at : [],
        );
        const interruption = fc.record({
          fault: fc.record({ kind: fc.constantFrom(...FAULTS), call: fc.constantFrom(...writes) }),
          restart: fc.constantFrom(...(Object.keys(RESTARTS) as (keyof typeof RESTARTS)[])),
          goesBack: fc.boolean(),
          repeats: fc.boolean(),
        });
        const { seed } = propertyRuns(1);
        await fc.assert(
          fc.asyncProperty(fc.noBias(interruption), (one) => assertNoDeadEnd({ ...setup, run, ...one })),
          {
            seed: seed + writes.length,
            numRuns: process.env[ALL_DEAD_ENDS] === "1" ? 10 : 1,
            endOnFailure: true,
          },
        );
      });
  });

describe("the rollback of a server that was one Raft node", function () {
  this.timeout(300_000);
  const setup = { ...setups[0]!, delivery: "argocd" } as const;

  for (const [state, run, call] of [
    ["the cutover has not finished its pause", "cutover", /^pause: create .*secrets$/],
    ["only the followers' data is left to move", "rollback of three nodes", /^rollback-set-aside-1: /],
  ] as const)
    it(`ends if ${state}`, async () => {
      const at = (await callsOf({ ...setup, run })).findIndex((name) => call.test(name));
      const fault = { kind: "loses the reply", call: at } as const;
      await assertNoDeadEnd({ ...setup, run, fault, restart: "the container", goesBack: true });
    });
});
