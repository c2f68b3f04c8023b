import { fail, notApplicable, pass, judgeObserved, type Check } from "../check";
import { setConfig } from "../../../config/commands";

/** Checks that stage verify can create its Prometheus alert rules. */
export const alertChecks: readonly Check[] = [
  // See hashicorp/vault#18943.
  {
    id: "alert-rules",
    stage: "verify",
    hazard: {
      ids: ["I34", "F34", "F35"],
      loss: "no alerts are created, so a full volume or a lost voter is only noticed when requests fail",
    },
    severity: "warn",
    waivable: true,
    examines: "whether the cluster has the PrometheusRule resource type (monitoring.coreos.com/v1)",
    judge: ({ prometheusRules }, { alerts }) => {
      const expected = "the PrometheusRule resource type, because alerts are enabled";
      if (!alerts.enabled) return notApplicable("alerts are not enabled");
      return judgeObserved(prometheusRules, expected, (served) =>
        served ? pass("served", expected) : fail("the cluster has no PrometheusRule resource type", expected),
      );
    },
    remedy: [
      "Install the CRDs of the Prometheus Operator, or turn the alerts off:",
      setConfig({ "alerts.enabled": "false" }),
    ],
  },
];
