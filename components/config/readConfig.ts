import { allConfig } from "@pulumi/pulumi/runtime/config"; // The whole package is 700 modules, in steps too.
import { CARRY_RULES, DELIVERY_RULES, LATE_RULES, SEAL_RULES, TALOS_RULE, HARDEN_RULES } from "./configRules";
import { measurable, hidden, shown } from "./configValue";
import { type MigrationConfig, configKey, configSchema } from "./configSchema";
import type { ConfigFinding } from "./configRule";
import { typedValue } from "./typedValue";
import type { z } from "zod";
import { knownKeys, pathOf } from "./configPath";

export type ConfigResult =
  | { readonly ok: true; readonly config: MigrationConfig }
  | {
      readonly ok: false;
      readonly findings: readonly ConfigFinding[];
      readonly raw: Readonly<Record<string, unknown>>;
    };

const RULES = [TALOS_RULE, ...LATE_RULES, ...CARRY_RULES, ...DELIVERY_RULES, ...SEAL_RULES, ...HARDEN_RULES];

/** Pure: checks plain values, and gives every fault at once. */
export function parseConfig(raw: Readonly<Record<string, unknown>>): ConfigResult {
  const values = measurable(typedValue(configSchema, raw) as Record<string, unknown>);
  const parsed = configSchema.safeParse(values);
  const issues = parsed.success ? [] : parsed.error.issues;
  const broken = new Set(issues.map((issue) => String(issue.path[0])));
  const sound = parsed.success ? parsed.data : soundKeys(values, broken);
  const faults = RULES.filter((rule) => rule.reads.every((key) => !broken.has(key))).flatMap((rule) =>
    rule.faults(sound),
  );
  const findings = [
    ...issues.flatMap((issue) => schemaFindings(issue, values)),
    ...faults.map((fault) => ({ ...fault, key: configKey(fault.key) })),
  ];
  if (parsed.success && findings.length === 0) return { ok: true, config: parsed.data };
  return { ok: false, findings, raw };
}

/** The keys without a finding, with defaults, so that one broken key hides no fault between others. */
function soundKeys(
  raw: Readonly<Record<string, unknown>>,
  broken: ReadonlySet<string>,
): Partial<MigrationConfig> {
  const sound = Object.entries(configSchema.shape).filter(([key]) => !broken.has(key));
  return Object.fromEntries(sound.map(([key, schema]) => [key, schema.parse(raw[key])]));
}

/** Reads this stack's config. Objects and lists arrive as JSON text. */
export function readConfig(): ConfigResult {
  return parseConfig(plainConfig(allConfig()));
}

/** What Pulumi gives for a key with nothing behind it, and the defaults of Pulumi.yaml that mean the same. */
const NOT_SET = ["", "{}"];

/** This project's keys, each with the text that Pulumi has for it. */
export function plainConfig(all: Readonly<Record<string, string>>): Record<string, unknown> {
  const prefix = configKey("");
  const own = Object.entries(all).filter(([key]) => key.startsWith(prefix));
  const raw = own.map(([key, value]) => [key.slice(prefix.length), value] as const);
  return Object.fromEntries(raw.filter(([, value]) => !NOT_SET.includes(value)));
}

type Issue = z.core.$ZodIssue;

/** What the schema refuses, in the words of the report. */
function schemaFindings(issue: Issue, values: unknown): ConfigFinding[] {
  const at = issue.path;
  if (issue.code === "unrecognized_keys") {
    return issue.keys.map((key) => ({
      key: configKey(pathOf([...at, key])),
      found: "an unknown key",
      expected: `one of: ${knownKeys(configSchema, at).join(", ")}`,
      fix: "correct its spelling, or remove it",
    }));
  }
  const value = at.reduce<unknown>(
    (node, part) => (node as Record<PropertyKey, unknown> | undefined)?.[part],
    values,
  );
  const key = configKey(pathOf(at));
  return [
    {
      key,
      found: at[0] === "keySecret" ? hidden(value) : shown(value),
      expected: expectedBy(issue, value),
      fix: fixOf(issue, key),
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

function expectedBy(issue: Issue, value: unknown): string {
  switch (issue.code) {
    case "invalid_type":
      if (issue.expected === "string" && typeof value === "number")
        return "text in quotes: without them YAML takes it for a number, and may change its digits";
      return KINDS[issue.expected] ?? issue.expected;
    case "invalid_value":
      return `one of: ${issue.values.map(String).join(", ")}`;
    case "too_small":
      return `at least ${issue.minimum}${unitOf(issue.origin)}`;
    case "too_big":
      return `at most ${issue.maximum}${unitOf(issue.origin)}`;
    default:
      return issue.message;
  }
}

function unitOf(origin: string): string {
  if (origin === "string") return " characters";
  return origin === "array" ? " entries" : "";
}

function fixOf(issue: Issue, key: string): string {
  const wanted = issue.code === "invalid_type" ? issue.expected : "";
  if (["array", "object", "record"].includes(wanted))
    return `write it in the stack's config file as docs/config.md shows`;
  // Without this flag Pulumi may refuse a value whose key looks like that of a secret.
  const plain = /secret|token/i.test(key) ? " --plaintext" : "";
  return `pulumi config set${plain} ${/[.[]/.test(key) ? "--path " : ""}'${key}' VALUE`;
}
