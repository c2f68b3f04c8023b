import type { ManagedFields } from "../../cluster/fieldOwners.ts";
import { record } from "../../openbao/openBaoStatus.ts";
import { helmReleaseOf, type MergedValues, type ReleaseName } from "../release.ts";
import type { HelmRelease } from "./helmRelease.ts";

/**
 * Returns a view of the HelmRelease as if it installed OpenBao's chart directly. If that chart is a subchart,
 * the values and their `managedFields` are narrowed to those below the subchart's key. Use `ownValues` for
 * the reverse direction when writing.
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
  // Drop an empty `f:spec`, because an empty map would mean that this manager owns everything below it.
  const isEmpty = Object.keys(left).length === 0;
  return { ...entry, fieldsV1: isEmpty ? others : { ...others, "f:spec": left } };
}
