// Words an edit for a message. A text is shown only if its field is known to hold no secret.
import type { FieldStep } from "../../cluster/fieldOwners.ts";
import { isMap, textAt } from "../../cluster/fields.ts";
import { clean } from "../../text/text.ts";
import { CONFIG_FIELD, titleOf, UNKNOWN_VALUE, type Edit } from "./edit.ts";

// The patterns match whole keys of a field's path, and never the name of a variable or of another item of a list.
/** Below these keys, everything is the user's own text, and so are the keys. */
const FREE_TEXT =
  /^(?:data|binaryData|annotations|args|command|httpHeaders|headers|headerMatches|filters|params|options|volumeAttributes)$/;
/** Below these keys, nothing is secret. */
const HARMLESS_PART =
  /^(?:resources|labels|selector|nodeSelector|podSelector|tolerations|affinity|hosts|hostnames|loadBalancerSourceRanges|secretKeyRef|configMapKeyRef)$/;
const HARMLESS_KEY =
  /^(?:image|type|name|host|operator|scheme|protocol|cidr|mountPath|port|[a-z][A-Za-z]*(?:Port|Policy|Name|IP|Type))$/;
const LOG_VARIABLE = /^BAO_LOG_(?:LEVEL|FORMAT)$/;
const LOG_SETTING = /^(?:trace|debug|info|notice|warn|warning|err|error|standard|json)$/i;
const HIDDEN = "a hidden text";
const HEALTH_PATH = /^\/v1\/sys\/[\w-]+(?:[?&][a-z]+=(?:true|false|\d{3}))*$/;
const SETTING = /^\s*"?([a-z][a-z_]{1,40})"?\s*(?:[=:]\s*([^=\s].*?),?|(?:"[^"]*"\s*)*\{)\s*$/;
const HARMLESS_SETTING =
  /^(?:ui|log_level|log_format|tls_disable|disable_\w+|\w+_(?:ttl|timeout|duration|size|time))$/;

/** @param isApplied true if the apply has already undone the edit */
export function describeEdit(edit: Edit, isApplied: boolean): string {
  const { object, field, live, wanted } = edit;
  const name = clean(titleOf(object));
  if (field === "") return `${name} was deleted${isApplied ? "" : ", and would be created again"}`;
  const [before, after] = [show(edit, live, wanted), show(edit, wanted, live)];
  const next = before === after ? "another one" : after;
  const change = isApplied ? `was ${before}, and is now ${next}` : `is ${before}, and would become ${next}`;
  return `${name}: ${clean(field)} ${change}`;
}

function show({ field, path }: Edit, value: unknown, other: unknown): string {
  if (value === UNKNOWN_VALUE) return "the value in Git";
  if (value === undefined || value === null) return "absent";
  if (field === CONFIG_FIELD && typeof value === "string" && typeof other === "string")
    return ownSettings(value, other);
  const shown = masked(path, value, []);
  return typeof shown === "object" ? clean(JSON.stringify(shown), 160) : clean(String(shown));
}

/** Returns the parts of a field's value that a message must not show. */
export function hiddenTexts(path: readonly FieldStep[], value: unknown): string[] {
  const hidden: string[] = [];
  masked(path, value, hidden);
  return hidden;
}

function masked(path: readonly FieldStep[], value: unknown, hidden: string[]): unknown {
  if (Array.isArray(value)) return value.map((item) => masked([...path, { item }], item, hidden));
  if (isMap(value))
    return Object.fromEntries(
      Object.entries(value).map(([key, one]) => [key, masked([...path, key], one, hidden)]),
    );
  if (value === undefined || value === null || isHarmless(path, value)) return value;
  hidden.push(String(value));
  return HIDDEN;
}

function isHarmless(path: readonly FieldStep[], value: unknown): boolean {
  const keys = path.filter((step) => typeof step === "string");
  const [parent, last = ""] = [keys.at(-2), keys.at(-1)];
  const outermost = keys.find((key) => FREE_TEXT.test(key) || HARMLESS_PART.test(key));
  if (outermost !== undefined) return HARMLESS_PART.test(outermost);
  if (last === "value")
    return (
      parent === "env" &&
      LOG_VARIABLE.test(textAt(path.at(-2), "item", "name") ?? "") &&
      LOG_SETTING.test(String(value))
    );
  return typeof value !== "string" || HEALTH_PATH.test(value) || HARMLESS_KEY.test(last);
}

/** Names the settings in those lines of a server config that the other config lacks. */
function ownSettings(config: string, other: string): string {
  const others = new Set(other.split("\n").map((line) => line.trim()));
  const lines = config.split("\n").filter((line) => line.trim() !== "" && !others.has(line.trim()));
  const settings = lines.flatMap((line) => {
    const [, name, value = ""] = SETTING.exec(line.slice(0, 500)) ?? [];
    if (name === undefined) return [];
    return HARMLESS_SETTING.test(name) && /^"?\w{1,12}"?$/.test(value) ? `${name} = ${value}` : name;
  });
  if (lines.length === 0) return "a config with fewer lines";
  return settings.length === 0 ? HIDDEN : clean(`a config with ${settings.join(", ")}`);
}
