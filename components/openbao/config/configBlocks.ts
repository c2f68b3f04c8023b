import { parseDocument } from "yaml";
import { hclItems, type HclObject } from "./hclBlocks.ts";
import { keyName, plainObject } from "./hclLiteral.ts";
import { hclSyntaxError, lineAt, ServerConfigError } from "./hclTokens.ts";

/** A server config in one of the forms that the Helm chart accepts: HCL text, JSON text, or a map. */
export type ServerConfig = string | object;

/** One block of the server config, independent of whether the config is HCL, JSON or a map. */
export interface ConfigBlock {
  readonly labels: readonly string[];
  readonly fields: Readonly<Record<string, unknown>>;
  /** The block's location for use in messages: a line number, or a path of keys. */
  readonly where: string;
  /** The block's parsed HCL body. Absent if the config is JSON or a map. */
  readonly body?: HclObject;
}

/** How many labels a block of each name can have (`audit "file" "path/"`). */
const LABELS = {
  storage: 1,
  backend: 1,
  ha_storage: 1,
  listener: 1,
  service_registration: 1,
  audit: 2,
  initialize: 1,
  plugin: 2,
  seal: 1,
} as const;
export type BlockName = keyof typeof LABELS;

/**
 * Normalises a server config: JSON text is parsed into a map, while HCL text and maps are returned unchanged.
 */
export function parsedConfig(config: ServerConfig): string | Record<string, unknown> {
  if (typeof config !== "string") return plainMap(config, "the whole config");
  if (!/^\s*\{(?!\{)/.test(config)) return config;
  let parsed: unknown;
  try {
    parsed = JSON.parse(config);
  } catch {
    throw new ServerConfigError(
      'OpenBao\'s server config begins with "{", so the server reads it as JSON, but it is not valid JSON. Correct it',
    );
  }
  // If a key is repeated, JSON.parse keeps only the last value, but the server reads each value as a block.
  // Reject such a config.
  if (parseDocument(config, { schema: "json", uniqueKeys: true }).errors.length > 0) {
    throw new ServerConfigError(
      "OpenBao's server config has the same key more than once in a JSON map, and this program would read only the last value. Write the values as a list under one key",
    );
  }
  return plainMap(parsed, "the whole config");
}

/**
 * Returns all blocks with this name, in config order.
 * @throws ServerConfigError if an item with this name is not a block
 */
export function configBlocks(config: ServerConfig, name: BlockName): ConfigBlock[] {
  const parsed = parsedConfig(config);
  return typeof parsed === "string" ? hclBlocks(parsed, name) : mapBlocks(parsed, name);
}

/**
 * Returns a top-level setting, or undefined if it is absent. Like the server, this ignores the case of the
 * name.
 */
export function topLevel(config: ServerConfig, name: string): unknown {
  const parsed = parsedConfig(config);
  if (typeof parsed !== "string") return field(parsed, name);
  const items = hclItems(parsed).filter((item) => keyName(parsed, item.keys[0]!).toLowerCase() === name);
  const last = items.at(-1);
  return last === undefined ? undefined : field(plainObject(parsed, { ...EMPTY, items: [last] }), name);
}

/** Returns the field with this name, ignoring case. */
export function field(fields: Readonly<Record<string, unknown>>, name: string): unknown {
  if (Object.hasOwn(fields, name)) return fields[name];
  return Object.entries(fields).find(([key]) => key.toLowerCase() === name)?.[1];
}

/** Returns true for a map of the config. Unlike `isMap`, it rejects the instance of a class, such as a `Templated` value. */
export function isPlainMap(value: unknown): value is Record<string, unknown> {
  if (typeof value !== "object" || value === null) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === Object.prototype || prototype === null;
}

const EMPTY: HclObject = { kind: "object", items: [], templated: false, start: 0, end: 0 };

function hclBlocks(source: string, name: BlockName): ConfigBlock[] {
  return hclItems(source)
    .filter((item) => keyName(source, item.keys[0]!).toLowerCase() === name)
    .map((item) => {
      const body = item.value;
      if (body.kind !== "object" || item.keys.length - 1 > LABELS[name]) {
        throw hclSyntaxError(source, item.start, `"${name}" in another form`, `${name} "TYPE" { ... }`);
      }
      return {
        labels: item.keys.slice(1).map((key) => keyName(source, key)),
        fields: plainObject(source, body),
        where: `line ${lineAt(source, item.start)}`,
        body,
      };
    });
}

function mapBlocks(config: Record<string, unknown>, name: BlockName): ConfigBlock[] {
  return Object.entries(config)
    .filter(([key]) => key.toLowerCase() === name)
    .flatMap(([key, value]) => flattenBlocks(value, [], LABELS[name], key));
}

/** HCL's JSON form nests labels as maps, and repeats blocks as lists, at any level. */
function flattenBlocks(
  value: unknown,
  labels: readonly string[],
  depth: number,
  where: string,
): ConfigBlock[] {
  if (Array.isArray(value)) {
    return value.flatMap((each, index) => flattenBlocks(each, labels, depth, `${where}[${index}]`));
  }
  const fields = plainMap(value, `"${where}"`);
  const entries = Object.entries(fields);
  const nested =
    entries.length > 0 && entries.every(([, inner]) => isPlainMap(inner) || Array.isArray(inner));
  if (depth === 0 || !nested) return [{ labels, fields, where }];
  return entries.flatMap(([label, inner]) =>
    flattenBlocks(inner, [...labels, label], depth - 1, `${where}.${label}`),
  );
}

function plainMap(value: unknown, what: string): Record<string, unknown> {
  if (isPlainMap(value)) return value;
  throw new ServerConfigError(
    `OpenBao's server config: ${what} is ${Array.isArray(value) ? "a list" : `of type ${typeof value}`}, and must be a map. ` +
      "Correct it in the Helm values of the release",
  );
}
