import { mkdirSync, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, normalize } from "node:path";
import { record } from "../../openbao/openBaoStatus.ts";
import { listAt, textAt } from "../../cluster/fields.ts";
import type { HelmRecord } from "../record/helmRecord.ts";
import { renderingSubcharts } from "../record/manifestParts.ts";
import { helmText } from "../values/helmText.ts";

/**
 * Returns the names of a release's subcharts. Helm does not store subcharts in its release record, so a
 * chart that has any cannot be rebuilt from the record. One that is only in the folder charts/, and not among the
 * dependencies of Chart.yaml, shows in the manifest.
 */
export function subcharts({ chart, manifest }: Pick<HelmRecord, "chart" | "manifest">): string[] {
  const declared = listAt(chart, "metadata", "dependencies").map((one) => textAt(one, "name") ?? "?");
  return [...new Set([...declared, ...renderingSubcharts(manifest)])];
}

/**
 * Rebuilds the installed chart from Helm's release record in a temporary folder, and calls `use` with that
 * folder. No chart repository is needed. Only this user can read the folder, and it is removed afterwards.
 * @throws Error if a file name leads out of the folder.
 */
export async function withChart<T>(
  chart: Readonly<Record<string, unknown>>,
  use: (folder: string) => Promise<T>,
): Promise<T> {
  using folder = mkdtempDisposableSync(join(tmpdir(), "openbao-raft-chart-"));
  for (const [name, content] of chartFiles(chart)) {
    const path = join(folder.path, requireRelativePath(name));
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    writeFileSync(path, content, { mode: 0o600 });
  }
  return await use(folder.path);
}

/** Returns the names and contents of the chart's files. */
function chartFiles(chart: Readonly<Record<string, unknown>>): [string, string | Buffer][] {
  const schema = chart["schema"];
  return [
    ...decodeFiles(chart["files"]),
    ...decodeFiles(chart["templates"]),
    ["Chart.yaml", helmText(chart["metadata"] ?? {})],
    ["values.yaml", helmText(chart["values"] ?? {})],
    ...(typeof schema === "string" && schema !== ""
      ? [["values.schema.json", Buffer.from(schema, "base64")] satisfies [string, Buffer]]
      : []),
  ];
}

function decodeFiles(files: unknown): [string, Buffer][] {
  if (!Array.isArray(files)) return [];
  return files.map((one) => [
    String(record(one)["name"]),
    Buffer.from(String(record(one)["data"] ?? ""), "base64"),
  ]);
}

function requireRelativePath(name: string): string {
  const path = normalize(name);
  if (path.startsWith("/") || path.split("/").includes("..")) {
    throw new Error(
      `the chart in Helm's record has a file "${name}", whose path leads outside the chart's folder`,
    );
  }
  return path;
}
