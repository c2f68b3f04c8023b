// docs/config.md, from the schema that reads the config.
import { z } from "zod";
import { configSchema, type MigrationConfig } from "../../components/config/configSchema";
import { head, table, type Page } from "./markdown";

type Schema = z.core.JSONSchema.JSONSchema;

/** What a key's description has no room for. */
const NOTES: { readonly [Key in keyof MigrationConfig]?: string } = {
  talos: `For nodes with \`NetworkDefaultActionConfig\` \`ingress: block\`, if the CNI puts a node's address on the traffic of pods. Stage
\`land\` writes the NetworkRuleConfig \`openbao-raft\` into \`git.talosPatch\`. With \`nodes\`, stage \`network\` also applies it, by
the talosctl on your PATH and without a reboot. A node that accepts by default is left alone.`,
  tls: `The program trusts only this CA and this name, and never tries http. The listener stays as it is. The certificate must have
the name of every node, or \`*.RELEASE-internal\`. A listener that demands client certificates is refused.`,
  alerts: `The rule \`RELEASE-raft\` covers full volumes, a sealed node, a missing leader, lost voters and missing metrics. It needs the
\`telemetry\` stanza with the prefix \`vault\`, and a ServiceMonitor. On Raft the chart's own sees the leader only: for all
servers, add one that selects the label \`openbao-internal: "true"\`. The rule stays until you delete it.`,
};

export const CONFIG_PAGE: Page = {
  name: "config.md",
  lines() {
    const keys = membersOf(z.toJSONSchema(configSchema, { io: "input", unrepresentable: "any" }));
    return [
      ...head("Config", "the schema in components/config"),
      "The keys are in `Pulumi.STACK.yaml`, each written `openbao-migration:KEY`. `init` writes those that your server needs.",
      "An unknown key is an error. Text such as `2.10` or `0123` needs quotes in the file, because YAML changes its digits.",
      "A relative path on this machine starts at the project's folder.",
      "",
      "```sh",
      "pulumi config set openbao-migration:replicas 5",
      "pulumi config set --plaintext --path openbao-migration:tls.caSecret openbao-ca",
      "```",
      "",
      "## All keys",
      "",
      ...table(HEADS, keys.map(rowOf)),
      ...keys.flatMap((key) => {
        const rows = below(key).map(rowOf);
        const note = NOTES[key.name as keyof MigrationConfig] ?? "";
        return rows.length === 0 ? [] : [`## \`${key.name}\``, "", ...table(HEADS, rows), note, ""];
      }),
    ];
  },
};

const HEADS = ["Key", "Values", "Default", "Meaning"];

interface Member {
  readonly name: string;
  readonly schema: Schema;
  readonly isRequired: boolean;
}

function membersOf({ properties = {}, required = [] }: Schema, prefix = ""): Member[] {
  return Object.entries(properties).map(([name, schema]) => ({
    name: prefix + name,
    schema: schema as Schema,
    isRequired: required.includes(name),
  }));
}

/** The members of an object, or of a list's objects, at any depth. */
function below({ name, schema }: Member): Member[] {
  const own = membersOf(schema, `${name}.`);
  const ofItems = membersOf((schema.items ?? {}) as Schema, `${name}[].`);
  return [...own, ...ofItems].flatMap((member) => [member, ...below(member)]);
}

function rowOf(member: Member): string[] {
  const { name, schema, isRequired } = member;
  const { default: value, description = "" } = schema;
  const shown = typeof value === "object" ? "" : `\`${String(value)}\``;
  const byDefault = isRequired ? "required" : value === undefined ? "" : shown;
  const isTop = !/[.[]/.test(name) && below(member).length > 0;
  const values = isTop ? `[${valuesOf(schema)}](#${name.toLowerCase()})` : valuesOf(schema);
  return [`\`${name}\``, values, byDefault, description];
}

function valuesOf(schema: Schema): string {
  const choices = schema.enum ?? (schema.const === undefined ? undefined : [schema.const]);
  if (choices !== undefined) return choices.map((one) => `\`${String(one)}\``).join(", ");
  if (schema.anyOf !== undefined) return schema.anyOf.map(valuesOf).join(", or ");
  if (schema.type === "boolean") return "`true`, `false`";
  if (schema.type === "array") return `list of ${schema.minItems ?? 0} to ${schema.maxItems}`;
  if (schema.type === "integer" || schema.type === "number") return `${schema.minimum} to ${schema.maximum}`;
  return schema.type === "object" ? "object" : "text";
}
