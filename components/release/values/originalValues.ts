import { record } from "../../openbao/openBaoStatus.ts";
import type { MigrationMethod } from "../../config/migrationMethod.ts";
import {
  APPLYING_ANNOTATION,
  wantedReplicas,
  wantsRaft,
  type DesiredValues,
  type Release,
} from "../release.ts";
import { at, isMap } from "../../cluster/fields.ts";
import { OWNED_VALUES } from "../../chart/modes.ts";

/**
 * The annotation that stores the original settings of the Helm values that this program changes
 * (`OWNED_VALUES`). It is on the HelmRelease itself, or else on the pause Secret, so a credential in a server
 * config is not exposed to anyone who could not already read it.
 */
export const VALUES_ANNOTATION = "openbao-raft-migration/original-values";

/** The original Helm values, keyed by dotted path. A path that is not listed was not set. */
export type OriginalValues = Readonly<Record<string, unknown>>;

type Method = Pick<MigrationMethod, "keepsStore">;

export function hasValuesRecord(release: Release): boolean {
  return release.annotations[VALUES_ANNOTATION] !== undefined;
}

/**
 * Returns true while the release is paused: it is suspended, or this program has temporarily resumed it for
 * one upgrade.
 */
export function isPauseActive(release: Release): boolean {
  return release.suspended || release.annotations[APPLYING_ANNOTATION] !== undefined;
}

/**
 * Returns the annotation that records the original Helm values when the pause begins. Returns no annotation
 * if the values are already those of the migration, or if the current pause has a
 * record. If somebody has resumed the HelmRelease since the record was made, it is replaced, so that a
 * rollback restores their newer values.
 */
export function valuesRecord(
  release: Release,
  method: Method = { keepsStore: false },
): Record<string, string> {
  const isInUse = isPauseActive(release) || (method.keepsStore && release.hasRaftLayer);
  if (hasMigrationValues(release, method) || (hasValuesRecord(release) && isInUse)) return {};
  return { [VALUES_ANNOTATION]: JSON.stringify(valuesAsRecord(release.values)) };
}

/**
 * Returns true if these values cannot be those of the single server. One that was a Raft node already may have had
 * values for Raft, so only their replica count tells.
 */
export function hasMigrationValues(release: DesiredValues, { keepsStore }: Method): boolean {
  return wantsRaft(release) && (!keepsStore || wantedReplicas(release) !== 1);
}

/** Returns the current settings of the Helm values that this program changes, keyed by dotted path. */
export function valuesAsRecord(
  values: Readonly<Record<string, unknown>>,
  paths = OWNED_VALUES,
): OriginalValues {
  return Object.fromEntries(
    paths.flatMap((path) => {
      const value = at(values, ...path);
      return value === undefined ? [] : [[path.join("."), value] as const];
    }),
  );
}

/** Returns the recorded original Helm values, or undefined if the record is missing or invalid. */
export function originalValues(release: Release): OriginalValues | undefined {
  try {
    const read: unknown = JSON.parse(release.annotations[VALUES_ANNOTATION] ?? "");
    const known = new Set(OWNED_VALUES.map((path) => path.join(".")));
    const values = record(read);
    return read === values && Object.keys(values).every((key) => known.has(key)) ? values : undefined;
  } catch {
    return undefined;
  }
}

/**
 * Returns a merge patch for `spec.values` that restores the original Helm values, or undefined if they are
 * already restored.
 */
export function restorePatch(
  values: Readonly<Record<string, unknown>>,
  original: OriginalValues,
  paths = OWNED_VALUES,
): Record<string, unknown> | undefined {
  const wanted = structuredClone(values) as Record<string, unknown>;
  for (const path of paths) put(wanted, path, original[path.join(".")]);
  return exactPatch(values, wanted);
}

/**
 * Sets the value at a path, or removes it if `value` is undefined. Maps that become empty are removed too,
 * because this program created them.
 */
function put(node: Record<string, unknown>, path: readonly string[], value: unknown): void {
  const [key, ...rest] = path;
  if (key === undefined) return;
  if (rest.length === 0) {
    if (value === undefined) delete node[key];
    else node[key] = value;
    return;
  }
  if (value === undefined && !Object.hasOwn(node, key)) return;
  const child = { ...record(node[key]) };
  put(child, rest, value);
  if (Object.keys(child).length === 0) delete node[key];
  else node[key] = child;
}

/**
 * Returns a merge patch that turns `now` into exactly `wanted`, or undefined if they are equal. Keys that
 * must be removed are set to null, because a merge patch keeps the keys that it omits.
 */
export function exactPatch(
  now: Readonly<Record<string, unknown>>,
  wanted: Readonly<Record<string, unknown>>,
): Record<string, unknown> | undefined {
  const patch: Record<string, unknown> = {};
  for (const key of new Set([...Object.keys(now), ...Object.keys(wanted)])) {
    const [a, b] = [now[key], wanted[key]];
    if (!Object.hasOwn(wanted, key)) patch[key] = null;
    else if (isMap(a) && isMap(b)) {
      const inner = exactPatch(a, b);
      if (inner !== undefined) patch[key] = inner;
    } else if (JSON.stringify(a) !== JSON.stringify(b)) patch[key] = b;
  }
  return Object.keys(patch).length === 0 ? undefined : patch;
}
