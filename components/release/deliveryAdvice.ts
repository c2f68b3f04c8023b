import { docsPath, kubectl, setConfig, type Command } from "../config/commands.ts";
import type { Remedy, RemedyPart } from "../config/remedy.ts";
import type { ReleaseName } from "./release.ts";
import { upgradeWithTool, type ChartUpgrade } from "./upgradeAdvice.ts";

/** The section of the manual for a server that has got the Helm values for Raft without a migration. */
export const EARLY_VALUES_PAGE = "troubleshooting.md#the-values-for-raft-were-applied-too-early";

/** Goes with any advice to revert the Helm values for Raft in Git. */
export const UNLESS_SHARED = `If a migrated cluster reads the same values for Raft, a revert would take it down, so override them for this cluster instead (${docsPath(EARLY_VALUES_PAGE)}).`;

/** The parts of messages and remedies whose wording depends on the tool that applies the chart. */
export interface DeliveryAdvice {
  /** Where to keep the Helm values that stage land prints. It begins a sentence, and has no full stop. */
  readonly keepValues: string;
  /** How to get the standalone values back if the migration has no record of them. */
  readonly restoreStandalone: string;
  /** What to do if OpenBao's chart is a dependency of another chart, under a key that is not known. */
  readonly parentChart: Remedy;
  /** What may follow if somebody has resumed a paused object, as a clause after a comma. @default nothing */
  readonly resumedRisk?: string;
  /** What to do if somebody has resumed a paused object. */
  readonly suspendResumed: string;
  /** What to do if somebody has deleted a paused object. */
  readonly restoreDeleted: string;
  /** How to pause the release again if somebody has resumed it while its values were applied. */
  pauseAgain(name: ReleaseName): Remedy;
  /** The command that shows why the chart was not applied successfully. */
  showFailure(name: ReleaseName): Command;
  /** How to revert the last change of the chart or its values. */
  revertLast(name: ReleaseName): RemedyPart[];
  /**
   * How to override Helm values for this cluster, and for no other that reads the same files.
   * @param values the values as a snippet, and the sentences that complete them
   */
  overrideHere(name: ReleaseName, values: readonly RemedyPart[]): RemedyPart[];
  /**
   * How to pin versions.
   * @param pins what to pin, as the object of the verb
   * @param more a further sentence with a leading space, or an empty text
   */
  pin(name: ReleaseName, pins: string, more: string): string;
  /** How to apply a newer chart and image after the migration, once the test of that image has passed. */
  upgrade(name: ReleaseName, upgrade: ChartUpgrade): RemedyPart[];
}

/** The advice that names no tool. Each delivery overrides the parts that it can say more precisely. */
export const GENERAL_ADVICE: DeliveryAdvice = {
  keepValues: "keep these values where your tool reads the chart's values from",
  restoreStandalone: `The values from before the migration are not recorded, so follow the rollback by hand in ${docsPath("rollback.md")}.`,
  parentChart: [
    "OpenBao's chart is a dependency of another chart here, so you have to apply the values yourself. Set the delivery to external, and the program shows them:",
    setConfig({ delivery: "external" }),
  ],
  suspendResumed: "Set spec.suspend: true on each resumed object again.",
  restoreDeleted: "Restore it as it was.",
  pauseAgain: () => [],
  showFailure: ({ release }) => kubectl(["describe", "statefulset", release]),
  revertLast: () => [
    "Revert the change where your tool keeps the chart and its values, and let the tool apply it.",
  ],
  overrideHere: (_name, values) => [
    "Put these values where your tool reads them last, and only for this cluster. Complete them before you let it apply them:",
    ...values,
  ],
  pin: (_name, pins, more) =>
    `Where your tool keeps the chart and its values, pin ${pins}.${more} Let the tool apply that change.`,
  upgrade: upgradeWithTool,
};
