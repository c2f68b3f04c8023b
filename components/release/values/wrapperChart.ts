// Detects a wrapper chart, which has OpenBao's chart as a dependency, where Helm keeps no release record.
// Such a chart passes on only the values below the dependency's name.
import { parse } from "yaml";
import { at, labelsAt, listAt, textAt } from "../../cluster/fields.ts";
import { VALUES } from "../../chart/values.ts";

const OFFICIAL_CHART = "openbao";

export interface Wrapper {
  /** The name or alias of the dependency, which is the key above OpenBao's values. */
  readonly dependency: string;
  /** False if the chart may also be a copy of OpenBao's chart, which the cluster does not show. */
  readonly isCertain: boolean;
}

/**
 * Returns the wrapper chart that rendered the StatefulSet, or undefined if nothing points to one.
 * @param application the Argo CD Application that manages the StatefulSet, if there is one
 */
export function detectWrapper(statefulSet: unknown, application?: unknown): Wrapper | undefined {
  // If a dependency has an alias, Helm also uses the alias in this label.
  const label = labelsAt(statefulSet, "spec", "template", "metadata", "labels")["helm.sh/chart"];
  const dependency = /^([A-Za-z0-9][\w-]*?)-v?\d+\./.exec(label ?? "")?.[1];
  if (dependency === undefined) return undefined;
  const sources = helmSources(application);
  if (sources.some((source) => chartName(source) === dependency)) return undefined;
  if (sources.some((source) => setsValue(source, [dependency, VALUES.server])))
    return { dependency, isCertain: true };
  if (sources.some((source) => setsValue(source, [VALUES.server]))) return undefined;
  if (sources.length === 0 && dependency === OFFICIAL_CHART) return undefined;
  return {
    dependency,
    isCertain: sources.length > 0 && sources.every((one) => chartName(one) !== undefined),
  };
}

/** Returns the sources of the Application that Argo CD renders with Helm. */
export function helmSources(application: unknown): unknown[] {
  const several = listAt(application, "spec", "sources");
  const sources = several.length > 0 ? several : [at(application, "spec", "source")];
  const types =
    several.length > 0
      ? listAt(application, "status", "sourceTypes")
      : [at(application, "status", "sourceType")];
  return sources.filter(
    (source, index) =>
      types[index] === "Helm" || at(source, "helm") !== undefined || textAt(source, "chart") !== undefined,
  );
}

/** Returns the name of a chart from a Helm or OCI repository. A folder in Git does not reveal its chart's name. */
export function chartName(source: unknown): string | undefined {
  const url = textAt(source, "repoURL") ?? "";
  return (textAt(source, "chart") ?? (url.startsWith("oci://") ? url : undefined))?.split("/").at(-1);
}

/** Returns true if the source itself, and not one of its values files, sets a value at or below `path`. */
function setsValue(source: unknown, path: readonly string[]): boolean {
  const inline = [at(source, "helm", "valuesObject"), tryParse(at(source, "helm", "values"))];
  return (
    inline.some((values) => at(values, ...path) !== undefined) ||
    listAt(source, "helm", "parameters").some((one) => textAt(one, "name")?.startsWith(`${path.join(".")}.`))
  );
}

function tryParse(text: unknown): unknown {
  try {
    return typeof text === "string" ? parse(text, { logLevel: "error" }) : undefined;
  } catch {
    // Argo CD reports values that are not YAML.
    return undefined;
  }
}
