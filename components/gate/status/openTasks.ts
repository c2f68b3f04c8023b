// Lists what the user still has to do once after stage land. Each task follows from the cluster, and so disappears when
// it is done. The last screen, the stack's outputs and the report all take the list from here, and put the task of
// upgradeTask.ts in front of it.
import { docsPath, own, type Place } from "../../config/commands.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import { remedyLines, type RemedyPart } from "../../config/remedy.ts";
import { readReleaseJournal } from "../../run/state/releaseJournal.ts";
import { prose } from "../../text/prose.ts";
import { clean } from "../../text/text.ts";
import { MONITORS_CHECK } from "../checks/cluster/alertChecks.ts";
import { unscrapedServers } from "../checks/cluster/monitorFinding.ts";
import { VOLUME_USERS_CHECK } from "../checks/storage/volumeUserChecks.ts";
import { readerWith, type ReadAccess } from "../read/clusterState.ts";
import { valueOr, type Observed } from "../read/observed.ts";
import { readRemainingCopies } from "../read/storage/readRemainingCopies.ts";
import { volumeFindings } from "../read/volumeUsers/volumeFindings.ts";
import { readTaskFacts, type TaskFacts } from "../read/readTaskFacts.ts";
import { waiverOf } from "../waivers.ts";
import { currentState } from "../../run/state/deriveState.ts";
import { recordsOf } from "../../cluster/stepRecords.ts";

export const TASKS_TITLE = "Still to do";

const CLEANUP_PAGE = "migrating.md#remove-the-old-storage";

export interface OpenTask {
  /** Whole sentences that say what is left. */
  readonly text: string;
  /** The commands, the manifest or the page of the manual. It can be empty if the text names the page. */
  readonly fix: readonly RemedyPart[];
  /** The sentence with a link that the screen shows in place of the fix. */
  readonly onScreen?: string;
  /** True if the screen shows the fix however long it is. @default false */
  readonly showsFix?: boolean;
}

/**
 * Before stage land, only the copies that a rollback has left on the volumes are tasks. Never throws.
 * @param config the config with the release's actual names
 */
export async function readOpenTasks(config: MigrationConfig, access: ReadAccess): Promise<OpenTask[]> {
  const reader = readerWith(config, access);
  const journal = await reader.read("the journal", (kube) => readReleaseJournal(kube, config));
  if (!journal.known) return unreadParts([journal]);
  const history = journal.value.run?.entries ?? [];
  const hasLanded = currentState(history).step("resume").isDone;
  if (!hasLanded && !recordsOf(history).step("rollback-begin").hasRun) return [];
  const [facts, copies] = await Promise.all([
    hasLanded ? readTaskFacts(reader, history) : undefined,
    reader.read("the PersistentVolumeClaims", (kube) => readRemainingCopies(kube, config, history)),
  ]);
  const removeCopies = valueOr(copies, [])
    .filter(({ kind }) => hasLanded || kind !== "file-storage")
    .map(({ kind, found, fix, commands }) => ({
      text: found,
      fix: [fix, ...commands],
      // The manual explains the command of Pulumi, which the user may never have used.
      ...(kind === "file-storage" && { onScreen: `To delete it, see ${docsPath(CLEANUP_PAGE)}` }),
    }));
  if (facts === undefined) return [...removeCopies, ...unreadParts([copies])];
  const { monitoring, workloads, syncOwners, keyCopies } = facts;
  const jobsUnread = valueOr(workloads, undefined)?.jobsUnread;
  const now = (access.now ?? new Date()).toISOString();
  const isWaived = (id: string): boolean =>
    waiverOf({ id, waivable: true }, config.waivers, now) !== undefined;
  // The tasks that protect the servers come first.
  return [
    ...scheduleSnapshots(facts),
    ...(isWaived(MONITORS_CHECK) ? [] : scrapeAllServers(facts, config)),
    ...(isWaived(VOLUME_USERS_CHECK) ? [] : changeVolumeUsers(facts, config)),
    ...removeIgnoreRules(facts),
    ...removeCopies,
    ...removeKeyCopies(facts, config),
    ...unreadParts(
      [monitoring, workloads, jobsUnread, syncOwners, copies, keyCopies],
      facts.volumeUsers.unread,
    ),
  ];
}

export function upgradeFirst(
  upgrade: OpenTask | undefined,
  others: readonly OpenTask[],
): readonly OpenTask[] {
  return upgrade === undefined ? others : [upgrade, ...others];
}

function scheduleSnapshots({ workloads }: TaskFacts): OpenTask[] {
  if (!workloads.known || workloads.value.schedulesSnapshots) return [];
  const text = `Schedule Raft snapshots, because no job in the cluster seems to take them: ${docsPath("day-after.md#scheduled-snapshots")}`;
  return [{ text, fix: [] }];
}

function scrapeAllServers({ monitoring }: TaskFacts, config: MigrationConfig): OpenTask[] {
  const view = valueOr(monitoring, undefined);
  const finding = view && unscrapedServers(view, config);
  return finding === undefined ? [] : [{ text: `Add a monitor: ${finding.found}.`, fix: finding.fix }];
}

function changeVolumeUsers({ volumeUsers }: TaskFacts, config: MigrationConfig): OpenTask[] {
  return volumeFindings(volumeUsers, config).map(({ found, fix, commands }) => ({
    text: `${found.charAt(0).toUpperCase()}${found.slice(1)}.`,
    fix: [fix, ...commands],
  }));
}

function removeIgnoreRules({ syncOwners }: TaskFacts): OpenTask[] {
  return valueOr(syncOwners, [])
    .filter(({ hasOurRule }) => hasOurRule)
    .map(({ name }) => ({
      text: `Remove the rule that you added to ${name} for the migration, or a change of the sync policy will not reach OpenBao's Application: ${docsPath("delivery.md#applicationsets-and-parent-applications")}`,
      fix: [],
    }));
}

/** The name of a copy ends with a fingerprint of the keys, which the report must not contain. */
function removeKeyCopies({ keyCopies }: TaskFacts, { keySecret }: MigrationConfig): OpenTask[] {
  const count = valueOr(keyCopies, 0);
  if (count === 0) return [];
  const copies = count === 1 ? "the copy" : `the ${count} copies`;
  const text = `Delete ${copies} of Secret ${keySecret.name} once your keys are safe elsewhere: ${docsPath("day-after.md#the-copy-of-the-keys")}`;
  return [{ text, fix: [] }];
}

/** A part that could not be read must not look like a task that is done. */
function unreadParts(
  parts: readonly (Observed<unknown> | undefined)[],
  more: readonly string[] = [],
): OpenTask[] {
  const reasons = new Set([...parts.flatMap((one) => (one?.known === false ? one.why : [])), ...more]);
  if (reasons.size === 0) return [];
  const text = `This list may be incomplete, because a read has failed (${[...reasons].join("; ")}). Check what ${docsPath("day-after.md#what-is-still-to-do")} lists.`;
  return [{ text, fix: [] }];
}

/** A longer fix would push the other tasks off the screen. */
const MAX_FIX_LENGTH = 320;

/** Formats the tasks for a terminal. For a long fix, it refers to the report. */
export function taskLines(tasks: readonly OpenTask[], place: Place): string[] {
  if (tasks.length === 0) return [];
  const isLong = ({ fix, onScreen, showsFix }: OpenTask): boolean =>
    onScreen === undefined && showsFix !== true && remedyLines(fix, place).join("\n").length > MAX_FIX_LENGTH;
  const wrapped = (text: string): string[] => prose(clean(text, 1000), "  ");
  // The commands are indented further than the sentences between them.
  const fixLines = (fix: readonly RemedyPart[]): string[] =>
    fix.flatMap((part) =>
      typeof part === "string" ? wrapped(part) : remedyLines([part], place).map((line) => `  ${line}`),
    );
  const lines = tasks.flatMap((task) => {
    const instead = task.onScreen ?? (isLong(task) ? "The report has the fix." : undefined);
    const [first = "", ...rest] = wrapped(instead ? `${task.text} ${instead}` : task.text);
    return [`-${first.slice(1)}`, ...rest, ...(instead ? [] : fixLines(task.fix))];
  });
  const again = remedyLines(
    ["This writes the report, with the tasks that are left by then:", own("report")],
    place,
  );
  return ["", `${TASKS_TITLE}:`, ...lines, ...(tasks.some(isLong) ? again : [])];
}
