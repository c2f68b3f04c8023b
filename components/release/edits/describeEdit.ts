// Words an edit for a message. A text is shown only if its field is known to hold no secret.
import { nameOf } from "../../cluster/fields";
import { clean } from "../../text/text";
import { CONFIG_FIELD, UNKNOWN_VALUE, type Edit } from "./edit";

const FREE_TEXT = /^(?:data|binaryData)\b|\.(?:annotations|args|command|httpHeaders|filters)\b/;
const HARMLESS =
  /\.(?:image|type|name|host|key|operator|effect|scheme|protocol|cidr|mountPath|\w*[pP]ort|\w+(?:Policy|Name|IP|Type))$|\.(?:resources|labels|selector|nodeSelector|podSelector|tolerations|affinity|hosts|hostnames|loadBalancerSourceRanges)\b|env\[BAO_LOG_\w+\]/;
const HEALTH_PATH = /^\/v1\/sys\/[\w-]+(?:[?&][a-z]+=(?:true|false|\d{3}))*$/;
const SETTING = /^\s*"?([a-z][a-z_]{1,40})"?\s*(?:[=:]\s*([^=\s].*?),?|(?:"[^"]*"\s*)*\{)\s*$/;
const HARMLESS_SETTING =
  /^(?:ui|log_level|log_format|tls_disable|disable_\w+|\w+_(?:ttl|timeout|duration|size|time))$/;

/** @param isApplied true if the apply has already undone the edit */
export function describeEdit(edit: Edit, isApplied: boolean): string {
  const { object, field, live, wanted } = edit;
  const name = clean(`${object.kind} ${nameOf(object)}`);
  if (field === "") return `${name} was deleted${isApplied ? "" : ", and would be created again"}`;
  const [before, after] = [show(field, live, wanted), show(field, wanted, live)];
  const next = before === after ? "another one" : after;
  const change = isApplied ? `was ${before}, and is now ${next}` : `is ${before}, and would become ${next}`;
  return `${name}: ${clean(field)} ${change}`;
}

function show(field: string, value: unknown, other: unknown): string {
  if (value === UNKNOWN_VALUE) return "the value in Git";
  if (value === undefined || value === null) return "absent";
  if (field === CONFIG_FIELD && typeof value === "string" && typeof other === "string")
    return ownSettings(value, other);
  if (typeof value === "object") return clean(JSON.stringify(masked(field, value)), 160);
  return clean(String(masked(field, value)));
}

/** Returns true if a message must not show all of this value. */
export function hasHiddenText(field: string, value: unknown): boolean {
  return JSON.stringify(masked(field, value)) !== JSON.stringify(value);
}

function masked(field: string, value: unknown): unknown {
  if (Array.isArray(value)) return value.map((item) => masked(field, item));
  if (typeof value === "object" && value !== null)
    return Object.fromEntries(
      Object.entries(value).map(([key, one]) => [key, masked(`${field}.${key}`, one)]),
    );
  const isPlain = typeof value === "string" ? HEALTH_PATH.test(value) : !field.endsWith(".value");
  return !FREE_TEXT.test(field) && (isPlain || HARMLESS.test(field)) ? value : "a hidden text";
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
  return settings.length === 0 ? "a hidden text" : clean(`a config with ${settings.join(", ")}`);
}
