import { isDeepStrictEqual } from "node:util";
import {
  isOurs,
  managersOf,
  toFieldOwner,
  ownersOf,
  describeOwner,
  type FieldOwner,
  type FieldPath,
} from "../../cluster/fieldOwners.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { record } from "../../openbao/openBaoStatus.ts";
import { isPauseActive, originalValues } from "../values/originalValues.ts";
import { wantsRaft, PAUSED_ANNOTATION } from "../release.ts";
import { type HelmRelease, fluxRelease } from "./helmRelease.ts";
import { OPERATOR_MANAGER } from "./resourceSet.ts";
import { applierOf, type Applier } from "./fluxOwner.ts";
import { OWNED_VALUES } from "../../chart/modes.ts";

/**
 * An annotation that records, for each field that this program writes, its field managers at the start of the
 * pause and the time of their last write.
 */
export const OWNERS_ANNOTATION = "openbao-raft-migration/field-owners";

const SPEC_VALUES: FieldPath = ["spec", "values"];

/** The fields of the HelmRelease that this program writes, apart from its own annotations. */
export const WRITTEN_FIELDS: readonly FieldPath[] = [
  ...OWNED_VALUES.map((path) => [...SPEC_VALUES, ...path]),
  ["spec", "suspend"],
  ["spec", "upgrade", "disableWait"],
  ["spec", "upgrade", "remediation", "retries"],
  ["spec", "upgrade", "remediation", "remediateLastFailure"],
];

/** Field managers that only write when a person runs them, such as kubectl and the flux CLI. */
const BY_HAND = /^(kubectl(-.+)?|flux|before-first-apply)$/;
/** The field manager of Flux's helm-controller, which stops writing when the HelmRelease is suspended. */
const HELM_CONTROLLER = "helm-controller";
/** The field manager with which each kind of applier writes the HelmRelease. */
const APPLIER_MANAGERS = { Kustomization: "kustomize-controller", ResourceSet: OPERATOR_MANAGER };
export const GIT_MANAGERS: readonly string[] = Object.values(APPLIER_MANAGERS);

/** A field that this program writes, together with an unexpected field manager that also owns it. */
export interface FieldConflict {
  readonly field: string;
  readonly owner: FieldOwner;
}

/**
 * Returns the annotation that records the field managers when the pause begins. Returns no annotation if the
 * record of an earlier run is still valid.
 */
export function ownersRecord(release: HelmRelease): Record<string, string> {
  const hasRecord = release.metadata?.annotations?.[OWNERS_ANNOTATION] !== undefined;
  return hasRecord && (isPausedByUs(release) || wantsRaft(fluxRelease(release))) ? {} : ownersNow(release);
}

/** Returns the annotation that records the HelmRelease's current field managers, after any `earlier` ones. */
export function ownersNow(
  release: HelmRelease,
  earlier?: ReturnType<typeof recordedOwners>,
): Record<string, string> {
  const owners = WRITTEN_FIELDS.map((path) => {
    const field = path.join(".");
    const all = new Set([...(earlier?.[field] ?? []), ...foreignOwners(release, path).map(describeOwner)]);
    return [field, [...all]] as const;
  });
  return {
    [OWNERS_ANNOTATION]: JSON.stringify(Object.fromEntries(owners.filter(([, all]) => all.length > 0))),
  };
}

/** Like `ownersNow`, but keeps the recorded field managers, who get their fields back at the end. */
export function ownersSoFar(release: HelmRelease): Record<string, string> {
  return ownersNow(release, recordedOwners(release));
}

/**
 * Returns the unexpected field managers of the fields that this program writes. Never throws. During the
 * pause, only this program and the managers recorded at its start are expected, and only if they have not
 * written since. Before the pause, or without a record, the expected managers are the controller of
 * the HelmRelease's Kustomization or ResourceSet, Flux's helm-controller, and tools that a person runs.
 */
export function fieldConflicts(release: HelmRelease): FieldConflict[] {
  const recorded = isPausedByUs(release) ? recordedOwners(release) : undefined;
  return WRITTEN_FIELDS.flatMap((path) => {
    const field = path.join(".");
    const expected = (owner: FieldOwner): boolean => {
      if (recorded === undefined) return isPausedWithUs(owner, applierOf(release));
      const then = recorded[field] ?? [];
      return then.includes(describeOwner(owner)) || isAsRecorded(release, path, owner);
    };
    return foreignOwners(release, path)
      .filter((owner) => !expected(owner))
      .map((owner) => ({ field, owner }));
  });
}

export function describeConflict({ field, owner }: FieldConflict): string {
  return `${field} by ${describeOwner(owner)}`;
}

/**
 * Returns the Helm values that this program takes over, or has taken over, from other field managers, as a
 * map from manager name to value paths. Never throws.
 */
export function takenFrom(release: HelmRelease): ReadonlyMap<string, readonly string[]> {
  const recorded = isPausedByUs(release) ? recordedOwners(release) : undefined;
  const found = new Map<string, string[]>();
  for (const path of OWNED_VALUES) {
    const field = [...SPEC_VALUES, ...path];
    const names =
      recorded?.[field.join(".")]?.map((description) => description.replace(/ \(.*$/, "")) ??
      foreignOwners(release, field).map(({ manager }) => manager);
    for (const name of new Set(names)) found.getOrInsert(name, []).push(path.join("."));
  }
  return found;
}

/** Returns true if `managedFields` shows that Flux writes this field from Git. Never throws. */
export function isFromGit(release: HelmRelease, path: FieldPath): boolean {
  return ownersOf(release, path).some(({ manager }) => GIT_MANAGERS.includes(manager));
}

/**
 * Returns true if Flux wrote this field from Git before the pause. It reads the recorded field managers,
 * because the pause makes this program the owner of the fields that it changes. Never throws.
 */
export function wasFromGit(release: HelmRelease, path: FieldPath): boolean {
  const owners = recordedOwners(release)?.[path.join(".")] ?? [];
  return owners.some((description) => GIT_MANAGERS.some((manager) => description.startsWith(manager)));
}

/** Returns true if the field manager owned this field before the pause. */
export function wasOwner(release: HelmRelease, path: FieldPath, { manager, operation }: FieldOwner): boolean {
  const owners = recordedOwners(release)?.[path.join(".")] ?? [];
  return owners.some((description) => description.startsWith(`${manager} (${operation},`));
}

/**
 * Describes the field manager that set `field`, or returns undefined if `managedFields` does not show
 * one. A removed field has no manager, so in that case the description names the object's most recent other
 * writer. Never throws.
 */
export function whoResumed(object: KubeObject, field: FieldPath = ["spec", "suspend"]): string | undefined {
  const [owner] = foreignOwners(object, field);
  if (owner !== undefined) return describeOwner(owner);
  const others = managersOf(object)
    .map(toFieldOwner)
    .filter((one) => !isOurs(one) && one.manager !== HELM_CONTROLLER);
  const newest = others.sort((a, b) => (a.time < b.time ? 1 : -1))[0];
  return newest === undefined
    ? undefined
    : `the field was removed; the last other writer was ${describeOwner(newest)}`;
}

/**
 * Returns true while this program has paused the HelmRelease. `spec.suspend` alone does not show that, because a
 * HelmRelease that the user had suspended stays suspended afterwards.
 */
function isPausedByUs(release: HelmRelease): boolean {
  return isPauseActive(fluxRelease(release)) && PAUSED_ANNOTATION in (release.metadata?.annotations ?? {});
}

function foreignOwners(object: unknown, path: FieldPath): FieldOwner[] {
  return ownersOf(object, path).filter((owner) => !isOurs(owner));
}

function isPausedWithUs({ manager }: FieldOwner, applier: Applier | undefined): boolean {
  if (applier !== undefined && manager === APPLIER_MANAGERS[applier.kind]) return true;
  return manager === HELM_CONTROLLER || BY_HAND.test(manager);
}

/**
 * Returns true if a recorded field manager has a newer timestamp but has not changed this Helm value. The
 * timestamp also advances when the manager writes other fields. This applies only until this program has
 * written its own values.
 */
function isAsRecorded(release: HelmRelease, path: FieldPath, owner: FieldOwner): boolean {
  const value = path.slice(SPEC_VALUES.length);
  const original = originalValues(fluxRelease(release));
  if (original === undefined || !OWNED_VALUES.some((owned) => owned.join() === value.join())) return false;
  if (OWNED_VALUES.some((owned) => ownersOf(release, [...SPEC_VALUES, ...owned]).some(isOurs))) return false;
  const now = path.reduce<unknown>((node, key) => record(node)[key], release);
  return wasOwner(release, path, owner) && isDeepStrictEqual(now, original[value.join(".")]);
}

function recordedOwners(release: HelmRelease): Readonly<Record<string, readonly string[]>> | undefined {
  try {
    const read: unknown = JSON.parse(release.metadata?.annotations?.[OWNERS_ANNOTATION] ?? "");
    const owners = record(read);
    const isRecord = Object.values(owners).every(
      (all) => Array.isArray(all) && all.every((one) => typeof one === "string"),
    );
    return owners === read && isRecord ? (owners as Record<string, string[]>) : undefined;
  } catch {
    return undefined;
  }
}
