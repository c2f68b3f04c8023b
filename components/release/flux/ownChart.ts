import type { ManagedFields } from "../../cluster/fieldOwners";
import { record } from "../../openbao/openBaoStatus";
import { helmReleaseOf, type HelmRelease, type MergedValues, type ReleaseName } from "../helmRelease";

/**
 * A HelmRelease as if it installed OpenBao's chart itself: where that is a dependency of another chart, the values, and the
 * record of who wrote them, are those below the dependency's key. What is written goes through `ownValues`.
 */
export function ownChart(name: ReleaseName, release: HelmRelease): HelmRelease {
  const { dependency } = helmReleaseOf(name);
  if (dependency === undefined) return release;
  const { metadata, spec, merged } = release;
  const managedFields = metadata?.managedFields?.map((one) => ownFields(one, dependency));
  return {
    ...release,
    metadata: { ...metadata, ...(managedFields !== undefined && { managedFields }) },
    spec: { ...spec, values: record(spec?.values?.[dependency]) },
    ...(merged !== undefined && { merged: ownMerged(merged, dependency) }),
  };
}

/** `spec.values` for these values of OpenBao's chart, as a whole or as a patch. */
export function ownValues<T>(name: ReleaseName, values: T): object {
  const { dependency } = helmReleaseOf(name);
  return dependency === undefined ? (values as object) : { [dependency]: values };
}

function ownMerged(merged: MergedValues, dependency: string): MergedValues {
  return {
    ...merged,
    values: record(merged.values[dependency]),
    referred: record(merged.referred[dependency]),
    placed: merged.placed.flatMap(({ by, path: [key, ...path] }) =>
      key === dependency ? [{ by, path }] : [],
    ),
  };
}

function ownFields(entry: ManagedFields, dependency: string): ManagedFields {
  const fields = record(entry.fieldsV1);
  const spec = record(fields["f:spec"]);
  if (spec["f:values"] === undefined) return entry;
  const { "f:values": all, ...rest } = spec;
  const own = record(all)[`f:${dependency}`];
  const left = { ...rest, ...(own !== undefined && { "f:values": own }) };
  const { "f:spec": _spec, ...others } = fields;
  // An empty map would say that all below it is theirs.
  const isEmpty = Object.keys(left).length === 0;
  return { ...entry, fieldsV1: isEmpty ? others : { ...others, "f:spec": left } };
}
