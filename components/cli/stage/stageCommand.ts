import { join } from "node:path";
import type { JournalEntry } from "../../cluster/journal.ts";
import { STAGES } from "../../config/configSchema.ts";
import { MIGRATION_METHODS } from "../../config/migrationMethod.ts";
import { VERBOSE } from "../../gate/report.ts";
import { withLiveAccess, located } from "../../gate/read/liveAccess.ts";
import { deliveryInfo } from "../../release/deliveryInfo.ts";
import { isRolledBack, withNamedRollbackMode } from "../../run/state/rollbackProgress.ts";
import { readOpenTasks, type OpenTask } from "../../gate/status/openTasks.ts";
import { withFolderLock } from "./folderLock.ts";
import { lastScreen } from "./lastScreen.ts";
import { writeReport } from "../report/reportCommand.ts";
import { stackConfig, stackValues } from "../stackFile.ts";
import { liveStatus, readStatus } from "../statusCommand.ts";
import { askUser, discardTypedAhead, paintFor, print, printError, type Command } from "../terminal.ts";
import { PulumiLog, runOnScreen, runPulumi, type PulumiHooks, type PulumiResult } from "./loggedPulumi.ts";
import { helpLines, Progress, screenLines, type ProgressOutput } from "./progress.ts";
import { createProgressOutput } from "./progressOutput.ts";
import { runMultiStage } from "./multiStageRun.ts";
import { OPTIONS, parseStageArguments, USAGE, type StageArguments } from "./stageArguments.ts";
import { PLANS, type StageIo } from "./stageRun.ts";
import { TerminalWatch } from "./closedTerminal.ts";
import {
  isDeadLock,
  lockAdvice,
  parseLocks,
  recordedUpdates,
  recordUpdate,
  type StackLock,
} from "./stackLock.ts";
import { currentState } from "../../run/state/deriveState.ts";
import { copyStatusOf } from "../../cluster/copyContainer.ts";
import type { V1Pod } from "@kubernetes/client-node";
import { podsPath } from "../../cluster/paths.ts";
import { rehearsalCluster, rehearsalObstacle, rehearseLike } from "../localRehearsal.ts";
import { runOnCluster } from "../commandContext.ts";
import { readStatusFacts } from "../../gate/read/readStatusFacts.ts";
import { endOutage, stepsThatEndOutage, withSettings } from "./withoutStack.ts";
import { applyDecision } from "../decide.ts";
import { readJournalOf } from "../../run/state/releaseJournal.ts";
import { stepsForConfig } from "../../run/plan.ts";

type Env = Readonly<Record<string, string>>;

const LOGS = ".pulumi-logs";

export const stageCommand: Command = {
  usage: USAGE,
  options: OPTIONS,
  run(args) {
    const request = parseStageArguments(args);
    const all = { ...request, verbose: isVerbose(request.verbose) };
    const io = createStageIo(all.stage, all);
    return withFolderLock(all.stack, io, () => runMultiStage(all, io));
  },
};

export function isVerbose(byFlag: boolean): boolean {
  return byFlag || process.env[VERBOSE] === "1";
}

/**
 * Creates the real `StageIo` for one run, which uses the terminal, Pulumi and the cluster.
 * @param name the stage or the rollback. It becomes part of the log file's name.
 */
export function createStageIo(
  name: string,
  { stack, json, verbose }: Pick<StageArguments, "stack" | "json" | "verbose">,
): StageIo {
  const folder = process.cwd();
  const time = new Date().toISOString().replace(/\.\d+|[-:]/g, "");
  const log = new PulumiLog(join(LOGS, `${stack.replaceAll("/", ".")}-${name}-${time}.log`));
  const isQuiet = !json && !verbose;
  // With --json, standard output contains only the report, and all other text goes to standard error.
  const stream = json ? process.stderr : process.stdout;
  const show = json ? printError : print;
  const paint = paintFor(stream);
  let progress: Progress | undefined;
  let isInterrupted = false;
  let hasNamedLog = false;
  let lastError = "";
  /** The locks that have stopped the last Pulumi command. */
  let locks: readonly StackLock[] | undefined;
  const terminal = new TerminalWatch(PLANS);
  const start = (args: readonly string[], env: Env): Promise<PulumiResult> => {
    const isUpdate = args[0] === "up";
    const hooks: PulumiHooks = {
      onStart: ({ pid }) => void (isUpdate && pid !== undefined && recordUpdate(LOGS, pid)),
      onInterrupt() {
        progress?.end("stopped");
        if (isQuiet && !isInterrupted) show("Stopping. This takes a moment.");
        isInterrupted = true;
      },
    };
    if (!isQuiet) return runOnScreen(args, env, stream, hooks);
    if (!hasNamedLog) show(`Checking the cluster. Log: ${log.file}`);
    hasNamedLog = true;
    progress = new Progress(isUpdate ? createProgressOutput(stream) : NO_OUTPUT, paint, undefined, (step) =>
      isOfEarlierStage(folder, stack, step),
    );
    return log.run(args, env, progress, hooks);
  };
  const runOnce = async (args: readonly string[], env: Env): Promise<number> => {
    const { code, error } = await terminal.share((watcher) => start(args, { ...env, ...watcher }));
    lastError = error;
    locks = code === 0 ? undefined : parseLocks(error);
    return code;
  };
  const removeDeadLocks = async (env: Env): Promise<boolean> => {
    if (locks === undefined || locks.length === 0 || isInterrupted) return false;
    const journal = (await liveHistory(folder, stack)) ?? [];
    if (!locks.every((lock) => isDeadLock(lock, recordedUpdates(LOGS), journal))) return false;
    show("Removing Pulumi's lock, which a killed run on this machine has left.");
    const onInterrupt = () => void (isInterrupted = true);
    const cancel = ["cancel", "--stack", stack, "--yes", "--non-interactive"];
    return (await runPulumi(cancel, env, "ignore", { onInterrupt })) === 0 && !isInterrupted;
  };
  // A failure to print the status or to write the report is shown, but does not change the stage's result.
  const showFailureOnly = (work: () => Promise<void>) => work().catch((error: Error) => show(error.message));
  const requestsRollback = () => (tryRead(() => stackConfig(folder, stack).rollback) ?? false) !== false;
  const hasRolledBack = async () => {
    if (!requestsRollback()) return false;
    // If the cluster cannot be read, the preflight gate reports that later.
    const history = (await liveHistory(folder, stack)) ?? [];
    return isRolledBack(currentState(history), withNamedRollbackMode(stackConfig(folder, stack), history));
  };
  const configuredStage = () =>
    STAGES.find((one) => one === tryRead(() => stackValues(folder, stack)["stage"]));
  return {
    folder,
    hasTerminal: process.stdin.isTTY === true,
    isInterrupted: () => isInterrupted || terminal.closed.aborted,
    isLocked: () => locks !== undefined,
    show,
    print,
    ask: (question) => askUser(question, { hidden: false, signal: terminal.closed }),
    discardTypedAhead,
    rehearsalCluster,
    rehearsalObstacle: () => rehearsalObstacle(stack),
    rehearse: () => rehearseLike(stack),
    applyDecision: (decision) => applyDecision(decision, folder, stack),
    askHidden: (question) => askUser(question, { hidden: true, signal: terminal.closed }),
    async pulumi(args, env) {
      const code = await runOnce(args, env);
      return (await removeDeadLocks(env)) ? runOnce(args, env) : code;
    },
    showErrors() {
      if (locks !== undefined) return show(["", ...lockAdvice(locks, stack)].join("\n"));
      if (progress === undefined) return;
      if (isInterrupted) return show("The run was interrupted. The same command continues where it stopped.");
      const errors = progress.errors.size > 0 ? [...progress.errors] : [lastError];
      const errorLines = errors.flatMap((text) => screenLines(text));
      const help = progress.isWaiting
        ? []
        : [...helpLines(errors, progress.failedStep), `Pulumi's log: ${log.file}`];
      show(["", ...errorLines, ...help].join("\n"));
    },
    showStatus: (afterUpdate) =>
      showFailureOnly(async () => {
        const [status, history, tasks] = await Promise.all([
          liveStatus(folder, stack, afterUpdate),
          liveHistory(folder, stack),
          afterUpdate ? liveTasks(folder, stack) : [],
        ]);
        show(
          lastScreen(
            status,
            history,
            { name, afterUpdate, isWaiting: progress?.isWaiting === true, tasks },
            paint,
          ).join("\n"),
        );
      }),
    writeReport: () => showFailureOnly(async () => show(await writeReport(folder, stack, folder))),
    requestsRollback,
    isRolledBack: hasRolledBack,
    async readPosition() {
      const configured = configuredStage();
      if (configured === undefined || tryRead(() => stackConfig(folder, stack)) === undefined)
        return undefined;
      const rolledBack = await hasRolledBack();
      if (requestsRollback() && !rolledBack) return undefined;
      const { stages, servers } = await liveStatus(folder, stack);
      return { configured, isRolledBack: rolledBack, stages, servers };
    },
    async isDownInCutover() {
      if (isInterrupted) return false;
      const history = await liveHistory(folder, stack);
      if (history === undefined) return "unreadable";
      const { outage, last, step } = currentState(history);
      if (outage?.of !== "cutover") return false;
      const hasTimedOut = step("carry").failures.at(-1) === last;
      if (!hasTimedOut && (await isCopying(folder, stack))) return "copying";
      // Clients are waiting, and the rollback's gate proves the target.
      const config = stackConfig(folder, stack);
      return (
        (await withLiveAccess(config, (access) => readStatus(config, access, stack, true))).clients.served !==
        true
      );
    },
    async openOutage(settings, isUndo) {
      const config = tryRead(() => withSettings(stackConfig(folder, stack), settings));
      if (config === undefined) return undefined;
      const read = await withLiveAccess(config, (access) => readStatusFacts(config, access, () => true));
      const steps = stepsThatEndOutage(read.facts, read.config, isUndo);
      if (steps === undefined || steps === "unseal") return steps;
      if (steps.length === 0) return {};
      const words = { title: "Ending the outage of", failure: "The steps have stopped" };
      const invocation = { stack, config, step: "repair-command", ...words } as const;
      return {
        end: async () => (await runOnCluster(invocation, (command) => endOutage(command, steps))) === 0,
      };
    },
    canUndoAlone() {
      const config = stackConfig(folder, stack);
      const { carry } = config;
      if (MIGRATION_METHODS[carry].copiesEntries) return !deliveryInfo(config).userAppliesValues;
      throw new Error(
        `Nothing was done: --undo-on-failure only works if the config key carry is migrate, but it is ${carry}. Run the command without the flag.`,
      );
    },
    configuredStage,
  };
}

/** Returns true if the step belongs to a stage before the running one, which the stack's config names. */
function isOfEarlierStage(folder: string, stack: string, step: string): boolean {
  const config = tryRead(() => stackConfig(folder, stack));
  if (config === undefined) return false;
  const earlier: readonly string[] = STAGES.slice(0, STAGES.indexOf(config.stage));
  return stepsForConfig(config).some(({ id, stage }) => id === step && earlier.includes(stage));
}

/** Returns true while the first attempt of the copy runs. A pod that cannot start is not copying. */
async function isCopying(folder: string, stack: string): Promise<boolean> {
  const config = stackConfig(folder, stack);
  const path = `${podsPath(config.namespace)}/${config.release}-0`;
  const pod = await withLiveAccess(config, async ({ kube }) =>
    kube?.find<V1Pod>(path).catch(() => undefined),
  );
  const copy = copyStatusOf(pod);
  return copy?.state?.running !== undefined && copy.restartCount === 0;
}

/** Reads all journal entries. Returns undefined if the cluster cannot be read. */
function liveHistory(folder: string, stack: string): Promise<readonly JournalEntry[] | undefined> {
  const config = stackConfig(folder, stack);
  return withLiveAccess(config, async ({ kube }) =>
    kube === undefined
      ? undefined
      : await readJournalOf(kube, await located(config, { kube })).catch(() => undefined),
  );
}

function liveTasks(folder: string, stack: string): Promise<OpenTask[]> {
  const config = stackConfig(folder, stack);
  return withLiveAccess(config, async (access) => readOpenTasks(await located(config, access), access));
}

/**
 * Returns undefined if `read` throws. It is used for errors that Pulumi reports better later, such as a
 * missing stack file.
 */
function tryRead<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}

const NO_OUTPUT: ProgressOutput = { line: () => undefined, showRunningStep: () => undefined };
