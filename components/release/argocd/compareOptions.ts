// An annotation on an Application decides whether Argo CD compares its objects by server-side dry runs. This program
// appends its own choice to the user's options, so that any later run can remove it again.
import { labelsAt, textsAt } from "../../cluster/fields.ts";

export const COMPARE_OPTIONS = "argocd.argoproj.io/compare-options";
/** Argo CD ignores this option. It marks the one before it as this program's. */
const MARK = "openbao-raft-migration";
const APPENDED = new RegExp(`(?:^|,)ServerSideDiff=\\w+,${MARK}$`);

function annotationOf(application: unknown): string {
  return labelsAt(application, "metadata", "annotations")[COMPARE_OPTIONS] ?? "";
}

/** Returns the annotation as the user has set it, which is empty if there is none. */
export function usersCompareOptions(application: unknown): string {
  return annotationOf(application).replace(APPENDED, "");
}

export function usesServerSideApply(application: unknown): boolean {
  return textsAt(application, "spec", "syncPolicy", "syncOptions").includes("ServerSideApply=true");
}

/** Returns true if the user's Application asks for a server-side diff, as server-side apply does since Argo CD 3.6. */
export function mayDiffOnServer(application: unknown): boolean {
  const options = usersCompareOptions(application)
    .split(",")
    .map((option) => option.trim());
  if (options.includes("ServerSideDiff=false")) return false;
  return options.includes("ServerSideDiff=true") || usesServerSideApply(application);
}

/** `false` takes precedence over every other setting in Argo CD. "as the user has it" removes this program's choice. */
export type ServerSideDiff = boolean | "as the user has it";

/** Returns the merge patch that sets this kind of diff, or undefined if the Application has it. */
export function diffPatch(application: unknown, wanted: ServerSideDiff): object | undefined {
  const ours = typeof wanted === "boolean" ? `ServerSideDiff=${wanted},${MARK}` : "";
  const options = [usersCompareOptions(application), ours].filter((part) => part !== "").join(",");
  if (options === annotationOf(application)) return undefined;
  return { metadata: { annotations: { [COMPARE_OPTIONS]: options === "" ? null : options } } };
}
