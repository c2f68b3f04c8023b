import { at, booleanAt, labelsAt, listAt, nameOf, textAt, textsAt } from "../../../cluster/fields.ts";
import { FIELD_MANAGER } from "../../../cluster/kubeClient.ts";

/** The facts about a Job or CronJob that the checks need, such as whether it is still active. */
export interface JobView {
  readonly name: string;
  readonly active: boolean;
  /** True when a container's command or arguments take a Raft snapshot. */
  readonly takesSnapshots: boolean;
  /** For a CronJob, the time of its last successful run according to its status (RFC 3339). */
  readonly lastSuccess?: string;
  /** True if this program created the Job. */
  readonly ours: boolean;
}

/** Extracts the facts from a Job, or from the job template of a CronJob. */
export function jobView(object: unknown): JobView {
  const spec = at(object, "spec", "jobTemplate", "spec") ?? at(object, "spec");
  const pod = at(spec, "template", "spec");
  const containers = [...listAt(pod, "initContainers"), ...listAt(pod, "containers")];
  const finished = listAt(object, "status", "conditions").some(
    (one) => ["Complete", "Failed"].includes(textAt(one, "type") ?? "") && textAt(one, "status") === "True",
  );
  const lines = containers.map(commandLine);
  return {
    name: nameOf(object),
    active: !finished && booleanAt(object, "spec", "suspend") !== true,
    takesSnapshots: lines.some(takesSnapshot),
    lastSuccess: textAt(object, "status", "lastSuccessfulTime"),
    ours: labelsAt(object, "metadata", "labels")["app.kubernetes.io/managed-by"] === FIELD_MANAGER,
  };
}

export function takesSnapshot(line: string): boolean {
  return /\braft\s+snapshot\s+save\b|\bstorage\/raft\/snapshot\b/.test(line);
}

/**
 * Joins a container's command and arguments into one line, so that a shell script and an argv list can be
 * searched with the same patterns.
 */
export function commandLine(container: unknown): string {
  const words = [...textsAt(container, "command"), ...textsAt(container, "args")];
  return words
    .map((word) => word.slice(0, 65_536))
    .join(" ")
    .replace(/\\\r?\n/g, " ");
}
