import { isDeepStrictEqual } from "node:util";
import { containsCredential, singleServerConfig } from "../../../openbao/config/targetValues.ts";
import { installedName, installedBy, type InstalledName } from "../../../release/flux/installedName.ts";
import type { Release } from "../../../release/release.ts";
import { runningChart } from "../../../release/flux/fluxChart.ts";
import { helmReleaseIn, type HelmRelease } from "../../../release/flux/helmRelease.ts";
import {
  isFromGit,
  takenFrom,
  fieldConflicts,
  describeConflict,
} from "../../../release/flux/fieldConflicts.ts";
import { listAt, numberAt, textAt, booleanAt, at } from "../../../cluster/fields.ts";
import { referenceName } from "../../../release/flux/valuesFrom.ts";
import { clean } from "../../../text/text.ts";
import { OWNED_VALUES } from "../../../chart/modes.ts";
import { valueIn, VALUES } from "../../../chart/values.ts";

/** The facts about a release that only a Flux HelmRelease has. With another delivery, each has its default. */
export interface HelmReleaseView {
  /**
   * True if the Kustomization that applies the HelmRelease sets `spec.suspend: false`, which would resume the
   * release after this program has suspended it.
   */
  readonly resumedByGit: boolean;
  /**
   * The objects that the HelmRelease's spec.valuesFrom refers to, each in a form such as `ConfigMap/extra`.
   */
  readonly valuesFrom: readonly string[];
  /** The objects of spec.valuesFrom that could not be read, each with the reason. */
  readonly unread: readonly string[];
  /**
   * The Helm values that this program writes, but that an entry of spec.valuesFrom overrides through its
   * targetPath.
   */
  readonly overridden: readonly string[];
  /** True if a server config with a credential comes from spec.valuesFrom, which names a Secret. */
  readonly hasSecretConfig: boolean;
  readonly upgradeRetries?: number;
  readonly upgradeStrategy?: string;
  readonly installRetries?: number;
  /**
   * True if spec.upgrade.preserveValues is set. Helm then merges new values into the previous ones, so no
   * value is ever removed.
   */
  readonly preservesValues: boolean;
  /** True if the HelmRelease selects its chart with spec.chartRef. */
  readonly byChartRef: boolean;
  /** Name of the chart that was installed last. */
  readonly runningName?: string;
  /** The version of the chart that was installed last. Absent if the HelmRelease does not record it. */
  readonly runningChart?: string;
  /** The name and namespace under which the HelmRelease installs the server. */
  readonly installed: InstalledName;
  /**
   * The field managers that are expected to own Helm values which this program will overwrite, each with the
   * values concerned.
   */
  readonly takenFrom: readonly { readonly manager: string; readonly values: readonly string[] }[];
  /**
   * Descriptions of unexpected field managers of the fields that this program writes, each with the field,
   * the manager and the time.
   */
  readonly fieldConflicts: readonly string[];
}

/** @param namespace the server's namespace */
export function helmReleaseView(release: Release, namespace: string): HelmReleaseView {
  const helmRelease = helmReleaseIn(release);
  const object: HelmRelease = helmRelease ?? {};
  const { spec } = object;
  return {
    resumedByGit: spec?.suspend === false && isFromGit(object, ["spec", "suspend"]),
    valuesFrom: listAt(spec, "valuesFrom").map(referenceName),
    upgradeRetries: numberAt(spec, "upgrade", "remediation", "retries"),
    upgradeStrategy: textAt(spec, "upgrade", "remediation", "strategy"),
    installRetries: numberAt(spec, "install", "remediation", "retries"),
    preservesValues: booleanAt(spec, "upgrade", "preserveValues") === true,
    byChartRef: at(spec, "chartRef") !== undefined,
    runningChart: textAt(runningChart(object), "chartVersion"),
    runningName: textAt(runningChart(object), "chartName"),
    takenFrom: [...takenFrom(object)].map(([manager, values]) => ({ manager, values })),
    fieldConflicts: fieldConflicts(object).map(describeConflict),
    installed: helmRelease
      ? installedName(helmRelease)
      : installedBy(release.name, namespace, release.values),
    hasSecretConfig: hasSecretConfig(release, object),
    ...referredView(release),
  };
}

function hasSecretConfig({ values, merged }: Release, { spec }: HelmRelease): boolean {
  const config = merged && singleServerConfig(merged.values, true);
  if (config === undefined) return false;
  const isOwn = [VALUES.standaloneConfig, VALUES.raftConfig].some((name) =>
    isDeepStrictEqual(valueIn(values, name), config),
  );
  const hasSecret = listAt(spec, "valuesFrom").some((one) => textAt(one, "kind") === "Secret");
  return hasSecret && !isOwn && containsCredential(config);
}

function referredView({ merged }: Release): Pick<HelmReleaseView, "unread" | "overridden"> {
  if (merged === undefined) return { unread: [], overridden: [] };
  const isWritten = (path: readonly (string | number)[]) =>
    OWNED_VALUES.some((own) => own.every((key, depth) => depth >= path.length || path[depth] === key));
  return {
    unread: merged.unread,
    overridden: merged.placed
      .filter(({ path }) => isWritten(path))
      .map(({ by, path }) => clean(`${by} at ${path.join(".")}`)),
  };
}
