import assert from "node:assert/strict";
import * as fc from "fast-check";
import { blocks } from "../../../../components/gate/report.ts";
import { configOf, NS, SECRET } from "../../../support/fixtures/gateFixture.ts";
import { scenarios, worldOf, type Scenario } from "../../../support/fixtures/generatedWorld.ts";
import { itInShares } from "../../../support/propertyRuns.ts";
import type { ClusterState } from "../../../../components/gate/read/clusterState.ts";
import { migrationIn } from "../../../../components/gate/derived/progress.ts";

const FAULTS = ["sealed", "silent", "crashing", "empty", "no pods", "no token"] as const;

function gateWith(scenario: Scenario, fault?: (typeof FAULTS)[number]) {
  const { fixture, config } = worldOf({
    ...scenario,
    delivery: "flux",
    pending: undefined,
    unreadable: undefined,
    configFault: undefined,
    hazard: undefined,
    server: fault === "no pods" || fault === "no token" ? undefined : fault,
  });
  if (fault === "no pods") for (const n of [0, 1, 2]) fixture.kube.drop(`${NS}/pods/openbao-${n}`);
  if (fault === "no token") fixture.patch(SECRET, { data: { "root-token": null } });
  return fixture.gate(configOf(config));
}

/** The case of "switching" tells whether the server is down, so it is left out. */
function progressIn(state: ClusterState) {
  const { phase, completed, isOnRaft, copiesInPod, rollback, outage } = migrationIn(state);
  return {
    name: phase.name,
    completed,
    isOnRaft,
    copiesInPod,
    rollback,
    outage,
    oldStore: migrationIn(state).oldStore,
  };
}

describe("an unhealthy server or a missing token, at any point of a migration or a rollback", () => {
  itInShares(
    "does not change the phase that the gate detects, and lets no stage run with fewer checks",
    200,
    async (runs) => {
      const cases = fc.tuple(scenarios, fc.constantFrom(...FAULTS));
      for (const [scenario, fault] of await fc.sample(cases, runs)) {
        const [healthy, sick] = [await gateWith(scenario), await gateWith(scenario, fault)];
        const phase = progressIn(healthy.state);
        const where = `${fault} in ${JSON.stringify(scenario)}`;
        assert.deepEqual([progressIn(sick.state), sick.observed], [phase, healthy.observed], where);
        // In this phase, a server that is down means the cutover's outage, which the checks must not prolong.
        if (phase.name === "switching") continue;
        const skipped = sick.report.rows
          .filter(
            ({ outcome }, at) =>
              ["NONE", "DONE"].includes(outcome) && healthy.report.rows[at]!.outcome !== outcome,
          )
          .map(({ check, outcome, judgement }) => `${check.id} ${outcome} ${judgement.found}`)
          .join("; ");
        assert.doesNotMatch(
          skipped,
          /DONE|cutover|migrat|on Raft|being added|is done/,
          `${skipped}: ${where}`,
        );
        // A check may have no server or token to examine. Only a rollback may run then.
        assert.ok(skipped === "" || blocks(sick.report) || sick.config.rollback, `${skipped}: ${where}`);
      }
    },
  );
});
