// What Kubernetes knows about a pod that does not work, as the sentences of a finding.
import type { PodTrouble } from "../../server/podTrouble";
import { valueOr } from "../read/observed";
import type { StatusFacts } from "../read/readStatusFacts";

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
