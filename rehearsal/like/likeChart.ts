// Obtains the chart for a rehearsal that imitates production (`--like`). An edited chart may contain a
// credential, so the chart stored in production's Helm release is used only if its templates and default
// values match a release of the official chart.
import { createHash } from "node:crypto";
import { cpSync, mkdirSync, readdirSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { parse } from "yaml";
import { isMap, listAt, textAt } from "../../components/cluster/fields.ts";
import { withChart } from "../../components/release/helm/helmChart.ts";
import { CHART_REPOSITORY, STAND_IN_CHARTS } from "../source/sourceChart.ts";
import { runLogged } from "../tools/childProcess.ts";
import { ensureTools, toolPath } from "../tools/tools.ts";
import { OFFICIAL_CHARTS } from "./officialCharts.ts";

/** A chart in the format in which Helm stores it in a release Secret. */
type Chart = Readonly<Record<string, unknown>>;

/** Hashes the parts of a chart that determine the rendered objects: the templates and the default values. */
export function chartDigest(chart: Chart): string {
  const templates = listAt(chart, "templates").map((one) => JSON.stringify(sorted(one, ["name", "data"])));
  const all = JSON.stringify([templates.sort(), sorted(chart["values"])]);
  return createHash("sha256").update(all).digest("hex").slice(0, 32);
}

/**
 * Sorts the keys of each map, for a stable digest. Keys with the value null are dropped, because some Helm
 * versions drop them.
 */
function sorted(value: unknown, only?: readonly string[]): unknown {
  if (Array.isArray(value)) return value.map((one) => sorted(one));
  if (!isMap(value)) return value;
  const keys =
    only ??
    Object.keys(value)
      .filter((key) => value[key] !== null)
      .sort();
  return Object.fromEntries(keys.map((key) => [key, sorted(value[key])]));
}

/** Reads the chart in `folder` into the format in which Helm stores it. */
export function readChartFolder(folder: string): Chart {
  const templates = readdirSync(join(folder, "templates"), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    .map((file) => ({ name: relative(folder, file), data: readFileSync(file, "base64") }));
  const read = (file: string): unknown =>
    parse(readFileSync(join(folder, file), "utf8"), { version: "1.1", uniqueKeys: false });
  return { metadata: read("Chart.yaml"), values: read("values.yaml"), templates };
}

/**
 * Obtains this version of the official chart, from production's Helm release if possible, and otherwise from
 * the chart repository.
 * @returns the chart's folder or archive, or undefined if production itself runs this project's stand-in
 * chart
 * @throws Error that explains how to supply the chart, if it cannot be pulled
 */
export async function likeChart(
  version: string,
  recorded: Chart | undefined,
  runDir: string,
  log: (line: string) => void,
  official = OFFICIAL_CHARTS,
): Promise<string | undefined> {
  const folder = join(runDir, "official-chart");
  if (recorded !== undefined) {
    const digest = chartDigest(recorded);
    if (digest === chartDigest(readChartFolder(join(STAND_IN_CHARTS, "openbao")))) return undefined;
    if (digest === official[version]) {
      const appVersion = /^v?\d+\.\d+\.\d+$/.exec(textAt(recorded, "metadata", "appVersion") ?? "")?.[0];
      const metadata = { apiVersion: "v2", name: "openbao", version, appVersion };
      const chart = { metadata, templates: listAt(recorded, "templates"), values: recorded["values"] };
      await withChart(chart, (from) => Promise.resolve(cpSync(from, folder, { recursive: true })));
      return folder;
    }
  }
  await ensureTools(log, ["helm"]);
  log(`pulling the official chart ${version} ...`);
  mkdirSync(folder, { recursive: true });
  const pull = ["pull", "openbao", "--repo", CHART_REPOSITORY, "--version", version];
  const logFile = join(runDir, "helm-pull.log");
  try {
    await runLogged({ command: toolPath("helm"), args: pull, cwd: folder, env: process.env, logFile });
    return join(folder, `openbao-${version}.tgz`);
  } catch (cause) {
    throw new Error(
      `the official chart ${version} could not be pulled (${logFile}). Download it on a machine that can reach the chart repository:\n  helm ${pull.join(" ")}\n` +
        `Then run the same command again with --chart openbao-${version}.tgz`,
      { cause },
    );
  }
}
