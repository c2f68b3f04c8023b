import { problems, fail, pass, seen, seenObject, type Check } from "./check";
import { valueOr } from "../read/observed";
import { hasMoved } from "../progress";
import { allowedDisruptions, countOf } from "../../cluster/budget";

/** Which of the servers a drain may take, and how many at once. Step apply-replicas refuses what fails here. */
export const budgetChecks: readonly Check[] = [
  {
    id: "one-disruption-budget",
    stage: "replicas",
    hazard: {
      ids: ["I37", "F58"],
      loss: "two budgets on one pod block every eviction, and drains hang; without one a drain takes two voters",
    },
    severity: "block",
    waivable: true,
    followersOnly: true,
    observe:
      "PodDisruptionBudgets that take in the server's pods, and whether the values switch the chart's off",
    judge: (snapshot, { release }) => {
      const off = valueOr(snapshot.release, undefined)?.pdbOff === true;
      const expected = off
        ? "one of your own: server.ha.disruptionBudget.enabled switches the chart's off"
        : `at most one, named "${release}" (the chart makes it)`;
      // The chart makes its own with the flip, and step apply-replicas refuses three nodes without one.
      const needed = off || hasMoved(snapshot);
      return seen(snapshot.budgets, expected, (all) => {
        const mine = all.filter((one) => one.selectsServer).map((one) => one.name);
        const right = mine.length === 1 && (off || mine[0] === release);
        const fits = right || (mine.length === 0 && !needed);
        if (fits) return pass(mine[0] ?? "none yet", expected);
        return fail(mine.join(", ") || "none", expected);
      });
    },
    remedy:
      "Remove the PodDisruptionBudget that does not come from the chart, also from Git. If there is none at all, set server.ha.disruptionBudget.enabled to true in the Helm values.",
    source: "openbao-helm server-disruptionbudget.yaml; platform#2028",
  },
  {
    id: "disruption-budget-value",
    stage: "replicas",
    hazard: {
      ids: ["I36", "F58", "F43"],
      loss: "a drain hangs for ever, or takes so many servers at once that no leader is left",
    },
    severity: "block",
    waivable: true,
    followersOnly: true,
    observe: "maxUnavailable of the values; where they switch the chart's budget off, your own budget",
    judge: ({ budgets, release }, { replicas }) => {
      const most = Math.floor((replicas - 1) / 2);
      const expected = `1 to ${most} of ${replicas} servers may be away`;
      return seenObject(release, "the release", expected, ({ pdbMaxUnavailable, pdbOff }) =>
        seen(budgets, expected, (all) => {
          const own = all.filter((one) => one.selectsServer).map((one) => allowedDisruptions(one, replicas));
          // The chart's budget for one server lets none go (I36). It is rendered anew for more servers.
          const planned =
            pdbMaxUnavailable.kind === "absent"
              ? []
              : [countOf(pdbMaxUnavailable.shown.replaceAll('"', ""), replicas)];
          const away = pdbOff ? own : planned;
          return problems(
            away.filter((n) => !(n >= 1 && n <= most)).map((n) => `${n} may be away`),
            away.length === 0 ? "counted by the chart" : `${away.join(", ")} may be away`,
            expected,
          );
        }),
      );
    },
    remedy:
      "Remove server.ha.disruptionBudget.maxUnavailable from the Helm values, so that the chart computes it from the replicas. In a PodDisruptionBudget of your own, set maxUnavailable to 1.",
    source: "openbao-helm _helpers.tpl openbao.pdb.maxUnavailable; platform#2028",
  },
];
