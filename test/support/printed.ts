import assert from "node:assert/strict";
import type { Place } from "../../components/config/commands.ts";
import { remedyOf, remedyText, type Remedy } from "../../components/config/remedy.ts";
import { messageText } from "../../components/run/stepOutput.ts";
import type { AnyContext } from "../../components/run/step.ts";

/** The user for whom the tests print commands. */
export const PLACE: Place = { stack: "prod", context: "eu", namespace: "openbao", installed: false };

/** An error's message and its remedy, as a step prints them; or a remedy alone, without a context. */
export function printed(error: unknown): string {
  if (typeof error === "string" || Array.isArray(error))
    return remedyText(error as Remedy, { ...PLACE, context: undefined });
  return messageText((error as Error).message, remedyOf(error), PLACE);
}

/** For `assert.rejects` and `assert.throws`: the printed error matches all these patterns. */
export function prints(...patterns: RegExp[]): (error: unknown) => true {
  return (error) => {
    for (const pattern of patterns) assert.match(printed(error), pattern);
    return true;
  };
}

/** A step's `log` that collects each message with its remedy, as it is printed. */
export function logTo(messages: string[]): AnyContext["log"] {
  return (message, remedy = []) => void messages.push(messageText(message, remedy, PLACE));
}
