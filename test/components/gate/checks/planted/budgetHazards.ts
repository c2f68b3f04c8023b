import { soleRaftFixture } from "../../../../support/fixtures/carryFixtures";
import { openPolicy, RELEASE, type GateFixture } from "../../../../support/fixtures/gateFixture";
import type { PlantedHazard } from "./plantedHazard";

const BUDGETS = "/apis/policy/v1/namespaces/openbao/poddisruptionbudgets";
/** The values switch the chart's off. */
function ownBudget(fixture: GateFixture, spec: object): void {
  fixture.patch(RELEASE, { spec: { values: { server: { ha: { disruptionBudget: { enabled: false } } } } } });
  fixture.kube.put(`${BUDGETS}/own`, {
    spec: { selector: { matchLabels: { component: "server" } }, ...spec },
  });
}
/** One node on Raft, with the chart's budget: it lets none go. */
function flippedFixture(): GateFixture {
  const fixture = openPolicy(soleRaftFixture());
  fixture.kube.put(`${BUDGETS}/openbao`, { spec: { maxUnavailable: 0, selector: { matchLabels: {} } } });
  const annotations = { "openbao-raft-migration/paused": "me" };
  return fixture.patch(RELEASE, { metadata: { annotations }, spec: { suspend: true } });
}

export const budgetHazards: readonly PlantedHazard[] = [
  {
    check: "one-disruption-budget",
    title: "two budgets (I37)",
    plant: ({ kube }) =>
      kube
        .put(`${BUDGETS}/openbao`, { spec: { selector: { matchLabels: { component: "server" } } } })
        .put(`${BUDGETS}/own`, { spec: { selector: { matchLabels: { component: "server" } } } }),
    found: /openbao, own/,
  },
  {
    check: "one-disruption-budget",
    title: "one budget that is not the chart's: the chart will make a second (I37)",
    plant: ({ kube }) =>
      kube.put(`${BUDGETS}/mine`, { spec: { maxUnavailable: 1, selector: { matchLabels: {} } } }),
    found: /^mine$/,
  },
  {
    check: "one-disruption-budget",
    title: "no budget after the move: the values switch the chart's off (I37)",
    plant: (fixture) =>
      fixture.patch(RELEASE, {
        spec: { values: { server: { ha: { disruptionBudget: { enabled: false } } } } },
      }),
    found: /^none$/,
  },
  {
    check: "one-disruption-budget",
    title: "a moved store without a budget, which the flip has not made (I37)",
    fixture: flippedFixture,
    plant: ({ kube }) => kube.drop(`${BUDGETS}/openbao`),
    found: /^none$/,
    remedy: /create the chart's budget again/,
  },
  {
    check: "disruption-budget-value",
    title: "a budget of one's own that lets no server go (F58)",
    plant: (fixture) => ownBudget(fixture, { maxUnavailable: 0 }),
    found: /^0 may be unavailable$/,
  },
  {
    check: "disruption-budget-value",
    title: "a budget of one's own that lets the majority go (F43)",
    plant: (fixture) => ownBudget(fixture, { minAvailable: 1 }),
    found: /^2 may be unavailable$/,
  },
  {
    check: "disruption-budget-value",
    title: "values of a budget that lets no server go (I36)",
    plant: (fixture) =>
      fixture.patch(RELEASE, {
        spec: { values: { server: { ha: { disruptionBudget: { maxUnavailable: 0 } } } } },
      }),
    found: /^0 may be unavailable$/,
  },
];
