// Turns the events, container exit codes and log lines of a failing pod into the sentences that support a
// diagnosis.
import type { PodTrouble } from "../../server/podTrouble.ts";
import { valueOr } from "../read/observed.ts";
import type { StatusFacts } from "../read/readStatusFacts.ts";

export function troubleOf({ troubles }: StatusFacts, pod: string): PodTrouble | undefined {
  return valueOr(troubles, undefined)?.[pod];
}

export function evidenceOf(trouble: PodTrouble | undefined): string[] {
  if (trouble === undefined) return [];
  return [
    ...trouble.warnings.map((warning) => `Event of ${warning}`),
    ...trouble.failedContainers.map(
      ({ name, exitCode }) => `Container ${name} exited with code ${exitCode}.`,
    ),
    ...(trouble.log?.lines ?? []).map((line) => `Log: ${line}`),
  ];
}
