import { LandRefusal } from "../run/landRefusal.ts";
import { UNKNOWN } from "../release/values/valueDifferences.ts";

/** Text after substitution, and the variables that had no value. */
export interface Substituted {
  readonly text: string;
  /** The variables that have neither a value nor a default. Flux replaces them with an empty string. */
  readonly missing: readonly string[];
  /** The variables that were replaced by their default. */
  readonly defaulted: readonly string[];
}

/** The names of the variables that have no value, each mapped to true if it has a default. */
type Unset = Map<string, boolean>;

/**
 * Implements the commonly used part of Flux's post-build substitution (fluxcd/pkg/envsubst): `${name}`,
 * `${name:=default}`, `${name:-default}`, `${name=default}`, nested defaults, and `$$` for a literal `$`. A
 * default also replaces an empty value. String functions such as `${name/a/b}` and `${name^^}` yield the
 * placeholder UNKNOWN.
 * @throws LandRefusal for syntax that Flux also rejects.
 */
export function fluxSubstitute(source: string, variables: Readonly<Record<string, string>>): Substituted {
  const unset: Unset = new Map();
  let text = "";
  let at = 0;
  while (at < source.length) {
    if (source.startsWith("$$", at)) {
      text += "$";
      at += 2;
    } else if (source.startsWith("${", at)) {
      const { value, end } = expression(source, at, variables, unset);
      text += value;
      at = end;
    } else {
      text += source[at];
      at += 1;
    }
  }
  const withDefault = (wanted: boolean) =>
    [...unset].filter(([, has]) => has === wanted).map(([name]) => name);
  return { text, missing: withDefault(false), defaulted: withDefault(true) };
}

/** Returns true if Flux accepts this as a variable name. */
export function isVariableName(name: string): boolean {
  return /^[_a-zA-Z][_a-zA-Z0-9]*$/.test(name);
}

const MAX_NESTED = 20;

function expression(
  source: string,
  start: number,
  variables: Readonly<Record<string, string>>,
  unset: Unset,
  depth = 0,
): { value: string; end: number } {
  const name = /^[\p{L}\p{Nd}_]+/u.exec(source.slice(start + 2, start + 300))?.[0];
  if (name === undefined || depth > MAX_NESTED) throw unreadable(source, start);
  // Flux removes line breaks from every value.
  const known = Object.hasOwn(variables, name) ? variables[name]!.replaceAll("\n", "") : "";
  let at = start + 2 + name.length;
  if (source[at] === "}") {
    if (!Object.hasOwn(variables, name)) unset.set(name, false);
    return { value: known, end: at + 1 };
  }
  const operator = [":=", ":-", "="].find((each) => source.startsWith(each, at));
  if (operator === undefined) return { value: UNKNOWN, end: endOf(source, start, at) };
  at += operator.length;
  if (known === "" && !unset.has(name)) unset.set(name, true);
  const inner: Unset = known === "" ? unset : new Map();
  let fallback = "";
  while (source[at] !== "}") {
    if (at >= source.length) throw unreadable(source, start);
    if (source.startsWith("${", at)) {
      const nested = expression(source, at, variables, inner, depth + 1);
      fallback += nested.value;
      at = nested.end;
    } else {
      fallback += source[at];
      at += 1;
    }
  }
  return { value: known === "" ? fallback : known, end: at + 1 };
}

/** Returns the offset after the brace that closes a `${...}` expression, skipping nested expressions. */
function endOf(source: string, start: number, from: number): number {
  let open = 1;
  for (let at = from; at < source.length; at++) {
    if (source[at] === "\\") at++;
    else if (source.startsWith("${", at)) open++;
    else if (source[at] === "}" && --open === 0) return at + 1;
  }
  throw unreadable(source, start);
}

function unreadable(source: string, start: number): LandRefusal {
  const line = source.slice(0, start).split("\n").length;
  return new LandRefusal(
    `line ${line} has "\${" without the name of a variable and a "}" that closes it. Flux cannot apply that either, since the ` +
      'Kustomization has variables. Write "$${" for text that Flux must not substitute, and commit it',
  );
}
