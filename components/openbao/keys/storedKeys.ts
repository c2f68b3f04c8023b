// Parses unseal keys and tokens in the forms in which users store them: a single key with a line break, a
// list of keys, or the whole output of `bao operator init` as JSON, YAML or text, possibly with terminal
// colour codes. No error from this file quotes the parsed text.
import { stripVTControlCharacters } from "node:util";
import { parse } from "yaml";
import { at, textAt, textsAt } from "../../cluster/fields.ts";
import { keyBytes } from "./shamir.ts";

/** The keys and the token found in a text that contains more than one value. */
export interface StoredKeys {
  /** The unseal key or its key shares; with auto-unseal, the recovery keys. */
  readonly keys: readonly string[];
  /**
   * Every encoding of every key that appears in the text. For example, JSON output has each key in both
   * base64 and hex.
   */
  readonly spellings: readonly string[];
  readonly token?: string;
}

/**
 * The fields that contain keys in the output of `bao operator init` and of sys/init, in order of precedence.
 */
const KEY_FIELDS = [
  "unseal_keys_b64",
  "unseal_keys_hex",
  "keys_base64",
  "keys",
  "recovery_keys_b64",
  "recovery_keys_hex",
  "recovery_keys_base64",
  "recovery_keys",
];
/** The size of the largest text that is parsed. Even the JSON output for 255 key shares, OpenBao's maximum, is shorter. */
export const MAX_STORED_BYTES = 100_000;

/**
 * Cleans up a single stored value by removing terminal colour codes, comments, surrounding white space, and the
 * quotes that jq leaves.
 */
export function bareValue(text: string): string {
  return withoutComments(stripVTControlCharacters(text))
    .trim()
    .replace(/^(["'])([^"'\s]*)\1$/, "$2");
}

/** A comment begins with "#" at the start of a line or after white space. A single word is kept, because a token may look so. */
function withoutComments(text: string): string {
  return /^\S+$/.test(text.trim()) ? text : text.replace(/(?<!\S)#.*/g, "");
}

/**
 * Extracts the keys and the token from a stored text. Returns undefined if the text is a single value or has
 * an unknown format.
 */
export function storedKeys(stored: string): StoredKeys | undefined {
  if (stored.length > MAX_STORED_BYTES) return undefined;
  const text = stripVTControlCharacters(stored);
  return (
    parseKeyList(text) ?? parseFields(jsonIn(text)) ?? parsePrintedOutput(text) ?? parseFields(yamlIn(text))
  );
}

/**
 * Removes the keys from the output of `bao operator init`, and keeps the rest so that other tools can still
 * read the token from it. Returns undefined if the text has no token.
 */
export function withoutKeys(text: string): string | undefined {
  const { spellings = [], token } = storedKeys(text) ?? {};
  if (token === undefined) return undefined;
  // A key may not appear literally in the text, because JSON can escape its characters. In that case, return
  // a new document with only the token.
  if (!spellings.every((key) => text.includes(key))) return `${JSON.stringify({ root_token: token })}\n`;
  return spellings.reduce((rest, key) => rest.replaceAll(key, ""), text);
}

/** Formats one unseal key and a root token like the output of `bao operator init -format=json`. */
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

function parseFields(object: unknown): StoredKeys | undefined {
  // `auth.client_token` is where `bao login` and `bao token create` print the token.
  const token = textAt(object, "root_token") ?? textAt(object, "auth", "client_token");
  if (token === undefined && KEY_FIELDS.every((field) => at(object, field) === undefined)) return undefined;
  const lists = KEY_FIELDS.map((field) => textsAt(object, field).filter((key) => key !== ""));
  return {
    keys: lists.find((list) => list.length > 0) ?? [],
    spellings: lists.flat(),
    ...(token && { token }),
  };
}

function parsePrintedOutput(text: string): StoredKeys | undefined {
  const lines = [...text.matchAll(/\bKey (\d+):[ \t]*([A-Za-z0-9+/=]{16,})?/g)];
  const tokens = [...text.matchAll(/\bRoot Token:[ \t]*([\w.-]{16,})?/g)];
  // Reject a text that contains the output of two initialisations, because their keys belong to different
  // stores.
  const isSingleInit = tokens.length <= 1 && new Set(lines.map(([, number]) => number)).size === lines.length;
  if (lines.length + tokens.length === 0 || !isSingleInit) return undefined;
  const keys = lines.flatMap(([, , key]) => key ?? []);
  const token = tokens[0]?.[1];
  return { keys, spellings: keys, ...(token && { token }) };
}

/** Parses a plain list of key shares: one per line, separated by commas, or as a JSON array. */
function parseKeyList(text: string): StoredKeys | undefined {
  const keys = withoutComments(text)
    .split(/[\s,"[\]]+/)
    .filter((one) => one !== "");
  const areKeys = keys.length > 0 && keys.every((key) => (keyBytes(key)?.length ?? 0) >= 32);
  return areKeys && keys[0] !== bareValue(text) ? { keys, spellings: keys } : undefined;
}

/** Parses the JSON object in a text, ignoring any lines that kubectl printed before or after it. */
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
    // Parse every value as a string, because a hex key can look like a number. Suppress warnings, because
    // they would quote the key.
    return parse(lines.join("\n"), { schema: "failsafe", logLevel: "error" });
  } catch {
    return undefined;
  }
}
