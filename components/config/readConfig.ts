import { allConfig } from "@pulumi/pulumi/runtime/config.js"; // The whole package is 700 modules, in steps too.
import {
  METHOD_RULES,
  DELIVERY_RULES,
  ROLLBACK_AND_CLEANUP_RULES,
  SEAL_RULES,
  KEY_FILE_RULES,
  TALOS_RULE,
  HARDEN_RULES,
} from "./configRules.ts";
import { sanitizeLengths, describeRedacted, formatValue } from "./configValue.ts";
import { type MigrationConfig, configKey, configSchema } from "./configSchema.ts";
import type { ConfigFinding } from "./configRule.ts";
import { MIGRATION_METHODS } from "./migrationMethod.ts";
import { typedValue } from "./typedValue.ts";
import type { z } from "zod";
import { knownKeys, formatConfigPath } from "./configPath.ts";
import { docsPath, removeConfig, setConfig } from "./commands.ts";
import { askToSet, type Remedy } from "./remedy.ts";
import { isPathKey, withPathKeys } from "./pathKeys.ts";
import { secretKey } from "./keyConfig.ts";

export type ConfigResult =
  | { readonly ok: true; readonly config: MigrationConfig }
  | {
      readonly ok: false;
      readonly findings: readonly ConfigFinding[];
      readonly raw: Readonly<Record<string, unknown>>;
    };

const RULES = [
  TALOS_RULE,
  ...ROLLBACK_AND_CLEANUP_RULES,
  ...METHOD_RULES,
  ...DELIVERY_RULES,
  ...SEAL_RULES,
  ...KEY_FILE_RULES,
  ...HARDEN_RULES,
];

/**
 * Validates raw config values against the schema and the rules between keys, and returns all errors at once.
 */
export function parseConfig(raw: Readonly<Record<string, unknown>>): ConfigResult {
  const values = configValues(raw);
  const parsed = configSchema.safeParse(values);
  const issues = parsed.success ? [] : parsed.error.issues;
  const broken = new Set(issues.map((issue) => String(issue.path[0])));
  const valid = parsed.success ? parsed.data : parseValidKeys(values, broken);
  const faults = RULES.filter((rule) => rule.reads.every((key) => !broken.has(key))).flatMap((rule) =>
    rule.faults(valid),
  );
  const findings = [
    ...Object.entries(raw).flatMap(([key, value]) =>
      isPathKey(key) ? [missingPathFlagFinding(key, value)] : [],
    ),
    ...issues.flatMap((issue) => schemaFindings(issue, values)),
    ...faults.map((fault) => ({ ...fault, key: configKey(fault.key) })),
  ];
  if (parsed.success && findings.length === 0) return { ok: true, config: withOwnRollback(parsed.data) };
  return { ok: false, findings, raw };
}

/** A server that was one Raft node has only one rollback: it returns to that node, which keeps every write. */
function withOwnRollback(config: MigrationConfig): MigrationConfig {
  const isSame = config.rollback === "keep-writes" && MIGRATION_METHODS[config.carry].keepsStore;
  return isSame ? { ...config, rollback: "one-node" } : config;
}

/**
 * Prepares raw values for the schema: converts them to their types, and moves keys that were set without
 * --path to their nested position.
 */
export function configValues(raw: Readonly<Record<string, unknown>>): Record<string, unknown> {
  const typed = (values: unknown) =>
    sanitizeLengths(typedValue(configSchema, values) as Record<string, unknown>);
  return Object.keys(raw).some(isPathKey) ? typed(withPathKeys(typed(raw))) : typed(raw);
}

/**
 * Parses only the valid keys, with their defaults, so that the rules between them can be checked even if
 * another key is invalid.
 */
function parseValidKeys(
  raw: Readonly<Record<string, unknown>>,
  broken: ReadonlySet<string>,
): Partial<MigrationConfig> {
  const valid = Object.entries(configSchema.shape).filter(([key]) => !broken.has(key));
  return Object.fromEntries(valid.map(([key, schema]) => [key, schema.parse(raw[key])]));
}

/** Reads this stack's config. Objects and lists arrive as JSON text. */
export function readConfig(): ConfigResult {
  return parseConfig(plainConfig(allConfig()));
}

/**
 * The values that mean "not set": what Pulumi passes for a key without a value, and the empty defaults in
 * Pulumi.yaml.
 */
const NOT_SET = ["", "{}"];

/**
 * Returns this project's keys from Pulumi's config, without their prefix. The values stay text, and keys that
 * are not set are left out.
 */
export function plainConfig(all: Readonly<Record<string, string>>): Record<string, unknown> {
  const prefix = configKey("");
  const own = Object.entries(all).filter(([key]) => key.startsWith(prefix));
  const raw = own.map(([key, value]) => [key.slice(prefix.length), value] as const);
  return Object.fromEntries(raw.filter(([, value]) => !NOT_SET.includes(value)));
}

/** Matches the config keys into which somebody may paste a key or a token in place of its name or path. */
const MAY_HOLD_KEY = /^(?:keySecret|keyFile|tokenFile)/;

type Issue = z.core.$ZodIssue;

/** Converts one of zod's validation issues into findings for the report of the preflight checks. */
function schemaFindings(issue: Issue, values: unknown): ConfigFinding[] {
  const at = issue.path;
  if (issue.code === "unrecognized_keys") {
    return issue.keys.map((key) => ({
      key: configKey(formatConfigPath([...at, key])),
      found: "an unknown key",
      expected: `one of: ${knownKeys(configSchema, at).join(", ")}`,
      fix: [
        "Correct its spelling in the stack's config file, or remove it:",
        at.length === 0
          ? { tool: "config-rm", key, literal: true }
          : removeConfig(formatConfigPath([...at, key])),
      ],
    }));
  }
  const value = at.reduce<unknown>(
    (node, part) => (node as Record<PropertyKey, unknown> | undefined)?.[part],
    values,
  );
  const key = configKey(formatConfigPath(at));
  return [
    {
      key,
      found: MAY_HOLD_KEY.test(String(at[0])) ? describeRedacted(value) : formatValue(value),
      expected: describeExpected(issue, value),
      fix: remedyForIssue(issue, formatConfigPath(at)),
    },
  ];
}

const KINDS: Readonly<Record<string, string>> = {
  string: "text",
  int: "a whole number",
  number: "a number",
  boolean: "true or false",
  array: "a list",
  object: "an object with members",
  record: "an object with members",
};

function describeExpected(issue: Issue, value: unknown): string {
  switch (issue.code) {
    case "invalid_type":
      if (issue.expected === "string" && typeof value === "number")
        return "text in quotes: without quotes YAML reads the value as a number, and may change its digits";
      return KINDS[issue.expected] ?? issue.expected;
    case "invalid_value":
      return `one of: ${issue.values.map(String).join(", ")}`;
    case "too_small":
      return `at least ${issue.minimum}${unitSuffix(issue.origin)}`;
    case "too_big":
      return `at most ${issue.maximum}${unitSuffix(issue.origin)}`;
    default:
      return issue.message;
  }
}

function unitSuffix(origin: string): string {
  if (origin === "string") return " characters";
  return origin === "array" ? " entries" : "";
}

function remedyForIssue(issue: Issue, key: string): Remedy {
  const wanted = issue.code === "invalid_type" ? issue.expected : "";
  if (["array", "object", "record"].includes(wanted))
    return `Write it in the stack's config file as ${docsPath("config.md")} shows.`;
  if (key === "stage")
    return [
      "Set the config key stage. A migration begins with stage network:",
      setConfig({ stage: "network" }),
    ];
  return askToSet(key, "a value of the expected kind");
}

function missingPathFlagFinding(key: string, value: unknown): ConfigFinding {
  // Somebody may have put the unseal key itself into keySecret, and it must not end up in a log.
  const isPrintable =
    typeof value !== "object" &&
    String(value).length <= 500 &&
    !(MAY_HOLD_KEY.test(key) && !secretKey.safeParse(String(value)).success);
  return {
    key: configKey(key),
    found: "a key that was set without --path, so that Pulumi stored its whole path as one name",
    expected: "a nested key",
    fix: [
      "Remove it, and set it again with --path:",
      { tool: "config-rm", key, literal: true },
      ...(isPrintable ? [setConfig({ [key]: String(value) })] : askToSet(key, "its value")),
    ],
  };
}
