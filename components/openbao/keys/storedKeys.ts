// People keep keys as they got them: one key with a line break, a list, or all that `bao operator init` printed, as JSON,
// YAML or text, with a terminal's colours. This file reads each form. No error of it holds any of the text.
import { stripVTControlCharacters } from "node:util";
import { parse } from "yaml";
import { at, textAt, textsAt } from "../../cluster/fields";
import { keyBytes } from "./shamir";

/** What a text with more than one value holds. */
export interface StoredKeys {
  /** The unseal key or its key shares; with auto-unseal, the recovery keys. */
  readonly keys: readonly string[];
  /** Each of them as often as the text has it: JSON has base64 and hex. */
  readonly spellings: readonly string[];
  readonly token?: string;
}

/** Fields of `bao operator init` and of the API's sys/init, in the order in which they count. */
const KEY_FIELDS = [
  ...["unseal_keys_b64", "unseal_keys_hex", "keys_base64", "keys"],
  ...["recovery_keys_b64", "recovery_keys_hex", "recovery_keys_base64", "recovery_keys"],
];
/** Characters. The JSON of 255 key shares has fewer. */
const MAX_TEXT = 100_000;

/** One value as it is meant: without colours, white space at its ends, and the quotes that jq leaves. */
export function bareValue(text: string): string {
  return stripVTControlCharacters(text)
    .trim()
    .replace(/^(["'])([^"'\s]*)\1$/, "$2");
}

/** @returns undefined for a single value, and for a text that is not understood */
export function storedKeys(stored: string): StoredKeys | undefined {
  if (stored.length > MAX_TEXT) return undefined;
  const text = stripVTControlCharacters(stored);
  return ofFields(jsonIn(text)) ?? ofPrinted(text) ?? ofFields(yamlIn(text)) ?? ofList(text);
}

/** The output of an init with its keys cut out, so that whatever reads the token there still can; undefined without a token. */
export function withoutKeys(text: string): string | undefined {
  const { spellings = [], token } = storedKeys(text) ?? {};
  if (token === undefined) return undefined;
  // JSON may write a character of a key as an escape.
  if (!spellings.every((key) => text.includes(key))) return `${JSON.stringify({ root_token: token })}\n`;
  return spellings.reduce((rest, key) => rest.replaceAll(key, ""), text);
}

/** As `bao operator init -format=json` prints one key. */
export function initJson(unsealKey: string, rootToken: string): string {
  const key = keyBytes(unsealKey);
  const printed = {
    unseal_keys_b64: [key?.toString("base64") ?? unsealKey],
    unseal_keys_hex: [key?.toString("hex") ?? unsealKey],
    unseal_shares: 1,
    unseal_threshold: 1,
    root_token: rootToken,
  };
  return `${JSON.stringify(printed, null, 2)}\n`;
}

function ofFields(object: unknown): StoredKeys | undefined {
  // The second is what `bao login` and `bao token create` print.
  const token = textAt(object, "root_token") ?? textAt(object, "auth", "client_token");
  if (token === undefined && KEY_FIELDS.every((field) => at(object, field) === undefined)) return undefined;
  const lists = KEY_FIELDS.map((field) => textsAt(object, field).filter((key) => key !== ""));
  return {
    keys: lists.find((list) => list.length > 0) ?? [],
    spellings: lists.flat(),
    ...(token && { token }),
  };
}

function ofPrinted(text: string): StoredKeys | undefined {
  const lines = [...text.matchAll(/\bKey (\d+):[ \t]*([A-Za-z0-9+/=]{16,})?/g)];
  const tokens = [...text.matchAll(/\bRoot Token:[ \t]*([\w.-]{16,})?/g)];
  // Two outputs, one after the other, are of two stores.
  const isOne = tokens.length <= 1 && new Set(lines.map(([, number]) => number)).size === lines.length;
  if (lines.length + tokens.length === 0 || !isOne) return undefined;
  const keys = lines.flatMap(([, , key]) => key ?? []);
  const token = tokens[0]?.[1];
  return { keys, spellings: keys, ...(token && { token }) };
}

/** One key share a line, with commas between them, or as a list in JSON. */
function ofList(text: string): StoredKeys | undefined {
  const keys = text.split(/[\s,"[\]]+/).filter((one) => one !== "");
  const areKeys = keys.length > 0 && keys.every((key) => (keyBytes(key)?.length ?? 0) >= 32);
  return areKeys && keys[0] !== bareValue(text) ? { keys, spellings: keys } : undefined;
}

/** kubectl's own lines may stand around it. */
function jsonIn(text: string): unknown {
  try {
    return JSON.parse(text.slice(text.indexOf("{"), text.lastIndexOf("}") + 1));
  } catch {
    return undefined;
  }
}

function yamlIn(text: string): unknown {
  const lines = text.split(/[\r\n]+/).filter((line) => /^\s*(?:-\s|\w+:)/.test(line));
  try {
    // Every value as text: a key in hex may look like a number. A warning would quote it.
    return parse(lines.join("\n"), { schema: "failsafe", logLevel: "error" });
  } catch {
    return undefined;
  }
}
