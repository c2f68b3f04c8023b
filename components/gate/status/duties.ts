// What the user must do once the migration is permanent. The `stage` command, the stack's outputs and the report
// all take the text from here.
import { valuesFileOf } from "../../checkout/landPlan.ts";
import { own } from "../../config/commands.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import { describeKeyFile } from "../../openbao/keys/keyFile.ts";
import { deliveryOf } from "../../release/deliveryOf.ts";
import type { Advice } from "./advice.ts";
import type { StatusFacts } from "../read/readStatusFacts.ts";
import { unsealMethodIn, sharesWereDistributed } from "../derived/seal.ts";
import type { ClusterState } from "../read/clusterState.ts";

export const DUTIES_TITLE = "What you must do from now on";

type DutyFacts = StatusFacts & Partial<Pick<ClusterState, "unsealers">>;

export function dutiesAfterLand(facts: DutyFacts, config: MigrationConfig): Advice[] {
  return [
    {
      text: `Keep the migration's Helm values. ${whereValuesAre(config)} Your old values alone would take OpenBao down.`,
      commands: [],
    },
    afterRestart(facts, config),
  ];
}

function whereValuesAre(config: MigrationConfig): string {
  const { git, valuesFile } = config;
  const { userAppliesValues, upgradedRelease } = deliveryOf(config);
  if (userAppliesValues) return "They are in the tool that deploys the chart, where you have put them.";
  if (git !== undefined) return `They are in Git, in ${valuesFileOf(git)}.`;
  const duty =
    upgradedRelease === undefined
      ? "They must stay in the source from which the chart is deployed."
      : "Every Helm upgrade must pass them after your own values.";
  return valuesFile === undefined
    ? `Stage land has printed them, and writes them to a file if you set the config key valuesFile. ${duty}`
    : `They are in the file ${valuesFile}. ${duty}`;
}

function afterRestart(facts: DutyFacts, config: MigrationConfig): Advice {
  const { keyFile, keySecret, replicas } = config;
  const method = unsealMethodIn(facts, config);
  if (method === "itself")
    return {
      text: "Keep the auto-unseal key available, because a server needs it after each restart. If a server stays sealed, this shows why:",
      commands: [own("status")],
    };
  const source = keyFile === undefined ? `Secret ${keySecret.name}` : describeKeyFile(keyFile);
  const unsealer = unsealerInPod(facts);
  const sentences = [
    unsealer === undefined
      ? "Unseal every server that restarts, unless an unsealer of your own does that."
      : `Keep ${unsealer}, which unseals a server after each restart. You have to act only if a server stays sealed.`,
    ...(replicas > 1 ? ["Do not use a Service or the UI, which may not lead to the sealed server."] : []),
    method === "people"
      ? "This command guides the key holders:"
      : `This command takes the key from ${source}:`,
  ];
  return { text: sentences.join(" "), commands: [own("unseal")] };
}

/** Returns the part of the server's pod that unseals it, such as "the postStart hook", if one is known. */
function unsealerInPod(facts: DutyFacts): string | undefined {
  if (facts.unsealers?.known !== true || sharesWereDistributed(facts)) return undefined;
  return facts.unsealers.value.found.find(
    ({ part, unseals, target }) => part !== undefined && unseals && target.kind === "own-pod",
  )?.part;
}
