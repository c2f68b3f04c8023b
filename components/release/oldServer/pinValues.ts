import type { V1StatefulSet } from "@kubernetes/client-node";
import { statefulSetsPath } from "../../cluster/paths.ts";
import { serverContainer } from "../../cluster/serverContainer.ts";
import { helmValues } from "../../chart/values.ts";
import type { StepContext } from "../../run/step.ts";
import { deliveryOf } from "../deliveryOf.ts";
import type { Release } from "../release.ts";
import { releasePath } from "../releaseReader.ts";
import { pinsRecord, type Pins } from "./pins.ts";

/** Adds the values to the desired ones, without applying them. They are recorded first, so that none goes unnoticed. */
export async function pinValues(ctx: StepContext, release: Release, pins: Pins): Promise<void> {
  await ctx.kube.mergePatch(releasePath(ctx.input), { metadata: { annotations: pinsRecord(release, pins) } });
  await deliveryOf(ctx.input).patchValues(ctx, helmValues(pins));
}

/** Gives the StatefulSet an image ahead of the next apply, which renders the same one from the pinned tag. */
export async function setTemplateImage(
  { kube, input }: StepContext,
  set: V1StatefulSet,
  image: string,
): Promise<void> {
  const all = set.spec?.template.spec?.containers ?? [];
  const containers = all.map((one) => (one === serverContainer(all) ? { ...one, image } : one));
  const path = `${statefulSetsPath(input.namespace)}/${input.release}`;
  await kube.mergePatch(path, { spec: { template: { spec: { containers } } } });
}
