// The text that a step writes to standard error. The step runner writes it, and the `stage` command reads it back.
import { cutLines } from "../cluster/text";
import { own, type Place } from "../config/commands";
import { remedyLines, type Remedy } from "../config/remedy";

/** Environment variable with the name of the stack. A step uses it only in the commands that it prints. */
export const STEP_STACK = "OPENBAO_MIGRATION_STACK";

/** How a step that did not succeed has ended. */
export type Failure = "refused" | "failed";

const HOW_TO_CONTINUE = "To see whether OpenBao is available, and what to run next:";

/** A message and its remedy. Lines that begin with a space are commands or text to copy, and must not be wrapped. */
export function messageText(message: string, remedy: Remedy, place: Place): string {
  return cutLines([message, ...remedyLines(remedy, place)].join("\n"));
}

/** The last message of a step that did not succeed. It is the only one that says how to continue. */
export function failureText(
  step: string,
  failure: Failure,
  why: string,
  remedy: Remedy,
  place: Place,
): string {
  const ending = remedyLines([HOW_TO_CONTINUE, own("status")], place);
  return [messageText(`${step}: ${failure}: ${why}`, remedy, place), ...ending].join("\n");
}

const FAILURE_START = /^[a-z][-a-z0-9]*: (?:refused|failed): /m;

export function isFailureStart(line: string): boolean {
  return FAILURE_START.test(line);
}

/** The reason and the remedy that `failureText` wrote into a step's output, without the advice on how to continue. */
export function failureIn(output: string): string | undefined {
  const start = FAILURE_START.exec(output);
  if (start === null) return undefined;
  const [text = ""] = output.slice(start.index + start[0].length).split(HOW_TO_CONTINUE);
  // Pulumi merges standard output into the same text, so the step's JSON line can be anywhere in it.
  return text.replace(/^\{"step":.*\n?/m, "").trimEnd();
}
