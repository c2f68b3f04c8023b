import { at as valueAt, isMap, textAt } from "../../cluster/fields.ts";
import { withoutCopyContainer } from "../../cluster/copyContainer.ts";
import { isRestartMarker } from "../../cluster/restartMarkers.ts";
import type { FieldStep } from "../../cluster/fieldOwners.ts";

/** A field that differs between a Helm manifest and the live object. The field's value is not included. */
export interface FieldDifference {
  /** The field's path, such as `spec.template.spec.containers[openbao].image`. */
  readonly field: string;
  /**
   * "gone" means that only the manifest has the field. "added" means that a live list has an item that the
   * manifest's list does not have.
   */
  readonly how: "gone" | "added" | "different";
}

/** A difference with both of its values, which may be secret. */
export interface FieldChange {
  readonly field: string;
  readonly path: readonly FieldStep[];
  /** "extra" means that only the live map has the key. */
  readonly how: FieldDifference["how"] | "extra";
  readonly wanted: unknown;
  readonly live: unknown;
}

/** Fields that the API server drops if they are empty: for these, absent means the same. */
const LEFT_OUT_WHEN_EMPTY = new Set([
  "hostNetwork",
  "hostPID",
  "hostIPC",
  "readOnly",
  "stdin",
  "stdinOnce",
  "tty",
  "publishNotReadyAddresses",
  "minReadySeconds",
  "initialDelaySeconds",
  "hostPort",
  "nodePort",
]);
/** Fields with quantities, which the API server rewrites: 1000m becomes 1. */
const QUANTITIES = new Set(["limits", "requests", "sizeLimit", "divisor"]);
const METADATA = /^(?:spec\.template\.)?metadata\.(?:annotations|labels)$/;
const POD_VARIABLES = /^spec\.template\.spec\.(?:containers|initContainers)\[[^\]]+\]\.env$/;
// prettier-ignore
const FACTORS: Readonly<Record<string, number>> = {
  n: 1e-9, u: 1e-6, m: 1e-3, "": 1, k: 1e3, M: 1e6, G: 1e9, T: 1e12, P: 1e15, E: 1e18,
  Ki: 2 ** 10, Mi: 2 ** 20, Gi: 2 ** 30, Ti: 2 ** 40, Pi: 2 ** 50, Ei: 2 ** 60,
};

interface At extends Pick<FieldChange, "field" | "path"> {
  readonly quantity: boolean;
}

/**
 * Compares an object from a Helm manifest with the live object, in the fields that the manifest sets. Never
 * throws. Fields that only the live object has, such as defaults or other tools' labels, are ignored, except
 * for additional list items such as a container or a rule. Restart markers are always ignored, because a
 * controller writes them in response to the migration itself, and so is the init container of the cutover.
 */
export function fieldDrift(wanted: unknown, live: unknown): FieldDifference[] {
  return fieldChanges(wanted, live).flatMap(({ field, how }) => (how === "extra" ? [] : [{ field, how }]));
}

/** Like `fieldDrift`, but also returns both values, and the keys that only a live map has. */
export function fieldChanges(wanted: unknown, live: unknown): FieldChange[] {
  const root: At = { field: "", path: [], quantity: false };
  return differences(withoutCopyContainer(wanted), withoutCopyContainer(live), root);
}

function differences(wanted: unknown, live: unknown, at: At): FieldChange[] {
  const found = (how: FieldChange["how"]): FieldChange[] => [{ ...at, how, wanted, live }];
  if (wanted === null || wanted === undefined) {
    if (METADATA.test(at.field) && isMap(live)) return differences({}, live, at);
    return namesNothing(live) ? [] : found("extra");
  }
  if (Array.isArray(wanted)) {
    if (POD_VARIABLES.test(at.field) && Array.isArray(live)) return variableDifferences(wanted, live, at);
    if (live === undefined || live === null) return wanted.length === 0 ? [] : found("gone");
    return Array.isArray(live) ? listDifferences(wanted, live, at) : found("different");
  }
  if (isMap(wanted)) {
    if (live === undefined || live === null) return namesNothing(wanted) ? [] : found("gone");
    if (!isMap(live)) return found("different");
    return Object.keys({ ...wanted, ...live })
      .filter((key) => !(METADATA.test(at.field) && isRestartMarker(key, live[key])))
      .flatMap((key) => differences(valueAt(wanted, key), valueAt(live, key), below(at, key)));
  }
  if (live === undefined || live === null) return isEmpty(wanted, at) ? [] : found("gone");
  return sameScalar(wanted, live, at) ? [] : found("different");
}

function variableDifferences(wanted: readonly unknown[], live: readonly unknown[], at: At): FieldChange[] {
  const nameOf = (variable: unknown): string => textAt(variable, "name") ?? "";
  const markers = live.filter((one) => isRestartMarker(nameOf(one), textAt(one, "value"))).map(nameOf);
  const withoutMarkers = (list: readonly unknown[]) => list.filter((one) => !markers.includes(nameOf(one)));
  return listDifferences(withoutMarkers(wanted), withoutMarkers(live), at);
}

/**
 * Compares two lists. Items are matched by name if all have a unique name, as containers and environment
 * variables do, and by position otherwise.
 */
function listDifferences(wanted: readonly unknown[], live: readonly unknown[], at: At): FieldChange[] {
  const [names, there] = [namesOf(wanted), namesOf(live)];
  const byName = names !== undefined && there !== undefined;
  const keysOf = (list: readonly unknown[], own: readonly string[] | undefined): Map<string, unknown> =>
    new Map(list.map((item, n) => [byName ? own![n]! : String(n), item]));
  const [left, right] = [keysOf(wanted, names), keysOf(live, there)];
  return [...new Set([...left.keys(), ...right.keys()])].flatMap((key): FieldChange[] => {
    const item = right.get(key);
    const itemAt: At = { ...at, field: `${at.field}[${key}]`, path: [...at.path, { item }] };
    if (left.has(key) && right.has(key)) return differences(left.get(key), item, itemAt);
    return [{ ...itemAt, how: left.has(key) ? "gone" : "added", wanted: left.get(key), live: item }];
  });
}

function namesOf(list: readonly unknown[]): string[] | undefined {
  const names = list.map((item) => (isMap(item) ? item["name"] : undefined));
  if (!names.every((name) => typeof name === "string")) return undefined;
  return new Set(names).size === names.length ? names : undefined;
}

function below(at: At, key: string): At {
  const plain = /^[\w-]+$/.test(key) ? `.${key}` : `["${key}"]`;
  return {
    field: at.field === "" ? key : `${at.field}${plain}`,
    path: [...at.path, key],
    quantity: at.quantity || QUANTITIES.has(key),
  };
}

function namesNothing(value: unknown): boolean {
  if (value === null || value === undefined) return true;
  if (Array.isArray(value)) return value.length === 0;
  return isMap(value) && Object.values(value).every(namesNothing);
}

function isEmpty(value: unknown, at: At): boolean {
  const key = /([\w-]+)$/.exec(at.field)?.[1] ?? "";
  return value === "" || ((value === false || value === 0) && LEFT_OUT_WHEN_EMPTY.has(key));
}

function sameScalar(wanted: unknown, live: unknown, at: At): boolean {
  if (wanted === live) return true;
  // An empty clusterIP asks Kubernetes to assign an address, so any live address matches.
  if (wanted === "" && at.field.endsWith("clusterIP")) return true;
  if (!at.quantity) return false;
  const [a, b] = [amount(wanted), amount(live)];
  return a !== undefined && b !== undefined && Math.abs(a - b) <= Math.abs(a) * 1e-12;
}

function amount(value: unknown): number | undefined {
  const [, number, unit] = /^([+-]?[0-9.]+(?:[eE][+-]?[0-9]+)?)([a-zA-Z]*)$/.exec(String(value)) ?? [];
  const factor = FACTORS[unit ?? "?"];
  return number === undefined || factor === undefined ? undefined : Number(number) * factor;
}
