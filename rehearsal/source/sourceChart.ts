import { spawnSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { parse, stringify } from "yaml";

/** The Helm chart that installs the source server. */
export interface SourceChart {
  /** A folder with one subfolder per chart. This chart is in the subfolder "openbao". */
  readonly charts: string;
  readonly version: string;
  /** Whether the chart is this project's small stand-in for the official chart. */
  readonly standIn: boolean;
}

const NAME = "openbao";
/** The folder that contains this project's stand-in chart. */
export const STAND_IN_CHARTS = join(import.meta.dirname, "..", "standins", "chart");

/**
 * Copies the chart at `path` (a folder or a .tgz) into the run folder, so that later changes to the original
 * do not affect a running rehearsal. Without a path, returns this project's stand-in chart.
 * @throws Error if `path` does not contain the OpenBao chart
 */
export function chartFor(path: string | undefined, runDir: string): SourceChart {
  if (path === undefined)
    return { charts: STAND_IN_CHARTS, version: versionOf(STAND_IN_CHARTS)!, standIn: true };
  const from = resolve(path);
  const charts = join(runDir, "charts");
  mkdirSync(charts, { recursive: true, mode: 0o700 });
  if (statSync(from, { throwIfNoEntry: false })?.isDirectory() === true) {
    if (existsSync(join(from, "Chart.yaml")))
      cpSync(from, join(charts, NAME), { recursive: true, filter: (file) => basename(file) !== ".git" });
  } else if (existsSync(from)) {
    // If the file is not an archive, nothing is extracted, and the missing chart is reported below.
    spawnSync("tar", ["-xzf", from, "-C", charts], { stdio: "ignore" });
  }
  const version = versionOf(charts);
  if (version !== undefined) return { charts, version, standIn: false };
  throw new Error(
    `--chart ${path}: found no chart "${NAME}"; expected the folder of the official chart (charts/openbao in its checkout), ` +
      `or the .tgz file from: helm pull openbao --repo ${CHART_REPOSITORY}`,
  );
}

/** The Helm repository of the official chart. */
export const CHART_REPOSITORY = "https://openbao.github.io/openbao-helm";

/** The name and version of the umbrella chart that has the OpenBao chart as a dependency. */
export const CHART_AROUND = { chart: "platform", version: "1.0.0" } as const;

/**
 * Creates an umbrella chart that depends on the OpenBao chart in `charts`, and returns the new folder of
 * charts that contains it.
 */
export function chartAround({ charts, version }: SourceChart, runDir: string): string {
  const folder = join(runDir, "charts-around");
  const own = join(folder, CHART_AROUND.chart);
  mkdirSync(join(own, "templates"), { recursive: true, mode: 0o700 });
  cpSync(join(charts, NAME), join(own, "charts", NAME), { recursive: true });
  const dependencies = [{ name: NAME, version, repository: CHART_REPOSITORY }];
  const about = { apiVersion: "v2", name: CHART_AROUND.chart, version: CHART_AROUND.version, dependencies };
  writeFileSync(join(own, "Chart.yaml"), stringify(about));
  const other = { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "platform-notes" }, data: {} };
  writeFileSync(join(own, "templates", "notes.yaml"), stringify(other));
  return folder;
}

function versionOf(charts: string): string | undefined {
  const file = join(charts, NAME, "Chart.yaml");
  if (!existsSync(file)) return undefined;
  const { name, version } = parse(readFileSync(file, "utf8")) as { name?: unknown; version?: unknown };
  return name === NAME && typeof version === "string" ? version : undefined;
}
