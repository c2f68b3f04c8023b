// Without an object that Pulumi can patch, the Helm values that the migration sets are stored in layers: two
// ConfigMaps that Pulumi creates, and the overlay that steps write into the pause Secret.
import { parse } from "yaml";
import { removeIfExists, type KubeReader } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { record } from "../../openbao/openBaoStatus.ts";
import { wantsRaft, type ReleaseName } from "../release.ts";
import { merged, mergedChanges } from "./mergeValues.ts";
import { pauseSecretPath } from "../pause/pauseSecret.ts";
import type { StepContext } from "../../run/step.ts";
import { toYaml } from "../../text/toYaml.ts";

/**
 * Pulumi stores each layer of Helm values in a ConfigMap, so that the user can read it in the preview. This
 * is the data key in those ConfigMaps, and also that of the overlay in the pause Secret.
 */
export const LAYER_KEY = "values.yaml";

export const LAYERS = {
  raft: "openbao-raft-migration-raft",
  replicas: "openbao-raft-migration-replicas",
} as const;

/** A ConfigMap or a Secret. */
interface WithData extends KubeObject {
  data?: Record<string, string>;
}

export function layerPath(namespace: string, layer: keyof typeof LAYERS): string {
  return `/api/v1/namespaces/${namespace}/configmaps/${LAYERS[layer]}`;
}

/** Returns the Helm values in one of the layer ConfigMaps that Pulumi creates. */
export function layerOf(map: KubeObject | undefined): Record<string, unknown> {
  return valuesOf((map as WithData | undefined)?.data?.[LAYER_KEY]);
}

/** Returns `config`, overridden by the Raft layer, the overlay and the replicas layer, in that order. */
export function applyLayers(
  config: object,
  [raft, pauseSecret = {}, replicas]: Layers,
): Record<string, unknown> {
  const [ofRaft, overlay] = [layerOf(raft), overlayOf(pauseSecret)];
  // A return to the old values deletes the Raft layer first. So an overlay that undoes that layer is outdated: a run of
  // release 1.3.0 has died while it took the values back, and the next one has completed the cutover.
  const isOutdated = wantsRaft({ values: ofRaft }) && !wantsRaft({ values: merged(ofRaft, overlay) });
  const layers = [...(isOutdated ? [overlay, ofRaft] : [ofRaft, overlay]), layerOf(replicas)];
  return layers.reduce<Record<string, unknown>>(merged, { ...config });
}

type Layers = readonly [raft?: WithData, pauseSecret?: WithData, replicas?: WithData];

/** Reads the objects that contain this program's Helm values, in the order in which they are applied. */
export function readLayers(kube: KubeReader, { namespace }: ReleaseName): Promise<Layers> {
  return Promise.all([
    kube.find<WithData>(layerPath(namespace, "raft")),
    kube.find<WithData>(pauseSecretPath(namespace)),
    kube.find<WithData>(layerPath(namespace, "replicas")),
  ]);
}

/**
 * Returns the overlay, which is the Helm values that steps have stored in the pause Secret in addition to
 * Pulumi's layers.
 */
function overlayOf(pauseSecret: WithData): Record<string, unknown> {
  const text = pauseSecret.data?.[LAYER_KEY];
  return valuesOf(text === undefined ? undefined : Buffer.from(text, "base64").toString("utf8"));
}

/** Merges changes into the overlay. */
export async function patchOverlay(ctx: StepContext, changes: Record<string, unknown>): Promise<void> {
  const pauseSecret = await ctx.kube.get<WithData>(pauseSecretPath(ctx.input.namespace));
  await writeOverlay(ctx, mergedChanges(overlayOf(pauseSecret), changes));
}

/** Replaces the overlay with these Helm values. */
export async function writeOverlay({ kube, input }: StepContext, overlay: object): Promise<void> {
  const data = { [LAYER_KEY]: Buffer.from(toYaml(overlay)).toString("base64") };
  await kube.mergePatch(pauseSecretPath(input.namespace), { data });
}

/** Deletes the ConfigMaps of both layers. */
export async function removeLayers({ kube, input }: StepContext): Promise<void> {
  for (const layer of ["replicas", "raft"] as const)
    await removeIfExists(kube, layerPath(input.namespace, layer));
}

function valuesOf(text: string | undefined): Record<string, unknown> {
  return text === undefined ? {} : record(parse(text));
}
