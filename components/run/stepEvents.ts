// The events with which a step reports its progress to the `stage` command.
//
// A step always writes readable text to standard error, which is what plain `pulumi up` shows. The `stage` command also
// sets STEP_EVENTS, and the step then writes each message a second time, as one line of JSON. The command builds its
// screen from those lines alone, so the wording of a message has no effect on how it is displayed.
import { z } from "zod";
import { clean } from "../text/text.ts";

/** The environment variable that turns the events on, with the value "1". Steps inherit it from Pulumi. */
export const STEP_EVENTS = "OPENBAO_MIGRATION_EVENTS";

const PREFIX = "@event ";
/**
 * The maximum length of an event's text, in characters. Even with JSON's escapes, a line stays below the 64
 * KiB that Pulumi's command plugin can read.
 */
export const MAX_EVENT_TEXT = 15_000;

const messageKind = z.discriminatedUnion("type", [
  /** A message that stays on the screen. */
  z.object({ type: z.literal("message") }),
  /** Background that only Pulumi's log and --verbose show. */
  z.object({ type: z.literal("note") }),
  /** The step does not apply to this migration, so the screen must not list it as done. */
  z.object({ type: z.literal("skipped") }),
  /** How far the step has come. The next message replaces it. */
  z.object({ type: z.literal("progress") }),
  /** The step has found its work done, and has changed nothing. */
  z.object({ type: z.literal("nothing-to-do") }),
  /** The step begins inside the process of another step, so Pulumi reports no operation for it. */
  z.object({ type: z.literal("begin") }),
  z.object({ type: z.literal("outage"), isDown: z.boolean() }),
  /** A request to the key holders. */
  z.object({
    type: z.literal("key-shares"),
    /** What the shares are for: the name of a pod, or the check of a new key. */
    target: z.string(),
    received: z.number(),
    needed: z.number(),
    /** True if the server has discarded the shares that it had received, so that all of them are needed again. */
    wasReset: z.boolean(),
  }),
  /** Why the step has refused to act, has failed, or is still waiting for the user. This is its last message. */
  z.object({ type: z.literal("failure"), isWaiting: z.boolean().optional() }),
  /** A further line of the message before it: a sentence of its remedy, a command, or text to copy. */
  z.object({ type: z.literal("detail") }),
]);
const stepEvent = z.intersection(messageKind, z.object({ step: z.string(), text: z.string() }));

/** What a message means. It decides how the `stage` command displays the message. */
export type MessageKind = Readonly<z.infer<typeof messageKind>>;
export type StepEvent = Readonly<z.infer<typeof stepEvent>>;
export type KeyShareRequest = Extract<MessageKind, { type: "key-shares" }>;

export const MESSAGE: MessageKind = { type: "message" };
export const NOTE: MessageKind = { type: "note" };
export const SKIPPED: MessageKind = { type: "skipped" };
export const PROGRESS: MessageKind = { type: "progress" };

/** Returns the lines of JSON for one message: an event of `kind` for its first line, and a detail for each further line. */
export function formatEvents(step: string, kind: MessageKind, text: string): string[] {
  return text.split("\n").map((line, index) => {
    const event = { ...(index === 0 ? kind : { type: "detail" }), step, text: clean(line, MAX_EVENT_TEXT) };
    return `${PREFIX}${JSON.stringify(event)}`;
  });
}

/** Indents each line that looks like an event, so that text from a server's log or a user's values cannot pose as one. */
export function escapeEventLines(text: string): string {
  return text.replace(new RegExp(`^${PREFIX}`, "gm"), ` ${PREFIX}`);
}

/** Returns the events in a step's output, and ignores all other lines. */
export function parseEvents(output: string): StepEvent[] {
  return output.split("\n").flatMap((line) => {
    if (!line.startsWith(PREFIX)) return [];
    try {
      return [stepEvent.parse(JSON.parse(line.slice(PREFIX.length)))];
    } catch {
      // A step that is killed can leave half a line.
      return [];
    }
  });
}

/** Returns the output without its events. */
export function removeEvents(output: string): string {
  return output.replace(new RegExp(`^ *${PREFIX}.*\\n?`, "gm"), "");
}

/** Returns a short form of a request, such as "1 of 3 key shares received". */
export function formatShareCount({ received, needed }: Pick<KeyShareRequest, "received" | "needed">): string {
  return `${received} of ${needed} key shares received`;
}

/** Returns true if a request only reports one more share, so that the instructions need not be repeated. */
export function isFurtherShare(request: KeyShareRequest): boolean {
  return request.received > 0 && !request.wasReset;
}
