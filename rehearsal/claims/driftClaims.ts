import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { parse } from "yaml";
import {
  currentEntries,
  readJournal,
  isEntryOf,
  type JournalEntry,
} from "../../components/cluster/journal.ts";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { deliveryInfo } from "../../components/release/deliveryInfo.ts";
import type { ReleaseName } from "../../components/release/release.ts";
import {
  differenceLine,
  valueDifferences,
  type ValueDifference,
} from "../../components/release/values/valueDifferences.ts";
import { standaloneConfig } from "../../components/openbao/config/targetValues.ts";
import { SERVICE_VALUES } from "../../components/release/values/serviceValues.ts";
import { LANDED_BRANCH } from "./landedClaims.ts";
import type { RehearsalOptions } from "../options/options.ts";
import type { Claim } from "./claim.ts";
import { PLATFORM_NAMES, type SourceNames } from "../objects/names.ts";
import {
  HELM_RELEASE_FILE,
  OVERLAY_FILES,
  patchedRelease,
  substitute,
  VALUES_FILE,
  VARIABLES_FILE,
} from "../source/platformFiles.ts";
import { SOURCE_NAMESPACE } from "../objects/namespaces.ts";
import { helmReleasePath } from "../source/sourceServer.ts";
import { detectDrift, manifestTexts } from "../standins/helmController/detectDrift.ts";
import { decodeRelease, type StoredRelease } from "../standins/helmController/releaseStorage.ts";
import { isolatedGitEnv } from "../tools/isolatedGit.ts";
import { usesDelivery } from "../../components/config/deliveryConfig.ts";
import { mergedChanges } from "../../components/release/values/mergeValues.ts";
import { OWNED_VALUES } from "../../components/chart/modes.ts";
import { recordsOf } from "../../components/cluster/stepRecords.ts";

const PODS = `/api/v1/namespaces/${SOURCE_NAMESPACE}/pods`;

type Values = Readonly<Record<string, unknown>>;
type Release = KubeObject & {
  spec?: { values?: Values };
  status?: {
    storageNamespace?: string;
    history?: { version?: number; chartName?: string; chartVersion?: string }[];
  };
};

/** Where in Git to find the files with the new Helm values, which the migration committed in stage land. */
export interface LandedFiles {
  readonly folder: string;
  readonly ref: string;
  readonly delivery: NonNullable<ReleaseName["delivery"]>;
  /**
   * True if all Helm values in the file are applied to the cluster, and false if only those that the
   * migration changed are.
   */
  readonly applied: boolean;
  /** @default PLATFORM_NAMES */
  readonly names?: SourceNames;
}

/**
 * The state of the Helm release after the migration has been made permanent (stage land), read independently
 * of the program's own drift check.
 */
export interface DriftView {
  readonly delivery: LandedFiles["delivery"];
  readonly applied: boolean;
  readonly landed: Values;
  /** Helm values of the HelmRelease. Absent for a plain Helm release. */
  readonly desired?: Values;
  /** The newest revision that Helm has stored. */
  readonly stored: Pick<StoredRelease, "version" | "config" | "chart">;
  /** Newest entry of the HelmRelease's history. */
  readonly history?: {
    readonly version?: number;
    readonly chartName?: string;
    readonly chartVersion?: string;
  };
  readonly objects: number;
  /** Objects that a server-side dry run of Helm's manifest would change. */
  readonly drifted: readonly string[];
  /** The uid and restart count of each server pod, by pod name. */
  readonly pods: Readonly<Record<string, string>>;
  readonly journal: readonly JournalEntry[];
  /** Desired number of Raft nodes. @default 3 */
  readonly replicas?: number;
}

export async function readDrift(
  kube: KubeClient,
  files: LandedFiles,
  drift: (manifest: string) => Promise<readonly string[]> = (manifest) => dryRun(kube, manifest),
): Promise<DriftView> {
  const release = usesDelivery("flux", files)
    ? await kube.get<Release>(await helmReleasePath(kube))
    : undefined;
  // Flux stores Helm's revisions in the namespace of the HelmRelease.
  const stored = await newestRelease(
    kube,
    release?.status?.storageNamespace ?? SOURCE_NAMESPACE,
    files.names ?? PLATFORM_NAMES,
  );
  const history = release?.status?.history?.[0];
  return {
    delivery: files.delivery,
    applied: files.applied,
    // With `delivery: external` the program writes no values file, so use the values that Helm has stored.
    landed: deliveryInfo(files).userAppliesValues
      ? openBaoValues(stored.config ?? {})
      : await landedValues(files),
    ...(release && { desired: openBaoValues(release.spec?.values ?? {}) }),
    stored: { ...stored, config: openBaoValues(stored.config ?? {}) },
    ...(history && { history }),
    objects: manifestTexts(stored.manifest).length,
    drifted: await drift(stored.manifest),
    pods: await readServerPods(kube),
    journal: currentEntries(await readJournal(kube, SOURCE_NAMESPACE)),
  };
}

/**
 * Checks that the cluster matches the Git branch with the migration's new Helm values, after a run in which
 * nobody merges that branch. For a plain Helm release, all values on that branch are compared. Otherwise only
 * the values that the migration changed are compared.
 */
export async function unreviewedClaims(
  kube: KubeClient,
  folder: string,
  { delivery, replicas, names }: Pick<RehearsalOptions, "delivery" | "replicas" | "names">,
): Promise<Claim[]> {
  const applied = !usesDelivery("flux", { delivery });
  const view = await readDrift(kube, { folder, ref: LANDED_BRANCH, delivery, applied, names });
  // Nobody has applied the branch, so the release still has the standalone config that the branch removes.
  const config = standaloneConfig(view.stored.config);
  const kept = config === undefined ? {} : { server: { standalone: { config } } };
  return driftClaims({ ...view, landed: mergedChanges(kept, view.landed), replicas });
}

/**
 * Returns the assertions that Git, Helm and the cluster agree. A Helm value that differs is reported by its
 * path only.
 */
export function driftClaims(view: DriftView): Claim[] {
  const { stored, desired, history, landed, pods } = view;
  const applied = stored.config ?? {};
  const only = view.applied ? undefined : [...OWNED_VALUES, ...SERVICE_VALUES.map((name) => name.split("."))];
  const differences = [
    ...valueDifferences(landed, desired ?? applied, only),
    ...(desired === undefined ? [] : valueDifferences(desired, applied)),
  ];
  const before = view.journal
    .filter(isEntryOf("resume", "act"))
    .findLast(({ observed }) => observed.pods !== undefined)?.observed;
  const proof = recordsOf(view.journal).step("zero-drift").result?.observed;
  const chart = `${stored.chart.metadata.name} ${stored.chart.metadata.version}`;
  const fluxRevision =
    history && `revision ${history.version} of ${history.chartName} ${history.chartVersion}`;
  const found = `revision ${stored.version} of ${chart}`;
  const podsBefore = before?.pods ?? {};
  const names = [...new Set([...Object.keys(podsBefore), ...Object.keys(pods)])].sort();
  const changedPods = names.filter((name) => podsBefore[name] !== pods[name]);
  return [
    {
      claim: view.applied
        ? "the Helm values in Git equal those of the live release and of the newest Helm revision"
        : "the Helm values that the migration changed in Git equal those of the live release, and the newest Helm revision contains them all",
      holds: differences.length === 0,
      seen: `${found}: ${describeDifferences(differences)}`,
    },
    {
      claim: "the chart is the same as before the release was resumed, according to Helm and to Flux",
      holds: before?.chart === chart && (!usesDelivery("flux", view) || fluxRevision === found),
      seen: `${String(before?.chart ?? "not known")}, then ${found}${fluxRevision === undefined ? "" : `; Flux says ${fluxRevision}`}`,
    },
    {
      claim: "each live object of the Helm release still matches Helm's manifest (server-side dry run)",
      holds: view.objects > 0 && view.drifted.length === 0,
      seen: `${view.objects} objects, ${view.drifted.join(", ") || "none differs"}`,
    },
    {
      claim: "no server pod was replaced or restarted since the release was resumed",
      holds: names.length === (view.replicas ?? 3) && changedPods.length === 0,
      seen: `${names.length} pods, ${changedPods.length === 0 ? "the same" : `other: ${changedPods.join(", ")}`}`,
    },
    {
      claim: "the migration's own check found no drift (step zero-drift)",
      holds: proof?.revision === stored.version && proof.pods === "same",
      seen:
        proof === undefined
          ? "no proof"
          : `revision ${String(proof.revision)}, ${proof.objects?.length ?? 0} objects, pods ${String(proof.pods)}`,
    },
  ];
}

function describeDifferences(differences: readonly ValueDifference[]): string {
  return differences.length === 0 ? "no difference" : differences.slice(0, 5).map(differenceLine).join("; ");
}

/**
 * Reads the Helm values from the Git branch. Flux variables are substituted by the rehearsal's code, not by
 * the program's.
 */
async function landedValues({ folder, ref, delivery }: LandedFiles): Promise<Values> {
  const execOptions = { env: isolatedGitEnv(), timeout: 30_000 };
  const show = async (file: string): Promise<string> =>
    (await promisify(execFile)("git", ["-C", folder, "show", `${ref}:${file}`], execOptions)).stdout;
  if (!usesDelivery("flux", { delivery })) return parse(await show(VALUES_FILE)) as Values;
  const { data } = parse(await show(VARIABLES_FILE)) as { data: Record<string, string> };
  const release = patchedRelease(await show(HELM_RELEASE_FILE), await show(OVERLAY_FILES.patch));
  const { spec } = parse(substitute(release, data)) as { spec: { values: Values } };
  return openBaoValues(spec.values);
}

/**
 * Returns the values of OpenBao's chart, which are nested under `openbao` if that chart is a dependency of
 * another chart.
 */
function openBaoValues(values: Values): Values {
  return (values["openbao"] as Values | undefined) ?? values;
}

async function newestRelease(
  kube: KubeClient,
  namespace: string,
  { helm }: SourceNames,
): Promise<StoredRelease> {
  type Secret = KubeObject & { data?: Record<string, string> };
  const secrets = await kube.list<Secret>(`/api/v1/namespaces/${namespace}/secrets`, {
    labelSelector: `owner=helm,name=${helm}`,
  });
  const all = secrets.map(({ data }) => decodeRelease(data?.["release"] ?? ""));
  const newest = all.sort((a, b) => b.version - a.version)[0];
  if (newest === undefined) throw new Error(`Helm knows no release "${helm}" after the migration`);
  return newest;
}

/** Returns the uid and the restart count of each server pod, by pod name. */
export async function readServerPods(kube: KubeClient): Promise<Record<string, string>> {
  type Pod = KubeObject & { status?: { containerStatuses?: { restartCount: number }[] } };
  const pods = await kube.list<Pod>(PODS, { labelSelector: "component=server" });
  return Object.fromEntries(
    pods.map(({ metadata, status }) => {
      const restarts = status?.containerStatuses?.reduce((sum, one) => sum + one.restartCount, 0) ?? 0;
      return [metadata?.name ?? "", `${metadata?.uid}/${restarts}`];
    }),
  );
}

async function dryRun(kube: KubeClient, manifest: string): Promise<string[]> {
  // Import the library lazily: it takes a second to load, and most users of this file never call this
  // function.
  const { KubernetesObjectApi } = await import("@kubernetes/client-node");
  const objects = KubernetesObjectApi.makeApiClient(kube.config);
  return await detectDrift(objects, manifest, SOURCE_NAMESPACE, [], false);
}
