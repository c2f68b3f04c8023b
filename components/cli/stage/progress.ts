// Pulumi's events, as the few lines that a person wants: one for each step, and what a step has to tell or ask.
import { stripVTControlCharacters } from "node:util";
import { at } from "../../cluster/fields";
import { clean } from "../../cluster/text";
import { STOPPED } from "../../gate/report";
import { prose, type Paint } from "../../gate/statusText";
import { BEGINS, NOTHING_TO_DO } from "../../run/step";
import { STEP_INPUT } from "../../run/stepInput";
import { failureIn, isFailureStart } from "../../run/stepOutput";
import { docsPath } from "../../config/commands";
import { OUTAGE_BEGINS, OUTAGE_ENDS } from "../../run/outageNotice";

export interface ProgressOutput {
  /** A line that stays. */
  line(text: string): void;
  /** How far the step at work has come; the next call replaces it. Undefined between steps. */
  working(text: string | undefined): void;
}

const COMMAND = "command:local:Command";
/** Messages that only say how far a step has come. */
const PROGRESS = /^(?:\d+ (?:of \d+ keys copied|entries read)|waiting for |probing |\S+ is restarted$)/;
export const FURTHER_SHARE = /\b[1-9]\d* of \d+ key shares are in(?!\. The key shares given before)/;
const SHARE_REQUEST = /^(.*): \d+ of \d+ key shares are in/;
/** What Pulumi adds to each failure. */
const NOISE = [STOPPED, "update failed", "preview failed", "an unhandled error occurred: Program exited"];
const MAX_TEXT = 15_000;

export class Progress {
  /** Why the run failed, each cause once. */
  readonly errors = new Set<string>();
  private step: { readonly id: string; readonly since: number; note: string } | undefined;
  private lastMessage: string | undefined;
  /** What the last request for key shares was about, if the last message was such a request. */
  private lastRequest: string | undefined;
  /** True if the last message was not shown. Its further lines are then left out, too. */
  private isSkipping = false;
  private isDown = false;
  /** True once a step has begun to print why it failed. Pulumi's error repeats that text, and it is shown from there. */
  private hasFailed = false;
  /** Step stop does the steps after it, too: Pulumi then finds those done, which is no news. */
  private readonly shown = new Set<string>();

  constructor(
    private readonly output: ProgressOutput,
    private readonly paint: Paint,
    private readonly now: () => number = () => performance.now(),
  ) {}

  /** Takes one line of Pulumi's event log. */
  take(json: string): void {
    const event = parsed(json);
    const begun = stepOf(at(event, "resourcePreEvent", "metadata"));
    if (begun !== undefined) this.begin(begun);
    if (stepOf(at(event, "resOutputsEvent", "metadata")) !== undefined) this.end("ok");
    if (stepOf(at(event, "resOpFailedEvent", "metadata")) !== undefined) this.end("FAILED");
    const diagnostic = at(event, "diagnosticEvent");
    const message = at(diagnostic, "message");
    if (typeof message !== "string") return;
    const text = stripVTControlCharacters(message)
      .replace(/<\{%.*?%\}>/g, "")
      .trimEnd();
    if (at(diagnostic, "severity") === "error") this.addError(text);
    else if (String(at(diagnostic, "urn")).includes(`$${COMMAND}::`))
      text.split("\n").forEach((line) => this.tell(line));
  }

  /** Shows the time of the step at work. */
  tick(): void {
    const { step } = this;
    this.output.working(step && `  ..  ${this.words(step)}${step.note && `  ${step.note}`}`);
  }

  /** Ends the line of the step at work. */
  end(result: "ok" | "FAILED" | "stopped"): void {
    const { step } = this;
    if (step === undefined) return;
    this.step = undefined;
    this.output.working(undefined);
    const mark = result === "ok" ? this.paint("good", "ok") : this.paint("bad", "!!");
    // Else a step that Pulumi runs again, such as stop, would look as if it had done its work once more.
    const remark = result !== "ok" ? `  ${result}` : step.note === NOTHING_TO_DO ? `  ${NOTHING_TO_DO}` : "";
    this.output.line(`  ${mark}  ${this.words(step)}${remark}`);
  }

  private begin(id: string): void {
    if (this.shown.has(id) || id.startsWith("passed-")) return;
    this.end("ok");
    this.shown.add(id);
    this.step = { id, since: this.now(), note: "" };
  }

  private words({ id, since }: { readonly id: string; readonly since: number }): string {
    return `${id.padEnd(20)} ${((this.now() - since) / 1000).toFixed(1).padStart(6)} s`;
  }

  private tell(raw: string): void {
    // A step's last line is its result, for machines.
    if (raw.startsWith('{"step":')) return;
    this.hasFailed ||= isFailureStart(raw);
    if (this.hasFailed) return;
    const line = clean(raw, MAX_TEXT);
    const [, id = "", message] = /^([a-z][-a-z0-9]*): (.*)$/.exec(line) ?? [];
    if (message === OUTAGE_BEGINS || message === OUTAGE_ENDS) return this.showOutage(message);
    // A line without the step's id continues the message before it: a remedy, a command, or values to copy.
    if (message !== undefined) this.isSkipping = !this.isNews(id, message);
    if (!this.isSkipping) for (const one of screenLines(message ?? line, "      ")) this.output.line(one);
  }

  /** Shows each change once, and without its remedy: the command ends with the status in any case. */
  private showOutage(message: string): void {
    const isDown = message === OUTAGE_BEGINS;
    if (isDown !== this.isDown) this.output.line(`      ${this.paint(isDown ? "bad" : "good", message)}`);
    this.isDown = isDown;
    this.isSkipping = true;
  }

  /** Updates the line of the running step. @returns true if the message also deserves lines of its own */
  private isNews(id: string, message: string): boolean {
    if (message === BEGINS) {
      this.begin(id);
      return false;
    }
    const isProgress = message === NOTHING_TO_DO || (PROGRESS.test(message) && this.step !== undefined);
    const shares = FURTHER_SHARE.exec(message)?.[0];
    if (this.step !== undefined) this.step.note = isProgress ? message : (shares ?? "");
    if (isProgress) return false;
    const request = SHARE_REQUEST.exec(message)?.[1];
    // After a further key share, the request and its command are on the screen already.
    const isRepeated = message === this.lastMessage || (shares !== undefined && request === this.lastRequest);
    this.lastMessage = message;
    this.lastRequest = request;
    return !isRepeated;
  }

  private addError(text: string): void {
    // A step that fails has said why in its last line; Pulumi puts all its output around that.
    const why = at(parsed(/\{"step":.*\}/.exec(text)?.[0] ?? ""), "why");
    const message = failureIn(text) ?? (typeof why === "string" ? why : text);
    if (!NOISE.some((noise) => message.startsWith(noise))) this.errors.add(message);
  }
}

/** The pages that explain these errors: each code's own place, and the help by symptom. */
export function helpLines(errors: readonly string[]): string[] {
  const codes = new Set([...errors.join("\n").matchAll(/\[([FHI]\d+)\]/g)].map(([, code = ""]) => code));
  return [
    ...[...codes].map((code) => `About ${code}: ${docsPath(`codes.md#${code.toLowerCase()}`)}`),
    `Help by symptom: ${docsPath("troubleshooting.md")}`,
  ];
}

/** A text for the screen. Sentences are wrapped. Indented lines are commands or text to copy, and stay whole. */
export function screenLines(text: string, indent = ""): string[] {
  return text.split("\n").flatMap((raw) => {
    const line = clean(raw, MAX_TEXT);
    return line.startsWith(" ") ? [indent + line] : prose(line, indent);
  });
}

/** The id of the step that an operation runs; undefined for other resources, and where nothing runs. */
function stepOf(operation: unknown): string | undefined {
  if (at(operation, "type") !== COMMAND || !["create", "update"].includes(String(at(operation, "op"))))
    return undefined;
  const id = at(parsed(String(at(operation, "new", "inputs", "environment", STEP_INPUT))), "step");
  return clean(typeof id === "string" ? id : (String(at(operation, "urn")).split("::").at(-1) ?? ""));
}

function parsed(json: string): unknown {
  try {
    return JSON.parse(json);
  } catch {
    return undefined;
  }
}
