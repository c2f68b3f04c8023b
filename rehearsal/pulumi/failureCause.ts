// Extracts the cause of a failed stage from its output. Remedies are left out, because their commands refer
// to the stack dev, which exists only in the run's folder, so the user could not run them.
import { clean } from "../../components/text/text.ts";
import { STOPPED } from "../../components/gate/report.ts";
import { errorLines } from "./errorLines.ts";

const MAX_TEXT = 1500;
const MAX_ERRORS = 3;

const FAILED_STEP = /\{"step":"([-\w]+)","result":"(failed|refused|waiting)","why":("(?:[^"\\]|\\.)*")/g;
const FINDINGS = /Fix these first:\n([^]*?)(?:\n *\n|$)/;
/**
 * Matches the consequence and the remedy, which follow the cause within one finding of the preflight checks.
 */
const AFTER_CAUSE = /\n *(?:If you ignore it|To fix it)\b[^]*/;
/** Messages that accompany every failure, and therefore explain nothing. */
const GENERIC = [STOPPED, "update failed", "preview failed", "an unhandled error occurred"];

/**
 * Returns one line for each cause of the failure. It prefers the reason of a failed step, then the findings
 * of the preflight checks, and then Pulumi's own errors.
 */
export function failureCauses(output: string): string[] {
  const causes = [stepReasons, findings, pulumiErrors]
    .map((find) => find(output))
    .find(({ length }) => length > 0);
  return [...new Set(causes)].map((cause) => clean(cause.replace(/\s+/g, " ").trim(), MAX_TEXT));
}

function stepReasons(output: string): string[] {
  return [...output.matchAll(FAILED_STEP)].map(
    ([, step, result, why = '""']) =>
      `Step ${step} ${result === "refused" ? "refused to act" : "failed"}: ${String(JSON.parse(why))}`,
  );
}

function findings(output: string): string[] {
  const section = FINDINGS.exec(output)?.[1] ?? "";
  // A remedy may contain a YAML list, so only a dash with the same indentation as the first finding starts a
  // new finding.
  const indent = /^ */.exec(section)?.[0] ?? "";
  return `\n${section}`
    .split(`\n${indent}- `)
    .slice(1)
    .map((finding) => {
      // Continuation lines of the cause are indented by two spaces. The first line that is indented by four
      // starts a new sentence.
      const text = finding.replace(AFTER_CAUSE, "").replace(new RegExp(`\\.?\\n${indent} {4}`), ". ");
      return `The gate found: ${text}`;
    });
}

function pulumiErrors(output: string): string[] {
  const errors = errorLines(output).filter(
    (line) => /error:/i.test(line) && !GENERIC.some((text) => line.includes(text)),
  );
  return errors.slice(0, MAX_ERRORS);
}
