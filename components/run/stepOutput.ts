// Formats what a step writes to standard error.
import { cutLines } from "../text/text.ts";
import { own, type Place } from "../config/commands.ts";
import { remedyLines, type Remedy } from "../config/remedy.ts";
import { escapeEventLines, formatEvents, type MessageKind } from "./stepEvents.ts";

/** Environment variable with the name of the stack. A step uses it only in the commands that it prints. */
export const STEP_STACK = "OPENBAO_MIGRATION_STACK";

/** How a step that did not succeed has ended. */
export type Failure = "refused" | "failed" | "waiting";

const HOW_TO_CONTINUE = "To see whether OpenBao is available, and what to run next:";

/**
 * Formats a message and its remedy. Lines that begin with a space are commands or text to copy, and must not
 * be wrapped.
 */
export function messageText(message: string, remedy: Remedy, place: Place): string {
  return cutLines([message, ...remedyLines(remedy, place)].join("\n"));
}

/** Writes the messages of steps as readable text, and also as events if `withEvents` is true. */
export class StepOutput {
  private readonly write: (text: string) => void;
  private readonly withEvents: boolean;

  constructor(write: (text: string) => void, withEvents: boolean) {
    this.write = write;
    this.withEvents = withEvents;
  }

  /**
   * Writes one message of a step.
   * @param text the message and its remedy, from `messageText`
   */
  message(step: string, kind: MessageKind, text: string): void {
    this.emit(step, kind, text, `${step}: ${text}`);
  }

  /**
   * Writes the last message of a step that did not succeed. Only its readable form says how to continue, because the
   * `stage` command ends with the status in any case.
   */
  failure(step: string, failure: Failure, text: string, place: Place): void {
    const ending = remedyLines([HOW_TO_CONTINUE, own("status")], place);
    this.emit(
      step,
      { type: "failure", ...(failure === "waiting" && { isWaiting: true }) },
      text,
      [`${step}: ${failure}: ${text}`, ...ending].join("\n"),
    );
  }

  private emit(step: string, kind: MessageKind, text: string, readable: string): void {
    const events = this.withEvents ? formatEvents(step, kind, text) : [];
    this.write(`${[escapeEventLines(readable), ...events].join("\n")}\n`);
  }
}
