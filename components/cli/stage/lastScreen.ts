// The lines with which a stage or a rollback ends.
import { isDeepStrictEqual } from "node:util";
import { own } from "../../config/commands.ts";
import type { JournalEntry } from "../../cluster/journal.ts";
import { awaitedMerge } from "../../gate/status/advice.ts";
import { taskLines, upgradeFirst, type OpenTask } from "../../gate/status/openTasks.ts";
import { placeOf, type Status } from "../../gate/status/status.ts";
import { dutyLines, staleReadsLines, statusLines } from "../../gate/status/statusText.ts";
import type { Paint } from "../../text/prose.ts";
import { runEnding } from "../report/lastComparison.ts";
import { recordsOf } from "../../cluster/stepRecords.ts";

interface EndedRun {
  /** The stage or the rollback. */
  readonly name: string;
  /** True if the command has run `pulumi up`. */
  readonly afterUpdate: boolean;
  /** True if the screen shows what a step is waiting for. */
  readonly isWaiting: boolean;
  /** What is still to do after stage land. @default nothing */
  readonly tasks?: readonly OpenTask[];
}

/** @param history all journal entries, or undefined if they cannot be read */
export function lastScreen(
  status: Status,
  history: readonly JournalEntry[] | undefined,
  { name, afterUpdate, isWaiting, tasks = [] }: EndedRun,
  paint: Paint,
): string[] {
  const { diagnosis, wayBack, duties } = status;
  const isWell = diagnosis.state === "available" && diagnosis.warning === undefined;
  // The step has just said how to push and merge, and the status would only repeat that.
  if (isWaiting && isWell && awaitedMerge(recordsOf(history ?? [])) !== undefined) {
    const rollback = wayBack?.commands.length ? ", and you can still roll back" : "";
    return [paint("good", `There is no hurry: OpenBao is available${rollback}.`)];
  }
  const showsDuties = name === "land" && afterUpdate && duties !== undefined;
  // The command has just written the report, which the status would advise next.
  const hasReported = showsDuties && isDeepStrictEqual(status.next.commands, [own("report")]);
  const place = placeOf(status, status);
  // The advice on old data comes last, so that the duties do not push it off the screen.
  const { upgrade, ...withoutUpgrade } = status;
  const { staleReads, ...rest } = withoutUpgrade;
  return [
    "",
    ...statusLines(showsDuties ? rest : withoutUpgrade, paint, !hasReported),
    // After stage land, the result continues the paragraph which says that the migration is permanent.
    ...runEnding(history, afterUpdate).slice(showsDuties ? 1 : 0),
    ...(showsDuties ? ["", ...dutyLines(duties, place)] : []),
    // A status has no duties if it may be that of another cluster.
    ...(duties !== undefined && diagnosis.served === true
      ? taskLines(upgradeFirst(upgrade, tasks), place)
      : []),
    ...(showsDuties ? staleReadsLines(staleReads, place) : []),
  ];
}
