import { soleRaftFixture } from "../../../../support/fixtures/carryFixtures.ts";
import { openPolicy, RELEASE, type GateFixture } from "../../../../support/fixtures/gateFixture.ts";
import type { PlantedHazard } from "./plantedHazard.ts";

const BUDGETS = "/apis/policy/v1/namespaces/openbao/poddisruptionbudgets";
/** Adds the user's own PodDisruptionBudget, and disables the chart's in the values. */
function ownBudget(fixture: GateFixture, spec: object): void {
  fixture.patch(RELEASE, { spec: { values: { server: { ha: { disruptionBudget: { enabled: false } } } } } });
  fixture.kube.put(`${BUDGETS}/own`, {
    spec: { selector: { matchLabels: { component: "server" } }, ...spec },
  });
}
/** Returns one node on Raft, with the chart's PodDisruptionBudget, which allows no eviction. */
function flippedFixture(): GateFixture {
  const fixture = openPolicy(soleRaftFixture());
  fixture.kube.put(`${BUDGETS}/openbao`, { spec: { maxUnavailable: 0, selector: { matchLabels: {} } } });
  const annotations = { "openbao-raft-migration/paused": "me" };
  return fixture.patch(RELEASE, { metadata: { annotations }, spec: { suspend: true } });
}

export const budgetHazards: readonly PlantedHazard[] = [
  {
    check: "one-disruption-budget",
    title: "two PodDisruptionBudgets that select the servers (I37)",
    plant: ({ kube }) =>
      kube
        .put(`${BUDGETS}/openbao`, { spec: { selector: { matchLabels: { component: "server" } } } })
        .put(`${BUDGETS}/own`, { spec: { selector: { matchLabels: { component: "server" } } } }),
    found: /openbao, own/,
  },
  {
    check: "one-disruption-budget",
    title: "a user's own PodDisruptionBudget, beside which the chart will create a second one (I37)",
    plant: ({ kube }) =>
      kube.put(`${BUDGETS}/mine`, { spec: { maxUnavailable: 1, selector: { matchLabels: {} } } }),
    found: /^mine$/,
  },
  {
    check: "one-disruption-budget",
    title: "values that disable the chart's PodDisruptionBudget while the user has no other (I37)",
    plant: (fixture) =>
      fixture.patch(RELEASE, {
        spec: { values: { server: { ha: { disruptionBudget: { enabled: false } } } } },
      }),
    found: /^none$/,
  },
  {
    check: "one-disruption-budget",
    title: "that the chart's PodDisruptionBudget is missing after the switch to Raft (I37)",
    fixture: flippedFixture,
    plant: ({ kube }) => kube.drop(`${BUDGETS}/openbao`),
    found: /^none$/,
    remedy: /create the chart's budget again/,
  },
  {
    check: "disruption-budget-value",
    title: "a user's own PodDisruptionBudget that allows no eviction (F58)",
    plant: (fixture) => ownBudget(fixture, { maxUnavailable: 0 }),
    found: /^0 may be unavailable$/,
  },
  {
    check: "disruption-budget-value",
    title: "a user's own PodDisruptionBudget that allows evicting the majority of the servers (F43)",
    plant: (fixture) => ownBudget(fixture, { minAvailable: 1 }),
    found: /^2 may be unavailable$/,
  },
  {
    check: "disruption-budget-value",
    title: "values for the chart's PodDisruptionBudget that allow no eviction (I36)",
    plant: (fixture) =>
      fixture.patch(RELEASE, {
        spec: { values: { server: { ha: { disruptionBudget: { maxUnavailable: 0 } } } } },
      }),
    found: /^0 may be unavailable$/,
  },
];
