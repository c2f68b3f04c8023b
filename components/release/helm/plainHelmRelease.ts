import type { KubeReader } from "../../cluster/kubeClient.ts";
import { plainRelease } from "../record/helmName.ts";
import type { ReleaseName, Release } from "../release.ts";
import { deployedOf, helmRecord, helmRevisions, isPending, type HelmRevision } from "../record/helmRecord.ts";
import { kubectl, helm } from "../../config/commands.ts";
import type { Remedy } from "../../config/remedy.ts";
import { PAUSE_SECRET, storedState } from "../pause/pauseSecret.ts";
import { applyLayers, readLayers } from "../values/layers.ts";
import { textAt } from "../../cluster/fields.ts";

/**
 * An annotation with the newest Helm revision at the start of the pause, or with a later revision that the
 * user has accepted.
 */
export const REVISION_ANNOTATION = "openbao-raft-migration/revision";

/**
 * Returns instructions for reviewing and accepting a Helm upgrade that somebody else made during the pause.
 * @param others the list of their revisions as text, with the newest last
 */
export function reviewRevision(name: ReleaseName, others: string): Remedy {
  const newest = /(\d+) \([^(]*$/.exec(others)?.[1] ?? "";
  return [
    "Review the values of that revision:",
    helm(["get", "values", plainRelease(name).name]),
    "If they may stay, accept the revision:",
    kubectl(["annotate", "secret", PAUSE_SECRET, "--overwrite", `${REVISION_ANNOTATION}=${newest}`]),
  ];
}

/**
 * Returns instructions for a release whose newest revision is not deployed. A rollback is the only operation that Helm
 * accepts in each such state. It names its revision, because the previous one may have failed too, or may not exist.
 */
export function settleRelease(
  name: ReleaseName,
  newest: HelmRevision,
  deployed: HelmRevision = newest,
): Remedy {
  const release = plainRelease(name).name;
  const applyAgain = helm(["rollback", release, String(newest.revision)]);
  return [
    isPending(newest)
      ? "If that Helm command is still running, wait for it. If it was killed, the status never changes by itself. This shows when it began:"
      : "This shows what went wrong:",
    helm(["history", release]),
    ...(deployed.revision === newest.revision
      ? [
          "Helm has no deployed revision to return to, so apply this one again. Do not uninstall the release:",
          applyAgain,
        ]
      : [
          `To keep the changes of revision ${newest.revision}, which you must do if the server already runs a newer OpenBao from it, apply it again:`,
          applyAgain,
          "Or undo them, by returning to the last deployed revision:",
          helm(["rollback", release, String(deployed.revision)]),
        ]),
    "The server keeps running, unless its pod template changes and its update strategy is not OnDelete.",
  ];
}

/**
 * Reads a plain Helm release. Its values are those of the deployed revision, overridden during the pause by
 * Pulumi's layers and the steps' changes. Returns undefined if Helm has no such release.
 */
export async function readPlainHelmRelease(
  kube: KubeReader,
  name: ReleaseName,
): Promise<Release | undefined> {
  const [revisions, layers] = await Promise.all([
    helmRevisions(kube, plainRelease(name)),
    readLayers(kube, name),
  ]);
  const [raft, pauseSecret] = layers;
  const newest = revisions.at(-1);
  const deployed = deployedOf(revisions);
  if (newest === undefined || deployed === undefined) return undefined;
  const { config, chart } = helmRecord(deployed);
  const values = pauseSecret === undefined ? config : applyLayers(config, layers);
  const isDeployed = newest.status === "deployed";
  return {
    name: plainRelease(name).name,
    values: { ...values },
    chart: {
      name: textAt(chart, "metadata", "name") ?? "",
      version: textAt(chart, "metadata", "version") ?? "",
    },
    ...storedState(pauseSecret, raft),
    lastApply: {
      ready: isDeployed ? "True" : "False",
      reason: newest.status,
      ...(!isDeployed && {
        stuck: {
          found: `revision ${newest.revision} has the status ${newest.status}`,
          remedy: settleRelease(name, newest, deployed),
        },
      }),
      hasAppliedObjects: isDeployed,
      generation: newest.revision,
      observedGeneration: newest.revision,
    },
    helmRecord: plainRelease(name),
  };
}

/**
 * Describes the Helm revisions that somebody else has created during the pause. Returns undefined if there
 * are none.
 */
export async function foreignRevisions(
  kube: KubeReader,
  name: ReleaseName,
  release: Release,
): Promise<string | undefined> {
  const since = Number(release.annotations[REVISION_ANNOTATION] ?? Number.NaN);
  if (Number.isNaN(since)) return undefined;
  const others = (await helmRevisions(kube, plainRelease(name), true)).filter(
    ({ revision, ours }) => revision > since && !ours,
  );
  if (others.length === 0) return undefined;
  return others.map(({ revision, status }) => `${revision} (${status})`).join(", ");
}
