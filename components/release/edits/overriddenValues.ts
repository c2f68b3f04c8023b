// Finds a post-renderer that overrides what the migration's Helm values change: the number of replicas, the storage in the
// server's config, or the node id.
import { at, listAt, nameOf, textAt } from "../../cluster/fields.ts";
import type { KubeReader } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { serverContainer } from "../../cluster/serverContainer.ts";
import type { MigrationMethod } from "../../config/migrationMethod.ts";
import { record } from "../../openbao/openBaoStatus.ts";
import type { Obstacle } from "../../run/step.ts";
import { amount } from "../../text/text.ts";
import { deliveryOf } from "../deliveryOf.ts";
import { storageTypeIn } from "../liveRelease.ts";
import { appliedByHelm } from "../record/appliedByHelm.ts";
import type { HelmRecord } from "../record/helmRecord.ts";
import { objectsOf } from "../record/manifestObjects.ts";
import { dependencyWith } from "../record/manifestParts.ts";
import { effectiveValues, wantedReplicas, wantsRaft, type Release, type ReleaseName } from "../release.ts";
import { CONFIG_KEY, configMapName, NODE_ID } from "../../chart/objects.ts";
import { valueIn, VALUES } from "../../chart/values.ts";
import { isSource } from "../../sources/sourceKinds.ts";

/** A field that the migration's values change. */
interface NeededField {
  readonly object: KubeObject | undefined;
  readonly path: readonly (string | number)[];
  /** Describes a value with which the migration cannot work. */
  readonly describeWrong: (value: unknown) => string | undefined;
}

/**
 * Describes what a post-renderer has overridden in Helm's newest revision, or is going to override. Changes nothing.
 * @param isJustApplied true if that revision is known to have been rendered with today's post-renderers
 */
export async function findOverriddenValues(
  kube: KubeReader,
  name: ReleaseName & { readonly replicas: number; readonly method: MigrationMethod },
  release: Release,
  isJustApplied = false,
): Promise<Obstacle | undefined> {
  const recorded = (await appliedByHelm(kube, name, release))?.recorded;
  if (recorded === undefined) return undefined;
  const delivery = deliveryOf(name);
  const objects = objectsOf(recorded.manifest);
  // A node that exists already only needs the variable if it has taken its id from there.
  const needsNodeId = !name.method.keepsStore || valueIn(effectiveValues(release), VALUES.setNodeId) === true;
  const ahead = neededFields(objects, name.release, name.replicas, needsNodeId).flatMap(
    ({ object, path, describeWrong }) => {
      const fixed = object && delivery.fixedField?.(release, object, path);
      const wrong = fixed && describeWrong(fixed.value);
      return fixed && wrong ? `${fixed.by} gives ${wrong}` : [];
    },
  );
  // Nobody applies a paused release, so its record would still show a post-renderer that the user has corrected.
  const isCurrent = isJustApplied || delivery.userAppliesValues || !release.suspended;
  const found = ahead.length === 0 && isCurrent ? overriddenIn(recorded, objects, name.release) : ahead;
  if (found.length === 0) return undefined;
  // A server on the old storage must not get the values for Raft while no run is there to migrate its data.
  const applyAgain =
    wantsRaft(release) && !isJustApplied
      ? "Then apply the chart again with your tool."
      : "Then apply the chart without the values for Raft. The next run asks for them again.";
  return {
    why: `a post-renderer overrides the Helm values of the migration: ${found.join("; ")}`,
    remedy: [
      "Remove that change from the post-renderer. If you need it, make it in the Helm values instead.",
      ...(delivery.howToEditRelease?.(name, release) ?? [applyAgain]),
    ],
  };
}

/** Compares a revision's manifest with the revision's own values. Before the values select Raft, that shows nothing. */
function overriddenIn(
  { config, manifest }: HelmRecord,
  objects: readonly KubeObject[],
  release: string,
): string[] {
  const dependency = dependencyWith(manifest, release);
  const values = dependency === undefined ? { ...config } : record(config[dependency]);
  if (!wantsRaft({ values })) return [];
  const setsNodeId = valueIn(values, VALUES.setNodeId) === true;
  return neededFields(objects, release, wantedReplicas({ values }), setsNodeId).flatMap(
    ({ object, path, describeWrong }) => {
      const value = at(object, ...path);
      const wrong = value === undefined ? undefined : describeWrong(value);
      return wrong === undefined ? [] : `the manifest in Helm's record gives ${wrong}`;
    },
  );
}

function neededFields(
  objects: readonly KubeObject[],
  release: string,
  replicas: number | undefined,
  needsNodeId: boolean,
): NeededField[] {
  const find = (kind: string, name: string): KubeObject | undefined =>
    objects.find((one) => one.kind === kind && nameOf(one) === name);
  const set = find("StatefulSet", release);
  const containers = listAt(set, "spec", "template", "spec", "containers");
  const isNodeId = (variable: unknown): boolean => /_RAFT_NODE_ID$/.test(textAt(variable, "name") ?? "");
  return [
    {
      object: set,
      path: ["spec", "replicas"],
      describeWrong: (value) =>
        typeof value === "number" && replicas !== undefined && value !== replicas
          ? `StatefulSet ${release} ${amount(value, "replica")}, expected ${replicas}`
          : undefined,
    },
    {
      object: find("ConfigMap", configMapName(release)),
      path: ["data", CONFIG_KEY],
      describeWrong: (value) =>
        isSource(storageTypeIn(String(value)))
          ? `ConfigMap ${configMapName(release)} a server config with the old storage, expected Raft`
          : undefined,
    },
    {
      object: set,
      path: [
        "spec",
        "template",
        "spec",
        "containers",
        containers.indexOf(serverContainer(containers)),
        "env",
      ],
      describeWrong: (value) =>
        needsNodeId && !listAt(value).some(isNodeId)
          ? `StatefulSet ${release} a list of variables that lacks ${NODE_ID}`
          : undefined,
    },
  ];
}
