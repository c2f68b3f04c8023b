import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { parseConfig, plainConfig } from "../../config.ts";
import { configSchema, PROJECT } from "../../components/config/configSchema.ts";

function project(name: string): string {
  return readFileSync(join(import.meta.dirname, "../..", name), "utf8");
}

const { config: declared } = parse(project("Pulumi.yaml")) as {
  config: Record<string, { description: string; default: unknown }>;
};

/** Pulumi keeps every value as text, objects as JSON. */
function asPulumiGives(value: unknown): string {
  return typeof value === "object" ? JSON.stringify(value) : String(value);
}

function typeOf(value: unknown): string {
  if (Array.isArray(value)) return "array";
  return typeof value === "number" ? "integer" : typeof value;
}

describe("the config keys in Pulumi.yaml", () => {
  const keys = Object.keys(configSchema.shape).sort();

  it("are exactly those of the schema, and each has a type and a description", () => {
    assert.deepEqual(Object.keys(declared).sort(), keys);
    for (const [key, { description }] of Object.entries(declared))
      assert.match(description, /^(string|integer|boolean|array|object)(, needed[^:]*)?: \S/, key);
  });

  it("have the same types and defaults as the schema", () => {
    const filled = Object.fromEntries(
      Object.entries(declared).map(([key, { default: value }]) => [
        `${PROJECT}:${key}`,
        asPulumiGives(value),
      ]),
    );
    const own = parseConfig({ ...plainConfig(filled), stage: "network" });
    assert.deepEqual(own, parseConfig({ stage: "network" }));
    for (const [key, { description, default: value }] of Object.entries(declared))
      assert.equal(typeOf(value), description.split(/[,:]/)[0], key);
  });
});
