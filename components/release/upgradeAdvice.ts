// The wording with which each delivery tells the user to apply a new chart and a new image after the migration.
import { stringify } from "yaml";
import { helmValues } from "../chart/values";
import { helm } from "../config/commands";
import { snippetOf, type RemedyPart } from "../config/remedy";
import { clean } from "../text/text";
import { plainRelease } from "./record/helmName";
import { helmReleaseOf, type ReleaseName } from "./release";

/** Where the chart's version and values are set. */
export interface ChartSource {
  /** The key above OpenBao's values, if another chart has OpenBao's as a dependency. */
  readonly dependency?: string | undefined;
  /** True if that other chart may also be a copy of OpenBao's, which takes the values without the key. */
  readonly mayBeCopy?: boolean;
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
const CHART_VERSION = "the version of OpenBao's chart";
const NOT_SHARED =
  "Change no file that a server on file storage reads, too, because 2.7 cannot open that storage.";

export function upgradeWithTool(_name: ReleaseName, upgrade: ChartUpgrade): RemedyPart[] {
  return [
    ...changeFiles("where you keep the chart and its values,", CHART_VERSION, upgrade),
    `${NOT_SHARED} Apply the change, which restarts no server.`,
  ];
}

export function upgradeWithFlux(of: ReleaseName, upgrade: ChartUpgrade): RemedyPart[] {
  const { namespace, name } = helmReleaseOf(of);
  const where = `in Git, for HelmRelease ${namespace}/${name},`;
  return [
    ...changeFiles(where, "spec.chart.spec.version (or the tag of the chart's source)", upgrade),
    `${NOT_SHARED} Wait until Flux has applied the commit, which restarts no server.`,
  ];
}

export function upgradeWithArgoCd(_name: ReleaseName, upgrade: ChartUpgrade): RemedyPart[] {
  const { name = "Argo CD's Application", isInGit = true } = upgrade.application ?? {};
  return [
    ...changeFiles(`in Git, for ${name},`, isInGit ? CHART_VERSION : "the chart's targetRevision", upgrade),
    `${NOT_SHARED} Let Argo CD sync the commit, which restarts no server.`,
  ];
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
    `If that passes, apply it with chart ${chart.version}, which restarts no server. If you get the chart from elsewhere, name that in place of ${reference}:`,
    helm(["repo", "update"], "cluster"),
    helm(["upgrade", plainRelease(of).name, reference, ...flags, ...settings]),
    "Make the same change in your own files, or your next Helm upgrade would bring the old version back.",
  ];
}

/** @param versionField names the place of the chart's version, unless the chart is a dependency */
function changeFiles(
  where: string,
  versionField: string,
  { chart, values, dependency, mayBeCopy }: ChartUpgrade,
): RemedyPart[] {
  const field =
    dependency === undefined
      ? versionField
      : `the version of the dependency ${clean(dependency)} in Chart.yaml`;
  const version = chart.isInstalled ? "" : ` set ${field} to ${chart.version}, and`;
  const nested = dependency === undefined ? helmValues(values) : { [dependency]: helmValues(values) };
  return [
    `If that passes, then ${where}${version} set these Helm values:`,
    // Helm reads YAML 1.1, in which more words than in YAML 1.2 need quotes.
    snippetOf(stringify(nested, { version: "1.1", lineWidth: 0 })),
    ...(mayBeCopy === true
      ? ["If your chart is a copy of OpenBao's, update that copy instead, and leave out the first line."]
      : []),
  ];
}
