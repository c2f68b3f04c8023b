import { at, booleanAt, labelsAt, listAt, nameOf, textAt, textsAt } from "../../cluster/fields";

/** A Job, and whether it can still write. */
export interface JobView {
  readonly name: string;
  readonly active: boolean;
  readonly images: readonly string[];
  /** True when a container's command or arguments run `operator init`. */
  readonly initialises: boolean;
  /** True when a container's command or arguments take a Raft snapshot. */
  readonly takesSnapshots: boolean;
  /** Last success of a CronJob, as its status says; RFC 3339. */
  readonly lastSuccess?: string;
  /** True when this program made it. */
  readonly ours: boolean;
}

/** A Job, or a CronJob's template of one. */
export function jobView(object: unknown, ourManager: string): JobView {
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
    images: containers.map((one) => textAt(one, "image") ?? ""),
    initialises: lines.some(runsInit),
    takesSnapshots: lines.some(takesSnapshot),
    lastSuccess: textAt(object, "status", "lastSuccessfulTime"),
    ours: labelsAt(object, "metadata", "labels")["app.kubernetes.io/managed-by"] === ourManager,
  };
}

export function takesSnapshot(line: string): boolean {
  return /\braft\s+snapshot\s+save\b|\bstorage\/raft\/snapshot\b/.test(line);
}

/** Command and arguments as one line: a shell's text is one word of it, an argv list puts each word in its own. */
export function commandLine(container: unknown): string {
  const words = [...textsAt(container, "command"), ...textsAt(container, "args")];
  return words
    .map((word) => word.slice(0, 65_536))
    .join(" ")
    .replace(/\\\r?\n/g, " ");
}

/** Each command is judged apart: one `operator init -status` beside a real init excuses nothing. */
function runsInit(line: string): boolean {
  const commands = line.split(/[\n;&|(){}`]|(?=\boperator\s)/);
  return commands.some(
    (one) =>
      /\/sys\/init\b/.test(one) ||
      (/^operator\s+init\b/.test(one) && !/\s--?status(?:=true)?(?=["'\s]|$)/.test(one)),
  );
}
