import { alertRuleName } from "../../../cluster/alertRuleName.ts";
import { OUR_LABELS } from "../../../cluster/fieldOwners.ts";
import { POLICY_NAME } from "../../../cluster/raftPolicyObjects.ts";
import { kubectl, setConfig } from "../../../config/commands.ts";
import { reaches } from "../../../config/configSchema.ts";
import type { RemedyPart } from "../../../config/remedy.ts";
import { endsOutage, hasLanded } from "../../derived/progress.ts";
import { policiesOf } from "../../derived/raftPorts.ts";
import { isBeforeCutover } from "../../derived/runBegins.ts";
import { fail, judgeObserved, notApplicable, pass, type Check } from "../check.ts";
import { renamePolicy } from "./renamePolicy.ts";

/** Pulumi takes over an existing object, as a new stack needs. These checks keep it from taking one of the user's. */
export const nameChecks: readonly Check[] = [
  {
    id: "policy-name-free",
    stage: "every",
    hazard: { ids: ["F5"], loss: "the migration takes your policy for its own, and may replace its rules" },
    severity: "block",
    waivable: false,
    examines: `whether a network policy named ${POLICY_NAME} has this program's label, until the cutover`,
    judge: (state, config) => {
      const expected = `no policy of yours with the name ${POLICY_NAME}`;
      // From the cutover on, Git may have the policy, and the tool that applies it may change its labels.
      if (!isBeforeCutover(state)) return notApplicable("the cutover has begun");
      const policy = policiesOf(state).find(
        ({ kind, name, isOurs }) =>
          name === POLICY_NAME && kind !== "CiliumClusterwideNetworkPolicy" && isOurs !== true,
      );
      // Other checks stop the run if the policies could not be read.
      if (policy === undefined) return notApplicable("no other policy with that name was found");
      return fail(`the ${policy.kind} ${POLICY_NAME} was not created by this program`, expected, [
        ...renamePolicy("The migration needs that name", policy, config),
        ...handOver(policy.kind.toLowerCase(), POLICY_NAME),
      ]);
    },
    remedy: "Give your policy another name. The finding has a copy of it.",
  },
  {
    id: "alert-name-free",
    stage: "every",
    hazard: { ids: ["I34"], loss: "this program's alerts are not created, because they would replace yours" },
    severity: "block",
    waivable: false,
    examines:
      "whether a PrometheusRule named <release>-raft has this program's label, if alerts are enabled. It blocks from stage verify until stage land",
    judge: (state, config) => {
      const name = alertRuleName(config.release);
      const expected = `no PrometheusRule of yours with the name ${name}`;
      if (!config.alerts.enabled) return notApplicable("alerts are not enabled");
      const judgement = judgeObserved(state.isAlertNameTaken, expected, (isTaken) =>
        isTaken
          ? fail(`the PrometheusRule ${name} was not created by this program`, expected)
          : pass("the name is free, or the rule is this program's", expected),
      );
      const isDue = reaches(config.stage, "verify") && !hasLanded(state) && !endsOutage(state, config);
      return { ...judgement, isOnlyWarning: !isDue };
    },
    remedy: ({ release }) => [
      "Give your PrometheusRule another name, and delete the old one. Or do without this program's alerts:",
      setConfig({ "alerts.enabled": "false" }),
      ...handOver("prometheusrule", alertRuleName(release)),
    ],
  },
];

function handOver(resource: string, name: string): RemedyPart[] {
  const labels = Object.entries(OUR_LABELS).map((label) => label.join("="));
  return [
    "Only if the object is a copy of this program's own, which may be replaced, label it instead:",
    kubectl(["label", resource, name, ...labels, "--overwrite"]),
  ];
}
