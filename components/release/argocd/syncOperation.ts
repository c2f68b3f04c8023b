// Builds the sync operations with which this program applies Helm values. An operation names its own sources,
// as Argo CD's rollback does, so the Application's spec stays as it is in Git.
import { parse } from "yaml";
import { at, isMap, listAt, textAt, textsAt } from "../../cluster/fields.ts";
import { record } from "../../openbao/openBaoStatus.ts";
import { GO_YAML } from "../values/goYaml.ts";
import { mergedChanges } from "../values/mergeValues.ts";
import { hasSeveralSources, sourcesOf, type ServerApplication } from "./serverApplication.ts";
import type { SyncResource } from "./serverObjects.ts";
import { SERVICE_VALUES, serviceValuesIn, type ServiceValue } from "../values/serviceValues.ts";
import { helmText } from "../values/helmText.ts";

/** The name under which Argo CD shows this program's syncs. */
export const INITIATOR = "openbao-raft-migration";

/** The user's sync options that this program's syncs leave out. */
const UNWANTED_OPTIONS = [
  // This adds a sync wave, before which Argo CD waits for the server to be healthy.
  "PruneLast=true",
  // Argo CD 3.1 would skip each object that is Synced with the spec, although the operation has other values.
  "ApplyOutOfSyncOnly=true",
];

/** What Argo CD had synced when the pause began. Every sync during the pause starts from it. */
export interface PinnedSources {
  readonly sources: readonly unknown[];
  /** The commit or chart version of each source. */
  readonly revisions: readonly string[];
  /** True if the Application has `spec.sources`, even with a single entry. */
  readonly isList: boolean;
  readonly chartSource: number;
  /** The paths below which the chart may expect OpenBao's values. An empty path is the top level. */
  readonly valuePaths: readonly (readonly string[])[];
  readonly syncOptions: readonly string[];
}

/** The field `operation.sync` of an Application. */
export interface Sync {
  readonly resources: readonly SyncResource[];
  readonly syncOptions: readonly string[];
  readonly dryRun?: boolean;
  readonly prune?: boolean;
}

/** Returns the Application's sources, with the revisions that Argo CD has last compared. */
export function pinSources({
  application,
  chartSource,
  dependency,
  mayBeCopy,
}: ServerApplication): PinnedSources {
  const isList = hasSeveralSources(application);
  const status = at(application, "status", "sync");
  return {
    sources: sourcesOf(application),
    revisions: isList ? textsAt(status, "revisions") : [textAt(status, "revision") ?? ""],
    isList,
    chartSource,
    valuePaths: dependency === undefined ? [[]] : mayBeCopy ? [[dependency], []] : [[dependency]],
    syncOptions: textsAt(application, "spec", "syncPolicy", "syncOptions"),
  };
}

/** Returns a sync of these objects from the pinned sources, with `values` on top of the user's values. */
export function syncWith(
  { sources, revisions, isList, chartSource, valuePaths, syncOptions }: PinnedSources,
  values: Record<string, unknown>,
  resources: readonly SyncResource[],
): Sync {
  if (resources.length === 0)
    throw new Error("a sync without resources would apply everything; this is a bug");
  const overridden = sources.map((source, index) =>
    index === chartSource && Object.keys(values).length > 0 ? withValues(source, valuePaths, values) : source,
  );
  return {
    ...(isList ? { sources: overridden, revisions } : { source: overridden[0], revision: revisions[0] }),
    resources,
    syncOptions,
  };
}

/**
 * Inline values take precedence over values files. They are written as text, because a merge patch would drop
 * each null from `valuesObject`, and a null is how a user removes one of the chart's defaults.
 */
function withValues(
  source: unknown,
  paths: PinnedSources["valuePaths"],
  values: Record<string, unknown>,
): object {
  const { valuesObject: _replaced, ...helm } = record(at(source, "helm"));
  const all = paths
    .map((path) => path.reduceRight((inner, key) => ({ [key]: inner }), values))
    .reduce(mergedChanges, inlineValues(source));
  return { ...record(source), helm: { ...helm, values: helmText(all) } };
}

/** Returns the Service values that the Application sets itself, inline or as Helm parameters. */
export function applicationServiceValues({
  sources,
  chartSource,
  valuePaths,
}: PinnedSources): ServiceValue[] {
  const source = sources[chartSource];
  const parameters = listAt(source, "helm", "parameters").map((one) => textAt(one, "name"));
  return valuePaths.flatMap((above) => [
    ...serviceValuesIn(at(inlineValues(source), ...above)),
    ...SERVICE_VALUES.filter((name) => parameters.includes([...above, name].join("."))),
  ]);
}

/** Returns the source's inline values. Argo CD ignores `values` if `valuesObject` is set. */
export function inlineValues(source: unknown): Record<string, unknown> {
  const { valuesObject, values } = record(at(source, "helm"));
  if (isMap(valuesObject)) return valuesObject;
  return typeof values === "string"
    ? record(parse(values, { ...GO_YAML, uniqueKeys: false, logLevel: "error" }))
    : {};
}

/** Returns the field `operation` of an Application for one of this program's syncs. */
export function ownOperation(sync: Partial<Sync>, id: string): object {
  const syncOptions = sync.syncOptions?.filter((one) => !UNWANTED_OPTIONS.includes(one));
  return {
    initiatedBy: { username: INITIATOR },
    info: [{ name: INITIATOR, value: id }],
    sync: { ...sync, ...(syncOptions && { syncOptions }) },
  };
}

/** Returns the id that this program gave an operation, or undefined if somebody else requested it. */
export function operationId(operation: unknown): string | undefined {
  const entry = listAt(operation, "info").find((one) => textAt(one, "name") === INITIATOR);
  return textAt(entry, "value");
}
