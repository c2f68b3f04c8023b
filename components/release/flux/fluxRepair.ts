// Gives the paused HelmRelease the values of the migration again, after somebody has replaced them.
import { isDeepStrictEqual } from "node:util";
import { at } from "../../cluster/fields.ts";
import { joinedNodes } from "../../run/joinedNodes.ts";
import { Refused, type StepContext } from "../../run/step.ts";
import { recordedRelease } from "../record/helmName.ts";
import { helmRecord, helmRevisions } from "../record/helmRecord.ts";
import { ownValues, helmReleaseOf, wantsRaft, type Release } from "../release.ts";
import { readRelease, releasePath } from "../releaseReader.ts";
import { mergedChanges } from "../values/mergeValues.ts";
import { raftLayer, readSetNodeId } from "../values/raftLayer.ts";
import { addedServiceValues, replicasLayer } from "../values/serviceValues.ts";
import { ownersSoFar } from "./fieldConflicts.ts";
import type { HelmRelease } from "./helmRelease.ts";
import { ownChart } from "./ownChart.ts";
import type { ServerConfig } from "../../openbao/config/configBlocks.ts";
import { haRaftConfig } from "../../openbao/config/targetValues.ts";
import { derivesValues } from "../../run/raftSource.ts";
import { originalValues } from "../values/originalValues.ts";
import { valueIn, VALUES, type HelmValues } from "../../chart/values.ts";
import { readState } from "../../run/state/readState.ts";
import type { StepRecords } from "../../cluster/stepRecords.ts";

export async function repairValues(ctx: StepContext, hasOtherValues: boolean): Promise<boolean> {
  if (!hasOtherValues) return false;
  const { kube, input } = ctx;
  const migration = await readState(ctx);
  // The values have one replica until all followers have joined.
  const replicas = joinedNodes(migration, input.replicas) === input.replicas ? input.replicas : 1;
  const values = mergedChanges(
    await lostLayer(ctx, migration),
    replicasLayer(replicas, addedServiceValues(migration)),
  );
  const path = releasePath(input);
  const patched = await kube.mergePatch<HelmRelease>(path, { spec: { values: ownValues(input, values) } });
  await kube.mergePatch(path, { metadata: { annotations: ownersSoFar(ownChart(input, patched)) } });
  return true;
}

/** @throws Refused if no revision in Helm's history has a server config for Raft (F53) */
async function lostLayer(ctx: StepContext, migration: StepRecords): Promise<HelmValues> {
  const { kube, input } = ctx;
  const release = await readRelease(kube, input);
  const isDerived = derivesValues(input.method, migration);
  if (!input.method.copiesEntries && !isDerived && wantsRaft(release)) return {};
  const configs = await raftConfigsInHistory(ctx, release);
  // A single Raft node may have had a Raft config of its own.
  const former = isDerived ? originalValues(release)?.[VALUES.raftConfig] : undefined;
  const config = configs.findLast((one) => !isDeepStrictEqual(one, former)) ?? configs.at(-1);
  if (config !== undefined)
    return raftLayer(config, input.delivery, await readSetNodeId(kube, input, input.method));
  throw new Refused(
    "Helm's history no longer has the server config for Raft",
    "F53",
    "Give the HelmRelease the values that the preview of stage cutover showed, and let Flux apply them.",
  );
}

/** Returns the Raft configs of the revisions in HA mode, the oldest first. */
async function raftConfigsInHistory({ kube, input }: StepContext, release: Release): Promise<ServerConfig[]> {
  const { dependency } = helmReleaseOf(input);
  return (await helmRevisions(kube, recordedRelease(input, release), true)).flatMap((revision) => {
    const values = at(helmRecord(revision).config, ...(dependency === undefined ? [] : [dependency]));
    const config = haRaftConfig(values);
    return valueIn(values, VALUES.haEnabled) === true && config !== undefined ? [config] : [];
  });
}
