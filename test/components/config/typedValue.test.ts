import assert from "node:assert/strict";
import { printed } from "../../support/printed.ts";
import { z } from "zod";
import { parseConfig, plainConfig } from "../../../config.ts";
import { bareSchema } from "../../../components/config/configPath.ts";
import { configSchema, PROJECT } from "../../../components/config/configSchema.ts";
import { typedValue } from "../../../components/config/typedValue.ts";

type Path = readonly (string | number)[];

/** Returns the paths of all string keys in a schema, with one sample entry for each list and each map. */
function textPaths(schema: unknown, path: Path = []): Path[] {
  const one = bareSchema(schema);
  if (one instanceof z.ZodObject)
    return Object.entries(one.shape).flatMap(([key, inner]) => textPaths(inner, [...path, key]));
  if (one instanceof z.ZodArray) return textPaths(one.element, [...path, 0]);
  if (one instanceof z.ZodRecord) return textPaths(one.valueType, [...path, "a"]);
  return one instanceof z.ZodType && one.type === "string" ? [path] : [];
}

/** Returns a config with one value at `path`, as Pulumi passes it: with objects and lists as JSON. */
function given(path: Path, value: unknown): Record<string, string> {
  const [key, ...rest] = path;
  const inner = rest.reduceRight((held, part) => (part === 0 ? [held] : { [part]: held }), value);
  const text = typeof inner === "object" ? JSON.stringify(inner) : String(inner);
  return { [`${PROJECT}:${key}`]: text };
}

const at = (value: unknown, path: Path) =>
  path.reduce((node, part) => (node as Record<string | number, unknown>)[part], value);

function parsed(values: Record<string, string>) {
  const result = parseConfig({ stage: "network", ...plainConfig(values) });
  if (!result.ok) assert.fail(JSON.stringify(result.findings));
  return result.config;
}

function finding(values: Record<string, string>) {
  const result = parseConfig({ stage: "network", ...plainConfig(values) });
  assert.ok(!result.ok);
  return result.findings[0]!;
}

describe("config keys of type string", () => {
  const paths = textPaths(configSchema);

  for (const path of paths)
    it(`include ${path.join(".")}, whose value stays a string even if it looks like a number, a boolean or a date`, () => {
      for (const [value, text] of [
        [123, "123"],
        ["0123", "0123"],
        ["1.10", "1.10"],
        ["1e3", "1e3"],
        [true, "true"],
        ["null", "null"],
        ["12345678901234567890", "12345678901234567890"],
        ["2026-12-31 00:00:00 +0000 UTC", "2026-12-31"],
      ] as const)
        assert.equal(at(typedValue(configSchema, plainConfig(given(path, value))), path), text);
    });

  it("are found in the schema by this test, which expects more than 30", () => {
    assert.ok(paths.length > 30);
  });

  it("accept a namespace, context or release that looks like a number or a boolean (pulumi/pulumi#11499)", () => {
    const values = { ...given(["context"], 210987654321), ...given(["namespace"], 123) };
    const { context, namespace, release } = parsed({ ...values, ...given(["release"], "true") });
    assert.deepEqual([context, namespace, release], ["210987654321", "123", "true"]);
  });

  it("are refused if YAML may have changed their digits, as an unquoted 2.10 becomes 2.1", () => {
    const { key, found, expected } = finding(given(["rehearsal", "stack"], 2.1));
    assert.deepEqual([key, found], ["openbao-migration:rehearsal.stack", "2.1"]);
    assert.match(expected, /^text in quotes/);
  });
});

describe("config keys of other types than string", () => {
  it("accept a number or a boolean in quotes", () => {
    const { replicas, rehearsal, alerts } = parsed({
      ...given(["replicas"], "5"),
      ...given(["rehearsal", "maxAgeHours"], "24"),
      ...given(["alerts", "enabled"], "true"),
    });
    assert.deepEqual([replicas, rehearsal.maxAgeHours, alerts.enabled], [5, 24, true]);
  });

  it("count as not set if their value is null or empty", () => {
    const { git, keySecret } = parsed({ ...given(["git"], null), ...given(["keySecret", "name"], null) });
    assert.equal(git, undefined);
    // Pulumi 3.259 passes a null as an empty string.
    const empty = { [`${PROJECT}:tls`]: "", [`${PROJECT}:context`]: "", [`${PROJECT}:replicas`]: "" };
    assert.deepEqual(parsed(empty), parsed({}));
    assert.equal(keySecret.name, "openbao-unseal");
  });

  it("are refused with a plain description of the allowed values if they are invalid", () => {
    assert.match(
      finding(given(["rollback"], "yes please")).expected,
      /^one of: false, true, keep-writes, one-node, discard-writes$/,
    );
    assert.match(finding(given(["replicas"], 0)).expected, /^at least 1$/);
    assert.match(finding(given(["stage"], "moon")).expected, /^one of: network, backup, /);
    assert.match(printed(finding(given(["waivers"], "all")).fix), /docs\/config\.md/);
  });
});
