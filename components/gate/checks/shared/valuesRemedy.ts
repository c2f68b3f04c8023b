// The parts of a remedy that changes Helm values. Such a remedy must change only what it names, but Helm merges
// only maps, and the chart drops a default security context as soon as one of its fields is set.
import type { MigrationConfig } from "../../../config/configSchema.ts";
import { snippetOf, type RemedyPart } from "../../../config/remedy.ts";
import { deliveryOf } from "../../../release/deliveryOf.ts";
import { ownValues } from "../../../release/release.ts";
import { merged } from "../../../release/values/mergeValues.ts";
import type { ClusterState } from "../../read/clusterState.ts";
import { valueOr } from "../../read/observed.ts";
import { helmValues, VALUES } from "../../../chart/values.ts";
import { toYaml } from "../../../text/toYaml.ts";

/** YAML by the dotted path of a Helm value: either the rest of the key's line, or the lines below the key. */
export type ValuesYaml = Readonly<Record<string, string | readonly string[]>>;

/** Returns Helm values for the user to copy, nested as the release needs them. */
export function serverValues(config: MigrationConfig, values: ValuesYaml): RemedyPart[] {
  const dependency = config.helmRelease?.dependency;
  const snippet = yamlLines(ownValues(config, helmValues(values)));
  return dependency !== undefined || deliveryOf(config).readsValues
    ? [{ snippet }]
    : [{ snippet }, "If OpenBao is a dependency of your own chart, put them below its name."];
}

function yamlLines(map: object): string[] {
  return Object.entries(map).flatMap(([key, value]: [string, string | object]) => {
    if (typeof value === "string") return `${key}: ${value}`;
    const lines = Array.isArray(value) ? (value as string[]) : yamlLines(value);
    return [`${key}:`, ...lines.map((line) => `  ${line}`)];
  });
}

/** Returns the whole security context of the StatefulSet as Helm values, with these fields added to the pod's. */
export function wholeSecurityContext(
  config: MigrationConfig,
  state: ClusterState | undefined,
  added: Readonly<Record<string, unknown>>,
  part: "pod" | "container" = "pod",
): RemedyPart[] {
  const why = "A security context in the Helm values replaces the chart's default, so";
  const present = state && valueOr(state.statefulSet, undefined)?.securityContext;
  if (present === undefined) return [`${why} repeat every field that the StatefulSet has now.`];
  const securityContext = { ...present, [part]: merged(present[part], added) };
  // Helm reads YAML 1.1, in which more words than in YAML 1.2 need quotes.
  const text = toYaml(securityContext);
  return [
    `${why} these values repeat the fields that the server has now:`,
    ...serverValues(config, { [VALUES.securityContext]: snippetOf(text).snippet }),
  ];
}
