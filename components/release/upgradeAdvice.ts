// The wording with which each delivery tells the user to apply a new chart and a new image after the migration.
import { helm } from "../config/commands.ts";
import type { RemedyPart } from "../config/remedy.ts";
import { clean } from "../text/text.ts";
import { plainRelease } from "./record/helmName.ts";
import { helmReleaseOf, type ReleaseName } from "./release.ts";

/** Where the chart's version and values are set. */
export interface ChartSource {
  /** The name under which another chart has OpenBao's as a dependency, if that is certain. */
  readonly dependency?: string | undefined;
  /** The Argo CD Application, if there is one, and whether its chart is a folder in Git. */
  readonly application?: { readonly name: string; readonly isInGit: boolean };
}

export interface ChartUpgrade extends ChartSource {
  /** The name of the installed chart, if it is known, and the version that it is to have. */
  readonly chart: {
    readonly name: string | undefined;
    readonly version: string;
    readonly isInstalled: boolean;
  };
  /** The Helm values to set, by their paths in OpenBao's chart. */
  readonly values: Readonly<Record<string, string>>;
}

const OFFICIAL = "openbao";
const CHART_VERSION = "OpenBao's chart";

export function upgradeWithTool(_name: ReleaseName, upgrade: ChartUpgrade): RemedyPart[] {
  return [changeFiles("in your files", CHART_VERSION, upgrade)];
}

export function upgradeWithFlux(of: ReleaseName, upgrade: ChartUpgrade): RemedyPart[] {
  const { namespace, name } = helmReleaseOf(of);
  const version = "spec.chart.spec.version (or the tag of the chart's source)";
  return [changeFiles(`in Git for HelmRelease ${namespace}/${name}`, version, upgrade)];
}

export function upgradeWithArgoCd(_name: ReleaseName, upgrade: ChartUpgrade): RemedyPart[] {
  const { name = "Argo CD's Application", isInGit = true } = upgrade.application ?? {};
  return [changeFiles(`in Git for ${name}`, isInGit ? CHART_VERSION : "the chart's targetRevision", upgrade)];
}

/** Helm does not record where a chart came from. The commands use the repository's name from OpenBao's documentation. */
export function upgradeWithHelm(of: ReleaseName, upgrade: ChartUpgrade): RemedyPart[] {
  const { chart, values } = upgrade;
  if (chart.name !== OFFICIAL) return upgradeWithTool(of, upgrade);
  const reference = `${OFFICIAL}/${OFFICIAL}`;
  // Unlike --reuse-values, this flag also gives the release the defaults of the new chart.
  const flags = ["--version", chart.version, "--reset-then-reuse-values"];
  const settings = Object.entries(values).flatMap(([path, value]) => ["--set-string", `${path}=${value}`]);
  return [
    `If that passes, apply it with chart ${chart.version}, which restarts no server. That needs Helm 3.14 or newer, so update an older Helm first. If you get the chart from elsewhere, name that in place of ${reference}:`,
    helm(["repo", "update"], "cluster"),
    helm(["upgrade", plainRelease(of).name, reference, ...flags, ...settings]),
    "Make the same change in your own files, or your next Helm upgrade would bring the old version back.",
  ];
}

/** @param versionField names the place of the chart's version, unless the chart is a dependency */
function changeFiles(
  where: string,
  versionField: string,
  { chart, values, dependency }: ChartUpgrade,
): string {
  const field = dependency === undefined ? versionField : `the dependency ${clean(dependency)} in Chart.yaml`;
  const version = chart.isInstalled ? "" : ` ${field} to ${chart.version}, and`;
  const settings = new Intl.ListFormat("en").format(
    Object.entries(values).map(([path, value]) => `${path} to ${value}`),
  );
  // A wrapper chart nests OpenBao's values below a key that may be unknown here, so the advice points to the values for Raft.
  return `If that passes, set${version} ${settings} beside the values for Raft, ${where}. Keep this change from servers that are not migrated.`;
}
