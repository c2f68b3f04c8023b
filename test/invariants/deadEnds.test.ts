// A cutover or a rollback fails or dies at any call, and then a pod may restart. Typing what `status` prints must make
// OpenBao available within three commands, with every acknowledged write, and must then finish the run.
import fc from "fast-check";
import assert from "node:assert/strict";
import { propertyRuns } from "../support/propertyRuns";
import { FAULTS } from "../support/simulation/faultyProcess";
import { assertNoDeadEnd, callsOf, RESTARTS, RUNS, type Run } from "../support/simulation/interruptedRun";
import { SETUPS } from "../support/simulation/simulatedCluster";

const keyOf = <T extends object>(table: T) => fc.constantFrom(...(Object.keys(table) as (keyof T)[]));
const IS_WRITE = /: (create|mergePatch|replace|remove|helm|request PUT)/;

describe("no state of a cutover or a rollback is a dead end", function () {
  this.timeout(300_000);

  for (const [index, delivery] of SETUPS.delivery.entries())
    it(`with delivery ${delivery}`, async () => {
      const run = fc.record({
        run: fc.oneof(fc.constant("cutover"), keyOf(RUNS)),
        delivery: fc.constant(delivery),
        unseal: fc.constantFrom(...SETUPS.unseal),
        // Delivery external refuses the strategy RollingUpdate.
        statefulSet: fc.constantFrom(
          ...SETUPS.statefulSet.filter((one) => delivery !== "external" || one !== "RollingUpdate"),
        ),
      });
      const interruption = fc.record({
        kind: fc.constantFrom(...FAULTS),
        position: fc.nat(),
        // Most calls are reads, between which the cluster stays the same.
        isAtWrite: fc.boolean(),
        restart: keyOf(RESTARTS),
        goesBack: fc.boolean(),
      });
      const property = fc.asyncProperty(
        run,
        fc.array(interruption, { minLength: 3, maxLength: 3 }),
        async (run, interruptions) => {
          const calls = await callsOf(run);
          for (const { kind, position, isAtWrite, ...afterwards } of interruptions) {
            const eligible = calls.flatMap((name, at) => (!isAtWrite || IS_WRITE.test(name) ? at : []));
            await assertNoDeadEnd({
              ...run,
              ...afterwards,
              fault: { kind, call: eligible[position % eligible.length]! },
            });
          }
        },
      );
      const { seed, numRuns } = propertyRuns(4);
      await fc.assert(property, { seed: 4 * seed + index, numRuns, unbiased: true, endOnFailure: true });
    });

  for (const [state, run, call, restart] of [
    ["the old server is sealed before its stop", "cutover", /^stop: create .*jobs$/, "the pod"],
    ["the only voter is sealed", "rollback of three nodes", /^rollback-stop: /, "the pod"],
    ["a follower is sealed", "rollback of three nodes", /^rollback-trial: /, "all pods"],
    ["the server is sealed on file storage", "rollback of three nodes", /^rollback-unseal: /, "the pod"],
    [
      "the server is sealed after its unseal",
      "rollback before the Raft values",
      /^rollback-compare: /,
      "the pod",
    ],
    ["the guard keeps the server down", "rollback before the stop", /^rollback-values: /, "the pod"],
  ] as const)
    it(`if ${state} in a ${run}`, async () => {
      const setup: Run = { run, delivery: "flux", unseal: "key holders", statefulSet: "OnDelete" };
      const at = (await callsOf(setup)).findIndex((name) => call.test(name));
      assert.ok(at >= 0, `no call matches ${call}`);
      await assertNoDeadEnd({ ...setup, restart, fault: { kind: "dies", call: at } });
    });
});
