// Generates docs/config.md from the schema that validates the config.
import { z } from "zod";
import { configSchema, type MigrationConfig } from "../../components/config/configSchema.ts";
import { pageHeader, table, type Page } from "./markdown.ts";

type Schema = z.core.JSONSchema.JSONSchema;

/** Additional notes that are too long for a key's description. Each is printed below that key's table. */
const NOTES: { readonly [Key in keyof MigrationConfig]?: string } = {
  talos: `Set this key if your nodes have \`NetworkDefaultActionConfig\` with \`ingress: block\`, and the CNI gives traffic between pods a node's address. Stage
\`land\` writes the NetworkRuleConfig \`openbao-raft\` into \`git.talosPatch\`. With \`nodes\`, stage \`network\` also applies it, using
the talosctl on your PATH and without a reboot. Nodes that accept traffic by default are not changed.`,
  tls: `The program trusts only this CA and this name, and never falls back to HTTP. It does not change the listener. The certificate must contain
the name of every node, or \`*.RELEASE-internal\`. A listener that requires client certificates is not supported.`,
  alerts: `The PrometheusRule \`RELEASE-raft\` has alerts for full volumes, a sealed node, a missing leader, lost voters and missing metrics. It needs
[a monitor that scrapes every server](day-after.md#monitoring), and the preview says if something keeps its alerts from firing. The rule stays until
you delete it.`,
};

export const CONFIG_PAGE: Page = {
  name: "config.md",
  lines() {
    const keys = listMembers(z.toJSONSchema(configSchema, { io: "input", unrepresentable: "any" }));
    return [
      ...pageHeader("Config", "the schema in components/config"),
      "The config is in `Pulumi.STACK.yaml`, where each key is written as `openbao-migration:KEY`. The `init` command writes the keys that your server needs.",
      "The file may have at most 1 MB, and an unknown key is an error. Put quotes around text such as `2.10` or `0123`, because YAML would read it as a number.",
      "A relative path on this machine is relative to the project's folder.",
      "",
      "```sh",
      "pulumi config set openbao-migration:replicas 5",
      "pulumi config set --plaintext --path openbao-migration:tls.caSecret openbao-ca",
      "```",
      "",
      "## All keys",
      "",
      ...table(COLUMNS, keys.map(tableRow)),
      ...keys.flatMap((key) => {
        const rows = nestedMembers(key).map(tableRow);
        const note = NOTES[key.name as keyof MigrationConfig] ?? "";
        return rows.length === 0 ? [] : [`## \`${key.name}\``, "", ...table(COLUMNS, rows), note, ""];
      }),
    ];
  },
};

const COLUMNS = ["Key", "Values", "Default", "Meaning"];

interface Member {
  readonly name: string;
  readonly schema: Schema;
  readonly isRequired: boolean;
}

function listMembers({ properties = {}, required = [] }: Schema, prefix = ""): Member[] {
  return Object.entries(properties).map(([name, schema]) => ({
    name: prefix + name,
    schema: schema as Schema,
    isRequired: required.includes(name),
  }));
}

/** Returns all keys nested in an object, or in the objects of a list, at any depth. */
function nestedMembers({ name, schema }: Member): Member[] {
  const own = listMembers(schema, `${name}.`);
  const ofItems = listMembers((schema.items ?? {}) as Schema, `${name}[].`);
  return [...own, ...ofItems].flatMap((member) => [member, ...nestedMembers(member)]);
}

function tableRow(member: Member): string[] {
  const { name, schema, isRequired } = member;
  const { default: value, description = "" } = schema;
  const shown = typeof value === "object" ? "" : `\`${String(value)}\``;
  const byDefault = isRequired ? describeRequirement(name) : value === undefined ? "" : shown;
  const isTop = !/[.[]/.test(name) && nestedMembers(member).length > 0;
  const values = isTop ? `[${describeValues(schema)}](#${name.toLowerCase()})` : describeValues(schema);
  return [`\`${name}\``, values, byDefault, description];
}

/** A nested key is only required if the object that contains it is in the config. */
function describeRequirement(name: string): string {
  const parent = name.split(".").slice(0, -1).join(".");
  if (parent === "") return "required";
  return parent.endsWith("[]") ? "required in each entry" : `required if \`${parent}\` is set`;
}

function describeValues(schema: Schema): string {
  const choices = schema.enum ?? (schema.const === undefined ? undefined : [schema.const]);
  if (choices !== undefined) return choices.map((one) => `\`${String(one)}\``).join(", ");
  if (schema.anyOf !== undefined) return schema.anyOf.map(describeValues).join(", or ");
  if (schema.type === "boolean") return "`true`, `false`";
  if (schema.type === "array") return `list of ${schema.minItems ?? 0} to ${schema.maxItems}`;
  if (schema.type === "integer" || schema.type === "number") return `${schema.minimum} to ${schema.maximum}`;
  return schema.type === "object" ? "object" : "text";
}
