import { failIfAny, fail, pass, judgeObserved, judgeExisting, type Check } from "../check.ts";
import { valueOr } from "../../read/observed.ts";
import { isDataMigrated } from "../../derived/progress.ts";
import { allowedDisruptions, resolvePodCount } from "../../../cluster/budget.ts";
import { VALUES } from "../../../chart/values.ts";

/**
 * Checks the PodDisruptionBudget, which limits how many servers a node drain may evict at once. The step that
 * adds the servers (apply-replicas) also refuses to continue if these conditions are not met.
 */
export const budgetChecks: readonly Check[] = [
  // See openbao-helm server-disruptionbudget.yaml; devantler-tech/platform#2028.
  {
    id: "one-disruption-budget",
    stage: "replicas",
    hazard: {
      ids: ["I37", "F58"],
      loss: "two budgets on one pod block every eviction, so node drains hang. Without a budget, a drain can evict two voters at once",
    },
    severity: "block",
    waivable: true,
    followersOnly: true,
    examines:
      "the PodDisruptionBudgets that select the server's pods, and whether the Helm values disable the chart's budget",
    judge: (state, { release }) => {
      const isChartBudgetOff = valueOr(state.release, undefined)?.pdbOff === true;
      const expected = isChartBudgetOff
        ? `one PodDisruptionBudget of your own, because ${VALUES.budgetEnabled} disables the chart's budget`
        : `at most one PodDisruptionBudget, named "${release}" (the chart creates it)`;
      // The chart only creates its budget once the Helm values select Raft. From then on a budget must exist,
      // because step apply-replicas refuses to add servers without one.
      const needed = isChartBudgetOff || isDataMigrated(state);
      return judgeObserved(state.budgets, expected, (all) => {
        const serverBudgets = all.filter((one) => one.selectsServer).map((one) => one.name);
        const hasExpectedBudget =
          serverBudgets.length === 1 && (isChartBudgetOff || serverBudgets[0] === release);
        const fits = hasExpectedBudget || (serverBudgets.length === 0 && !needed);
        if (fits) return pass(serverBudgets[0] ?? "none yet", expected);
        return fail(serverBudgets.join(", ") || "none", expected);
      });
    },
    remedy: `Remove the PodDisruptionBudget that does not come from the chart, also from Git. If there is none at all, set ${VALUES.budgetEnabled} to true in the Helm values. If it is true already, create the chart's budget again from the release's rendered manifest.`,
  },
  // See openbao-helm _helpers.tpl openbao.pdb.maxUnavailable; devantler-tech/platform#2028.
  {
    id: "disruption-budget-value",
    stage: "replicas",
    hazard: {
      ids: ["I36", "F58", "F43"],
      loss: "a node drain hangs forever, or evicts so many servers at once that the cluster loses its leader",
    },
    severity: "block",
    waivable: true,
    followersOnly: true,
    examines:
      "maxUnavailable in the Helm values, or your own PodDisruptionBudget if the values disable the chart's budget",
    judge: ({ budgets, release }, { replicas }) => {
      const maxAllowed = Math.floor((replicas - 1) / 2);
      const expected = `a budget that allows 1 to ${maxAllowed} of ${replicas} servers to be unavailable`;
      return judgeExisting(release, "the release", expected, ({ pdbMaxUnavailable, pdbOff }) =>
        judgeObserved(budgets, expected, (all) => {
          const own = all.filter((one) => one.selectsServer).map((one) => allowedDisruptions(one, replicas));
          // The chart's current budget is ignored. For one server it allows no disruption (I36), but the
          // chart renders it again when the replicas are added.
          const planned =
            pdbMaxUnavailable.kind === "absent"
              ? []
              : [resolvePodCount(pdbMaxUnavailable.shown.replaceAll('"', ""), replicas)];
          const allowed = pdbOff ? own : planned;
          return failIfAny(
            allowed.filter((n) => !(n >= 1 && n <= maxAllowed)).map((n) => `${n} may be unavailable`),
            allowed.length === 0 ? "computed by the chart" : `${allowed.join(", ")} may be unavailable`,
            expected,
          );
        }),
      );
    },
    remedy: `Remove ${VALUES.budgetMaxUnavailable} from the Helm values, so that the chart computes it from the replicas. In a PodDisruptionBudget of your own, set maxUnavailable to 1.`,
  },
];
