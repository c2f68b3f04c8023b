import { mustHold, CLUSTER_FAULT_RECORDS, type ClusterFault } from "./clusterFault.ts";

interface EndedRun {
  readonly code: number;
  readonly output: string;
}

/**
 * Returns what is wrong with the outcome of a run that reached a cluster fault, or undefined if it is right.
 */
export function wrongOutcome(what: ClusterFault, run: EndedRun, step?: string): string | undefined {
  if (run.code === 0) return mustHold(what, step) ? "the run claims success, and it must hold" : undefined;
  return withoutReason(run, CLUSTER_FAULT_RECORDS[what].says);
}

/**
 * Returns an error message if a run failed without giving a reason.
 * @param says what the output must contain. @default a code, a timeout that names what it waited for, a
 * step's own reason, or a finding of the gate
 */
export function withoutReason(
  { code, output }: EndedRun,
  says = /\[[FIH]\d+\]|waited \d+ s for \S|\\?"why\\?":\s*\\?"[^"\\]|^\s*(?:FAIL|UNKNOWN) {2,}\S/m,
): string | undefined {
  if (code === 0 || says.test(output)) return undefined;
  return `the run ended with ${code}, and no line says why in words:\n${output.slice(-1500)}`;
}
