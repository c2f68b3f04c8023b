import assert from "node:assert/strict";
import { printed } from "../../support/printed";
import { z } from "zod";
import { parseConfig, plainConfig } from "../../../config";
import { bareSchema } from "../../../components/config/configPath";
import { configSchema, PROJECT } from "../../../components/config/configSchema";
import { typedValue } from "../../../components/config/typedValue";

type Path = readonly (string | number)[];

/** The paths of all text keys below a schema, with one entry for each list and each map of labels. */
function textPaths(schema: unknown, path: Path = []): Path[] {
  const one = bareSchema(schema);
  if (one instanceof z.ZodObject)
    return Object.entries(one.shape).flatMap(([key, inner]) => textPaths(inner, [...path, key]));
  if (one instanceof z.ZodArray) return textPaths(one.element, [...path, 0]);
  if (one instanceof z.ZodRecord) return textPaths(one.valueType, [...path, "a"]);
  return one instanceof z.ZodType && one.type === "string" ? [path] : [];
}

/** A config with one value at a path, in the way Pulumi hands it over: objects and lists as JSON. */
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

describe("config keys that hold text", () => {
  const paths = textPaths(configSchema);

  for (const path of paths)
    it(`keep it, whatever it looks like: ${path.join(".")}`, () => {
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

  it("are many, nested and in lists", () => {
    assert.ok(paths.length > 30);
  });

  it("may be a namespace, a context or a release of digits (pulumi#11499)", () => {
    const values = { ...given(["context"], 210987654321), ...given(["namespace"], 123) };
    const { context, namespace, release } = parsed({ ...values, ...given(["release"], "true") });
    assert.deepEqual([context, namespace, release], ["210987654321", "123", "true"]);
  });

  it("are refused where YAML has changed the digits: 2.10 without quotes would be stack 2.1", () => {
    const { key, found, expected } = finding(given(["rehearsal", "stack"], 2.1));
    assert.deepEqual([key, found], ["openbao-migration:rehearsal.stack", "2.1"]);
    assert.match(expected, /^text in quotes/);
  });
});

describe("config keys that hold something else", () => {
  it("take a number or a boolean in quotes as well", () => {
    const { replicas, rehearsal, alerts } = parsed({
      ...given(["replicas"], "5"),
      ...given(["rehearsal", "maxAgeHours"], "24"),
      ...given(["alerts", "enabled"], "true"),
    });
    assert.deepEqual([replicas, rehearsal.maxAgeHours, alerts.enabled], [5, 24, true]);
  });

  it("are not set while nothing stands behind them", () => {
    const { git, keySecret } = parsed({ ...given(["git"], null), ...given(["keySecret", "name"], null) });
    assert.equal(git, undefined);
    // Pulumi 3.259 makes an empty text of it.
    const empty = { [`${PROJECT}:tls`]: "", [`${PROJECT}:context`]: "", [`${PROJECT}:replicas`]: "" };
    assert.deepEqual(parsed(empty), parsed({}));
    assert.equal(keySecret.name, "openbao-unseal");
  });

  it("are refused in plain words", () => {
    assert.match(
      finding(given(["rollback"], "yes please")).expected,
      /^one of: false, true, keep-writes, one-node$/,
    );
    assert.match(finding(given(["replicas"], 0)).expected, /^at least 1$/);
    assert.match(finding(given(["stage"], "moon")).expected, /^one of: network, backup, /);
    assert.match(printed(finding(given(["waivers"], "all")).fix), /docs\/config\.md/);
  });
});
