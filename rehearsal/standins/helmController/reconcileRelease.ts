import { findChart } from "./chartFolder.ts";
import type { ClusterAccess } from "./clusterAccess.ts";
import { composeValues, valuesDigest, type Values } from "./composeValues.ts";
import { findCondition, removeCondition, setCondition } from "./conditions.ts";
import {
  takeRequest,
  requestedAt,
  durationMs,
  finalizer,
  releaseNamespace,
  targetChanged,
  type HelmRelease,
  type HelmReleaseStatus,
} from "./helmRelease.ts";
import { Pass, type Outcome, type Tools } from "./releasePass.ts";
import { ReleaseStorage } from "./releaseStorage.ts";

/**
 * When to reconcile again: after an exponential backoff (`retry`), after a fixed delay (`after`), or only
 * when the object changes (`wait`).
 */
export type Next = { kind: "retry" } | { kind: "after"; ms: number } | { kind: "wait" };

/**
 * The retry intervals. Like Flux, the stand-in checks a dependency again after 30 s. Flux watches a missing
 * source, whereas the stand-in polls for it every 5 s.
 */
const waitMs = { dependency: 30_000, source: 5_000 };

/**
 * Reconciles one HelmRelease once, from reading it to writing its final status.
 * @throws Error if a request to the API server fails
 */
export async function reconcileRelease(tools: Tools, namespace: string, name: string): Promise<Next> {
  const release = await tools.cluster.helmRelease(namespace, name);
  if (!release) return { kind: "wait" };
  const finalizers = release.metadata.finalizers ?? [];
  if (release.metadata.deletionTimestamp) return deleteRelease(tools, release);
  if (!finalizers.includes(finalizer)) {
    await tools.cluster.writeFinalizers(release, [...finalizers, finalizer]);
    return { kind: "after", ms: 0 };
  }
  const before = release.status ?? {};
  const status = structuredClone(before);
  const outcome = release.spec.suspend ? ("settled" as const) : await attempt(tools, release, status);
  // As in Flux, observedGeneration is also updated for a suspended HelmRelease. That shows that no Helm
  // action is still running for it.
  if (outcome === "settled" || outcome === "stalled") status.observedGeneration = release.metadata.generation;
  const requested = requestedAt(release);
  if (requested !== undefined) status.lastHandledReconcileAt = requested;
  if (JSON.stringify(status) !== JSON.stringify(before))
    await tools.cluster.writeStatus(release, before, status);
  if (release.spec.suspend || outcome === "stalled") return { kind: "wait" };
  if (outcome === "settled") return { kind: "after", ms: durationMs(release.spec.interval) };
  return outcome === "retry" ? { kind: "retry" } : { kind: "after", ms: waitMs[outcome] };
}

type Attempted = Outcome | keyof typeof waitMs;

async function attempt(tools: Tools, release: HelmRelease, status: HelmReleaseStatus): Promise<Attempted> {
  const { generation } = release.metadata;
  const notReady = (reason: string, message: string, outcome: Attempted): Attempted => {
    setCondition(status, generation, { type: "Ready", status: "False", reason, message });
    setCondition(status, generation, {
      type: "Reconciling",
      status: "True",
      reason: "ProgressingWithRetry",
      message,
    });
    return outcome;
  };
  const waitsFor = await unreadyDependency(tools.cluster, release);
  if (waitsFor) return notReady("DependencyNotReady", `dependency '${waitsFor}' is not ready`, "dependency");
  let chart: Awaited<ReturnType<typeof findChart>>;
  try {
    chart = await findChart(release, tools.chartsDir, tools.cluster);
  } catch (error) {
    return notReady("SourceNotReady", (error as Error).message, "source");
  }
  let values: Values;
  try {
    const read = tools.cluster.dataReader(release.metadata.namespace);
    values = await composeValues(release.spec.values, release.spec.valuesFrom, read);
  } catch (error) {
    return notReady("ValuesError", (error as Error).message, "retry");
  }
  if (findCondition(status, "Ready")?.reason.match(/^(DependencyNotReady|SourceNotReady|ValuesError)$/)) {
    const message = "reconciliation in progress";
    setCondition(status, generation, { type: "Ready", status: "Unknown", reason: "Progressing", message });
  }
  if (targetChanged(release, status, chart.name)) {
    if (!(await uninstallInstalled(tools, release, status))) return "retry";
    delete status.storageNamespace;
    delete status.history;
    clearFailures(status);
    return "retry";
  }
  noteAttempt(release, status, chart.version, valuesDigest(values));
  return new Pass(tools, release, status, chart, values).run();
}

/**
 * Records this attempt in the status. The failure counts are reset if the generation, chart version or values
 * differ from the last attempt, or if a reset was requested.
 */
function noteAttempt(release: HelmRelease, status: HelmReleaseStatus, version: string, digest: string): void {
  const resetAsked = takeRequest(release, status, "reset");
  const changed =
    status.lastAttemptedGeneration !== release.metadata.generation ||
    status.lastAttemptedRevision !== version ||
    status.lastAttemptedConfigDigest !== digest;
  if (changed || resetAsked) clearFailures(status);
  status.storageNamespace = releaseNamespace(release);
  status.lastAttemptedGeneration = release.metadata.generation;
  status.lastAttemptedRevision = version;
  status.lastAttemptedConfigDigest = digest;
}

function clearFailures(status: HelmReleaseStatus): void {
  delete status.failures;
  delete status.installFailures;
  delete status.upgradeFailures;
}

async function unreadyDependency(cluster: ClusterAccess, release: HelmRelease): Promise<string | undefined> {
  for (const { name, namespace = release.metadata.namespace } of release.spec.dependsOn ?? []) {
    const found = await cluster.helmRelease(namespace, name);
    const ready = found?.status && findCondition(found.status, "Ready")?.status === "True";
    if (!ready || found.status?.observedGeneration !== found.metadata.generation)
      return `${namespace}/${name}`;
  }
  return undefined;
}

/**
 * Uninstalls the Helm release of a deleted HelmRelease, unless it is suspended, and then removes the
 * finalizer.
 */
async function deleteRelease(tools: Tools, release: HelmRelease): Promise<Next> {
  const finalizers = release.metadata.finalizers ?? [];
  if (!finalizers.includes(finalizer)) return { kind: "wait" };
  const before = release.status ?? {};
  const status = structuredClone(before);
  if (!release.spec.suspend && !(await uninstallInstalled(tools, release, status))) {
    removeCondition(status, "Reconciling");
    await tools.cluster.writeStatus(release, before, status);
    return { kind: "retry" };
  }
  await tools.cluster.writeFinalizers(
    release,
    finalizers.filter((each) => each !== finalizer),
  );
  return { kind: "wait" };
}

/**
 * Uninstalls the Helm release that the status records, using the name and namespace under which it was
 * installed.
 * @returns false if Helm failed
 */
async function uninstallInstalled(
  tools: Tools,
  release: HelmRelease,
  status: HelmReleaseStatus,
): Promise<boolean> {
  const [latest] = status.history ?? [];
  if (!status.storageNamespace || !latest) return true;
  const storage = new ReleaseStorage(tools.cluster.core, latest.namespace, latest.name);
  if ((await storage.revisions()).length === 0) return true;
  const spec = { ...release.spec, releaseName: latest.name, targetNamespace: latest.namespace };
  const noChart = { dir: "", name: "", version: "" };
  return new Pass(tools, { ...release, spec }, status, noChart, {}).uninstallInstalled();
}
