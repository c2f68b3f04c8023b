// Pulumi's events, as the few lines that a person wants: one for each step, and what a step has to tell or ask.
import { stripVTControlCharacters } from "node:util";
import { at } from "../../cluster/fields";
import { clean } from "../../cluster/text";
import { withPagePaths } from "../../config/commands";
import { STOPPED } from "../../gate/report";
import { prose, type Paint } from "../../gate/statusText";
import { BEGINS, NOTHING_TO_DO } from "../../run/step";
import { STEP_INPUT } from "../../run/stepInput";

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
/** What Pulumi adds to each failure. */
const NOISE = [STOPPED, "update failed", "preview failed", "an unhandled error occurred: Program exited"];
const MAX_TEXT = 15_000;

export class Progress {
  /** Why the run failed, each cause once. */
  readonly errors = new Set<string>();
  private step: { readonly id: string; readonly since: number; note: string } | undefined;
  private lastLine: string | undefined;
  private lastMessage: string | undefined;
  /** Step stop does the steps after it, too: Pulumi then finds those done, which is no news. */
  private readonly shown = new Set<string>();

  /** @param filled gives the commands in a message this user's context and stack */
  constructor(
    private readonly output: ProgressOutput,
    private readonly paint: Paint,
    private readonly filled: (text: string) => string,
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
    const line = clean(raw, MAX_TEXT);
    const [, id = "", message] = /^([a-z][-a-z0-9]*): (.*)$/.exec(line) ?? [];
    if (message === BEGINS) return this.begin(id);
    if (message === NOTHING_TO_DO) return void (this.step && (this.step.note = message));
    // A further line of a message, such as values to copy.
    if (message === undefined) return this.output.line(line);
    if (PROGRESS.test(message) && this.step !== undefined) return void (this.step.note = message);
    // Key holders have their own names for the context.
    const isForOthers = message.includes(" exec -it ");
    const lines = messageLines(isForOthers ? withPagePaths(message) : this.filled(message), "      ");
    const shares = FURTHER_SHARE.exec(message)?.[0];
    if (this.step !== undefined) this.step.note = shares ?? "";
    // The request with its command is on the screen already.
    if (shares !== undefined && lines.at(-1) === this.lastLine) return;
    if (message === this.lastMessage) return;
    this.lastMessage = message;
    this.lastLine = lines.at(-1);
    for (const one of lines) this.output.line(one);
  }

  private addError(text: string): void {
    // A step that fails has said why in its last line; Pulumi puts all its output around that.
    const why = at(parsed(/\{"step":.*\}/.exec(text)?.[0] ?? ""), "why");
    const message = typeof why === "string" ? why : text;
    if (!NOISE.some((noise) => message.startsWith(noise))) this.errors.add(message);
  }
}

/** The pages that explain these errors: each code's own place, and the help by symptom. */
export function helpLines(errors: readonly string[]): string[] {
  const codes = new Set([...errors.join("\n").matchAll(/\[([FHI]\d+)\]/g)].map(([, code = ""]) => code));
  return [
    ...[...codes].map((code) => `About ${code}: docs/codes.md#${code.toLowerCase()}`),
    "Help by symptom: docs/troubleshooting.md",
  ];
}

/** A command that ends a message stands alone on its line. A message with a command inside is not wrapped. */
export function messageLines(message: string, indent = ""): string[] {
  const [, text = message, command] = /^(.*?:) (kubectl \S.*)$/.exec(message) ?? [];
  const isWhole = command === undefined || /[.,;] [A-Za-z]/.test(command.replace(/".*"/, ""));
  if (!isWhole) return [...prose(text, indent), `${indent}  ${command}`];
  return /\b(?:kubectl|pulumi|helm|flux|bao|git) [-a-z]/.test(message)
    ? [indent + message]
    : prose(message, indent);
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
