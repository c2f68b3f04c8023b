// Adds and removes the HelmRelease's values that stand in for the defaults of a chart that has changed during the pause.
import { helmValues, pathOf, VALUES } from "../../chart/values.ts";
import type { StepContext } from "../../run/step.ts";
import { isSameBuild } from "../../text/version.ts";
import { readLiveServer } from "../oldServer/liveServer.ts";
import { tagInValues } from "../oldServer/imageTags.ts";
import { hasPins, PINS_ANNOTATION, pinsOf, pinsRecord, type Pins } from "../oldServer/pins.ts";
import { effectiveValues, ownValues, wantsRaft, type Release } from "../release.ts";
import { readRelease, releasePath } from "../releaseReader.ts";
import { restorePatch } from "../values/originalValues.ts";
import { installedChart } from "./fluxChart.ts";
import { fluxRelease, requireHelmRelease, type HelmRelease } from "./helmRelease.ts";
import { nextFluxChart } from "./nextChart.ts";
import { ownChart } from "./ownChart.ts";

/**
 * Pins the image tag if an upgrade with the values for Raft may bring another chart. That chart's OpenBao would upgrade
 * the data, which no rollback can undo.
 */
export async function keepImageTag(ctx: StepContext): Promise<void> {
  const { kube, input } = ctx;
  if (input.method.startsEmpty) return;
  const release = await readRelease(kube, input);
  if (!wantsRaft(release) || tagInValues(effectiveValues(release)) !== undefined) return;
  const running = installedChart(requireHelmRelease(release)).version;
  const next = await nextFluxChart(kube, input, release);
  if (next !== undefined && isSameBuild(next.version, running)) return;
  const { tag } = await readLiveServer(kube, input);
  if (tag === undefined) return;
  ctx.log(`Flux may install another chart, so ${VALUES.imageTag} is set to ${tag} until Flux is resumed`);
  await addPins(ctx, release, { [VALUES.imageTag]: tag });
}

export async function addPins({ kube, input }: StepContext, release: Release, pins: Pins): Promise<void> {
  await kube.mergePatch(releasePath(input), {
    metadata: { annotations: pinsRecord(release, pins) },
    spec: { values: ownValues(input, helmValues(pins)) },
  });
}

/** Removes the pinned values from the suspended HelmRelease, so that it has only what the user's manifest sets. */
export async function removePins(
  { kube, input }: StepContext,
  helmRelease: HelmRelease,
): Promise<HelmRelease> {
  const release = fluxRelease(helmRelease);
  const pins = pinsOf(release);
  if (!hasPins(pins)) return helmRelease;
  const values = restorePatch(release.values, {}, Object.keys(pins).map(pathOf));
  const patched = await kube.mergePatch<HelmRelease>(releasePath(input), {
    metadata: { annotations: { [PINS_ANNOTATION]: null } },
    ...(values !== undefined && { spec: { values: ownValues(input, values) } }),
  });
  return ownChart(input, patched);
}
