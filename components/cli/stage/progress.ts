// Turns Pulumi's events into the progress display: one line for each step, plus the step's messages and
// requests to the user.
import { stripVTControlCharacters } from "node:util";
import { at } from "../../cluster/fields.ts";
import { clean } from "../../text/text.ts";
import { STOPPED } from "../../gate/report.ts";
import { prose, type Paint } from "../../text/prose.ts";
import { STEP_INPUT } from "../../run/stepInput.ts";
import {
  formatShareCount,
  isFurtherShare,
  MAX_EVENT_TEXT,
  parseEvents,
  removeEvents,
  type StepEvent,
} from "../../run/stepEvents.ts";
import { docsPath } from "../../config/commands.ts";
import { LONGEST_TITLE, stepTitle } from "../../run/stepTitles.ts";
import { lineOf } from "../../cluster/stepIds.ts";
import { isPassedStep } from "../../run/plan.ts";

export interface ProgressOutput {
  /** Prints a permanent line. */
  line(text: string): void;
  /**
   * Shows the running step, and below it how far the step has come, until the next call replaces both. `text`
   * is undefined between steps.
   */
  showRunningStep(text: string | undefined): void;
}

const COMMAND = "command:local:Command";
/** Generic errors that accompany a failure, and add nothing to its real cause. */
const NOISE = [
  STOPPED,
  "update failed",
  "preview failed",
  "an unhandled error occurred: Program exited",
  // After a failed step, Pulumi reports this for each resource that the update plan would have deleted.
  "expected resource operations for urn:",
];

interface RunningStep {
  readonly id: string;
  readonly since: number;
  /** The text below the step's line, while it runs. */
  note: string;
  /** The text that stays on the step's line if it succeeds. */
  remark?: string;
  isSkipped?: boolean;
}

export class Progress {
  /** The reasons why the run failed, without duplicates. */
  readonly errors = new Set<string>();
  /** True if the run has ended because a step is still waiting for the user. */
  isWaiting = false;
  /** The id of the step that has failed. */
  failedStep: string | undefined;
  private step: RunningStep | undefined;
  /** The last event that was neither progress nor a detail. */
  private lastMessage: StepEvent | undefined;
  /** True if the last message was not shown. Its details are then left out, too. */
  private isSkipping = false;
  private isDown = false;
  /**
   * The steps that already have a line. Step stop also runs the steps that follow it. When Pulumi reaches
   * those steps later, they are already done, and are not shown again.
   */
  private readonly shown = new Set<string>();
  private readonly output: ProgressOutput;
  private readonly paint: Paint;
  private readonly now: () => number;
  /** Such a step gets a line only if it has work to do. A new stack or program looks at all of them again. */
  private readonly isOfEarlierStage: (step: string) => boolean;

  constructor(
    output: ProgressOutput,
    paint: Paint,
    now: () => number = () => performance.now(),
    isOfEarlierStage: (step: string) => boolean = () => false,
  ) {
    this.output = output;
    this.paint = paint;
    this.now = now;
    this.isOfEarlierStage = isOfEarlierStage;
  }

  /** Processes one line of Pulumi's event log. */
  handleEventLine(json: string): void {
    const event = tryParseJson(json);
    const begun = findStepId(at(event, "resourcePreEvent", "metadata"));
    if (begun !== undefined) this.begin(begun);
    if (findStepId(at(event, "resOutputsEvent", "metadata")) !== undefined) this.end("ok");
    if (findStepId(at(event, "resOpFailedEvent", "metadata")) !== undefined)
      this.end(this.isWaiting ? "waiting" : "FAILED");
    const diagnostic = at(event, "diagnosticEvent");
    const message = at(diagnostic, "message");
    if (typeof message !== "string") return;
    const text = stripVTControlCharacters(message)
      .replace(/<\{%.*?%\}>/g, "")
      .trimEnd();
    if (at(diagnostic, "severity") === "error") this.addError(text);
    else if (String(at(diagnostic, "urn")).includes(`$${COMMAND}::`))
      parseEvents(text).forEach((one) => this.handle(one));
  }

  /** Refreshes the elapsed time of the running step. */
  tick(): void {
    const { step } = this;
    this.output.showRunningStep(
      step && `  ..  ${this.formatStep(step)}${step.note && `\n      ${step.note}`}`,
    );
  }

  /** Prints the final line of the running step, with its result. */
  end(result: "ok" | "FAILED" | "stopped" | "waiting"): void {
    const { step } = this;
    if (step === undefined) return;
    this.step = undefined;
    if (result === "FAILED") this.failedStep = step.id;
    this.output.showRunningStep(undefined);
    if (result === "ok" && step.isSkipped === true) return;
    const mark =
      result === "ok" ? this.paint("good", "ok") : result === "waiting" ? ".." : this.paint("bad", "!!");
    // Without the remark, a step that Pulumi runs again, such as step stop, would look as if it had repeated
    // its work.
    const remark = result === "ok" ? step.remark : result;
    this.output.line(`  ${mark}  ${this.formatStep(step)}${remark === undefined ? "" : `  ${remark}`}`);
  }

  private begin(id: string): void {
    if (this.shown.has(id) || isPassedStep(id)) return;
    this.end("ok");
    this.shown.add(id);
    this.step = { id, since: this.now(), note: "" };
  }

  private formatStep({ id, since }: { readonly id: string; readonly since: number }): string {
    return `${stepTitle(id).padEnd(LONGEST_TITLE)} ${((this.now() - since) / 1000).toFixed(1).padStart(6)} s`;
  }

  private handle(event: StepEvent): void {
    if (event.type !== "detail") this.isSkipping = !this.update(event);
    if (!this.isSkipping) for (const line of screenLines(event.text, "      ")) this.output.line(line);
  }

  /** Updates the line of the running step. @returns true if the event's text also gets lines of its own */
  private update(event: StepEvent): boolean {
    const { step } = this;
    switch (event.type) {
      case "begin":
        this.begin(event.step);
        return false;
      case "outage":
        // Each change is shown once, and without its remedy, because the command ends with the status in any case.
        if (event.isDown !== this.isDown)
          this.output.line(`      ${this.paint(event.isDown ? "bad" : "good", clean(event.text))}`);
        this.isDown = event.isDown;
        if (step !== undefined) step.note = "";
        return false;
      case "failure":
        this.isWaiting = event.isWaiting === true;
        // Pulumi's error repeats the step's output, and the failure is taken from there.
        return false;
      case "nothing-to-do":
        if (step === undefined) return false;
        step.remark = clean(event.text);
        step.isSkipped ||= this.isOfEarlierStage(step.id);
        return false;
      case "skipped":
        if (step !== undefined) step.isSkipped = true;
        return false;
      case "note":
        return false;
      case "progress":
        if (step !== undefined) step.note = clean(event.text);
        return step === undefined;
      default:
        return this.isNewMessage(event);
    }
  }

  private isNewMessage(event: StepEvent): boolean {
    const last = this.lastMessage;
    this.lastMessage = event;
    const isFurther = event.type === "key-shares" && isFurtherShare(event);
    if (this.step !== undefined) this.step.note = isFurther ? formatShareCount(event) : "";
    // After a further key share, the request and its command are on the screen already.
    if (isFurther && last?.type === "key-shares" && last.target === event.target) return false;
    return event.text !== last?.text;
  }

  /** Pulumi's error for a failed step contains all of the step's output. Only the step's own reason is kept. */
  private addError(output: string): void {
    const events = parseEvents(output);
    const failure = events.findIndex(({ type }) => type === "failure");
    const lines = failure < 0 ? [removeEvents(output)] : events.slice(failure).map(({ text }) => text);
    const message = lines.join("\n");
    if (!NOISE.some((noise) => message.startsWith(noise))) this.errors.add(message);
  }
}

/**
 * Returns pointers to the manual for these errors: one for the step that has failed, one for each hazard code in
 * them, and one to the troubleshooting page.
 */
export function helpLines(errors: readonly string[], step?: string): string[] {
  const codes = new Set([...errors.join("\n").matchAll(/\[([FHI]\d+)\]/g)].map(([, code = ""]) => code));
  const anchor = step && lineOf(step).toLowerCase();
  return [
    ...(anchor === undefined ? [] : [`About this step: ${docsPath(`steps.md#${anchor}`)}`]),
    ...[...codes].map((code) => `About ${code}: ${docsPath(`codes.md#${code.toLowerCase()}`)}`),
    `Help by symptom: ${docsPath("troubleshooting.md")}`,
  ];
}

/**
 * Formats a text for the screen. Sentences are wrapped. Indented lines are commands or text to copy, and are
 * never wrapped.
 */
export function screenLines(text: string, indent = ""): string[] {
  return text.split("\n").flatMap((raw) => {
    const line = clean(raw, MAX_EVENT_TEXT);
    return line.startsWith(" ") ? [indent + line] : prose(line, indent);
  });
}

/**
 * Returns the id of the step that a Pulumi resource operation runs. Returns undefined if the resource is not
 * a step, or if the operation is neither a create nor an update.
 */
function findStepId(operation: unknown): string | undefined {
  if (at(operation, "type") !== COMMAND || !["create", "update"].includes(String(at(operation, "op"))))
    return undefined;
  const id = at(tryParseJson(String(at(operation, "new", "inputs", "environment", STEP_INPUT))), "step");
  return clean(typeof id === "string" ? id : (String(at(operation, "urn")).split("::").at(-1) ?? ""));
}

function tryParseJson(json: string): unknown {
  try {
    return JSON.parse(json);
  } catch {
    return undefined;
  }
}
