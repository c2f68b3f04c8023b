import { deliveryOf } from "../../release/deliveryOf.ts";
import { fail, notApplicable, pass, judgeObserved, unclear, judgeExisting, type Check } from "./check.ts";
import { valueOr } from "../read/observed.ts";
import { migrationHasBegun, hasLeftOldStore } from "../derived/progress.ts";
import { docsPath } from "../../config/commands.ts";

/**
 * Checks that the config names the tool that really applies the chart, and that this program knows where
 * the chart expects OpenBao's values.
 */
export const deliveryChecks: readonly Check[] = [
  // See docs/adr/0009.
  {
    id: "delivery-fits",
    stage: "every",
    hazard: {
      ids: ["I1", "I38"],
      loss: "the program pauses the wrong tool, and the tool that really installs the release switches the server back to the old storage",
    },
    severity: "block",
    waivable: false,
    alsoRollback: true,
    blocksOtherChecks: true,
    explains: [
      "helm-release-exists",
      "rights",
      "helm-renders-same",
      "chart-around-openbao",
      // A rehearsal with the wrong delivery would not count once the config is corrected.
      "rehearsal-evidence",
    ],
    examines:
      "the HelmRelease, the labels and annotations of other tools on the StatefulSet, and which tool wrote Helm's record of the release",
    judge: (state, config) => {
      const { who, fits } = deliveryOf(config);
      const expected = `${who} installs the release`;
      return judgeObserved(state.delivery, expected, (view) => {
        const fit = fits(view, config, config.rollback !== false || migrationHasBegun(state));
        if (fit.fits === undefined) return unclear(fit.found, expected);
        return fit.fits ? pass(fit.found, expected) : fail(fit.found, expected, fit.remedy);
      });
    },
    remedy: `Set the config key delivery to the tool that applies the chart (${docsPath("delivery.md")}). Leave the release itself as it is.`,
  },
  // See helm.sh, values of dependencies; fluxcd.io, HelmRelease, chart.
  {
    id: "chart-around-openbao",
    stage: "every",
    hazard: {
      ids: ["I4", "F54"],
      loss: "the program writes values that the chart does not read, and OpenBao stays down after the cutover stops it",
    },
    severity: "block",
    waivable: true,
    examines:
      "the values of the HelmRelease, and whether the StatefulSet's label helm.sh/chart names the chart that Flux installed",
    judge: (state, { helmRelease }) => {
      const expected =
        "the official OpenBao chart, or a parent chart whose key for OpenBao's values is known";
      if (hasLeftOldStore(state)) return notApplicable("the cutover has begun");
      if (helmRelease?.dependency !== undefined)
        return pass(`OpenBao's values are under spec.values.${helmRelease.dependency}`, expected);
      const rendered = valueOr(state.statefulSet, undefined)?.podLabels["helm.sh/chart"];
      return judgeExisting(state.release, "the release", expected, (release) => {
        const { valuesBelow, runningName, runningChart, ready } = release;
        if (valuesBelow !== undefined)
          return fail(`the server's values are at spec.values.${valuesBelow}.server`, expected);
        if (rendered === undefined || runningName === undefined || runningChart === undefined)
          return pass("there is no parent chart", expected);
        // Builds the value of the label helm.sh/chart in the same way as Helm's standard chart helper.
        const installed = `${runningName}-${runningChart}`
          .replaceAll("+", "_")
          .slice(0, 63)
          .replace(/-$/, "");
        return rendered === installed || ready !== "True"
          ? pass(rendered, expected)
          : fail(`the installed chart is ${installed}, which contains ${rendered} as a dependency`, expected);
      });
    },
    remedy: (config) => deliveryOf(config).advice.parentChart,
  },
];
