// Renders the chart with the real Helm, and compares two renderings field by field.
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseAllDocuments } from "yaml";
import { nameOf, textAt } from "../../../components/cluster/fields.ts";
import { toolPath } from "../../../rehearsal/tools/tools.ts";
import { tempFolder } from "../../support/tempFolder.ts";

/** The rendered objects, by "KIND/NAME". */
export type Rendering = Readonly<Record<string, Record<string, unknown>>>;

const renderings = new Map<string, Rendering>();

/** @param layers the values files, as YAML text or as objects. Helm merges them in this order. */
export function render(chart: string, ...layers: readonly (string | object)[]): Rendering {
  const key = JSON.stringify([chart, layers]);
  if (renderings.has(key)) return renderings.get(key)!;
  const folder = tempFolder("values");
  const files = layers.map((layer, n) => {
    writeFileSync(join(folder, `${n}.yaml`), typeof layer === "string" ? layer : JSON.stringify(layer));
    return `--values=${join(folder, `${n}.yaml`)}`;
  });
  const flags = [
    "--namespace=openbao",
    "--kube-version=1.34.4",
    "--skip-tests",
    "--set=injector.enabled=false",
  ];
  const text = execFileSync(toolPath("helm"), ["template", "openbao", chart, ...flags, ...files], {
    encoding: "utf8",
    stdio: "pipe",
  });
  const objects = parseAllDocuments(text)
    .map((one) => one.toJS() as Record<string, unknown> | null)
    .filter((one) => one !== null);
  renderings.set(
    key,
    Object.fromEntries(objects.map((one) => [`${textAt(one, "kind")}/${nameOf(one)}`, one])),
  );
  return renderings.get(key)!;
}

/**
 * Returns "PATH=VALUE" for each field, and for each line of a text. An item of a list is identified by its
 * name.
 */
function fieldsOf(value: unknown, path: string): string[] {
  if (value === null) return [];
  if (Array.isArray(value))
    return value.flatMap((item) => fieldsOf(item, `${path}[${textAt(item, "name") ?? ""}]`));
  if (typeof value === "object")
    return Object.entries(value).flatMap(([key, one]) => fieldsOf(one, `${path}.${key}`));
  return typeof value === "string"
    ? value
        .trim()
        .split("\n")
        .map((line) => `${path}=${line}`)
    : [`${path}=${JSON.stringify(value)}`];
}

/** Returns the fields that were removed, after "-", and those that were added, after "+". */
export function differences(before: Rendering, after: Rendering): string[] {
  const [old, now] = [fieldsOf(before, ""), fieldsOf(after, "")];
  return [
    ...old.filter((field) => !now.includes(field)).map((field) => `-${field}`),
    ...now.filter((field) => !old.includes(field)).map((field) => `+${field}`),
  ];
}
