// Gives a command the time to undo a temporary change before a signal ends the process.
import { constants } from "node:os";
import { untilAborted } from "../../access/underLease.ts";
import { own } from "../../config/commands.ts";
import { EXIT } from "../../steps/runStep.ts";
import type { CommandContext } from "../commandContext.ts";

/** The signals that end a Node process, except those of its profiler and of a crash, which it cannot handle safely. */
const SIGNALS = [
  "SIGHUP",
  "SIGINT",
  "SIGQUIT",
  "SIGTERM",
  "SIGABRT",
  "SIGUSR2",
  "SIGALRM",
  "SIGVTALRM",
  "SIGXCPU",
  "SIGPWR",
  "SIGIO",
  "SIGSTKFLT",
  "SIGSYS",
  "SIGTRAP",
];
const CLEANUP_SECONDS = 60;

/**
 * Runs `work`. A signal aborts it, and so does an uncaught error, such as that of a write to a full disk. The process
 * then exits as soon as `work` has ended, with the code that a shell reports for that signal.
 */
export async function withSignals(
  log: CommandContext["log"],
  work: (signal: AbortSignal) => Promise<number>,
): Promise<number> {
  const interruption = new AbortController();
  let code: number = EXIT.unexpected;
  const exit = (): never => {
    log("A server may be sealed. The status shows what is left to do:", [own("status")]);
    process.exit(code);
  };
  const interrupt = (cause: NodeJS.Signals | Error): void => {
    // One Ctrl-C or hang-up often arrives twice, because npm or the shell passes it on.
    if (interruption.signal.aborted) return;
    if (typeof cause === "string") code = 128 + constants.signals[cause];
    interruption.abort();
    setTimeout(exit, CLEANUP_SECONDS * 1000);
    log(`\nInterrupted by ${String(cause)}. Cleaning up, for at most ${CLEANUP_SECONDS} s.`);
  };
  const events = [...SIGNALS, "uncaughtException"];
  for (const event of events) process.on(event, interrupt);
  try {
    return await work(interruption.signal);
  } finally {
    if (interruption.signal.aborted) exit();
    for (const event of events) process.off(event, interrupt);
  }
}

/** Returns a context that neither changes nor prints anything once `signal` is aborted. */
export function abortable(command: CommandContext, signal: AbortSignal): CommandContext {
  const log: CommandContext["log"] = (...message) => void (signal.aborted || command.log(...message));
  return {
    config: command.config,
    log,
    async readFacts() {
      signal.throwIfAborted();
      return command.readFacts();
    },
    withLease: (work) => command.withLease((ctx) => untilAborted({ ...ctx, log }, signal, work)),
  };
}
