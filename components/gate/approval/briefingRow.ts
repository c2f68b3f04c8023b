// The form of the summary that the user confirms.
import { prose } from "../../text/prose.ts";

export interface Briefing {
  readonly lines: readonly string[];
  /** Those of the lines that are about the mounts, the outage and the rollback. */
  readonly outage?: readonly string[];
  /**
   * The start of the confirmation question, such as "Stop the server of". The caller appends the context,
   * namespace and release.
   */
  readonly question: string;
}

/** Formats one row of the briefing's table, such as "Outage". Returns no lines if `text` is undefined. */
export function briefingRow(name: string, text: string | undefined): string[] {
  if (text === undefined) return [];
  const indent = " ".repeat(14);
  const [first = "", ...more] = prose(text, indent);
  return [`  ${name.padEnd(12)}${first.trimStart()}`, ...more];
}
