// Finds the cause of a failed stage in its output. The remedies there are left out: their commands are for the stack dev,
// which exists only in the run's folder, so that the user could not type them.
import { clean } from "../../components/cluster/text";
import { STOPPED } from "../../components/gate/report";
import { errorLines } from "./errorLines";

const MAX_TEXT = 1500;
const MAX_ERRORS = 3;

const FAILED_STEP = /\{"step":"([-\w]+)","result":"(failed|refused)","why":("(?:[^"\\]|\\.)*")/g;
const FINDINGS = /Fix these first:\n([^]*?)(?:\n *\n|$)/;
/** What follows the cause within one finding. */
const AFTER_CAUSE = /\n *(?:If you ignore it|To fix it)\b[^]*/;
/** Pulumi adds these to every failure. */
const GENERIC = [STOPPED, "update failed", "preview failed", "an unhandled error occurred"];

/** One line for each cause: the reason of the step that failed, else the gate's findings, else Pulumi's errors. */
export function failureCauses(output: string): string[] {
  const causes = [stepReasons, findings, pulumiErrors]
    .map((find) => find(output))
    .find(({ length }) => length > 0);
  return [...new Set(causes)].map((cause) => clean(cause.replace(/\s+/g, " ").trim(), MAX_TEXT));
}

function stepReasons(output: string): string[] {
  return [...output.matchAll(FAILED_STEP)].map(
    ([, step, result, why = '""']) =>
      `Step ${step} ${result === "failed" ? "failed" : "refused to act"}: ${String(JSON.parse(why))}`,
  );
}

function findings(output: string): string[] {
  const section = FINDINGS.exec(output)?.[1] ?? "";
  // Only a dash at the indentation of the first finding begins another one: a remedy may contain a YAML list.
  const indent = /^ */.exec(section)?.[0] ?? "";
  return `\n${section}`
    .split(`\n${indent}- `)
    .slice(1)
    .map((finding) => {
      // The cause's own lines are indented by two spaces, and the sentences about it by four.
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
