// Gives the paused HelmRelease the values of the migration again, after somebody has replaced them.
import { at } from "../../cluster/fields";
import { joinedNodes } from "../../run/joinedNodes";
import { Refused, type StepContext } from "../../run/step";
import { recordedRelease } from "../record/helmName";
import { helmRecord, helmRevisions } from "../record/helmRecord";
import { ownValues, helmReleaseOf, wantsRaft } from "../release";
import { readRelease, releasePath } from "../releaseReader";
import { mergedChanges } from "../values/mergeValues";
import { raftLayer } from "../values/raftLayer";
import { addedServiceValues, replicasLayer } from "../values/serviceValues";
import { ownersSoFar } from "./fieldConflicts";
import type { HelmRelease } from "./helmRelease";
import { ownChart } from "./ownChart";
import { valueIn, VALUES } from "../../chart/values";

export async function repairValues(ctx: StepContext, hasOtherValues: boolean): Promise<boolean> {
  if (!hasOtherValues) return false;
  const { kube, input } = ctx;
  const entries = await ctx.journal.entries();
  // The values have one replica until all followers have joined.
  const replicas = joinedNodes(entries, input.replicas) === input.replicas ? input.replicas : 1;
  const needsLayer = input.method.fromFileStorage || !wantsRaft(await readRelease(kube, input));
  const values = mergedChanges(
    needsLayer ? raftLayer(await lastRaftConfig(ctx), input.delivery) : {},
    replicasLayer(replicas, addedServiceValues(entries)),
  );
  const path = releasePath(input);
  const patched = await kube.mergePatch<HelmRelease>(path, { spec: { values: ownValues(input, values) } });
  await kube.mergePatch(path, { metadata: { annotations: ownersSoFar(ownChart(input, patched)) } });
  return true;
}

/** @throws Refused if no revision in Helm's history has a server config for Raft (F53) */
async function lastRaftConfig({ kube, input }: StepContext): Promise<string | object> {
  const { dependency } = helmReleaseOf(input);
  const revisions = await helmRevisions(kube, recordedRelease(input, await readRelease(kube, input)), true);
  for (const revision of revisions.toReversed()) {
    const values = at(helmRecord(revision).config, ...(dependency === undefined ? [] : [dependency]));
    const config = valueIn(values, VALUES.raftConfig) as string | object | undefined;
    if (valueIn(values, VALUES.haEnabled) === true && config !== undefined) return config;
  }
  throw new Refused(
    "Helm's history no longer has the server config for Raft",
    "F53",
    "Give the HelmRelease the values that the preview of stage cutover showed, and let Flux apply them.",
  );
}
