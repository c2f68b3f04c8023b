import { type StepContext, Refused, FORGET_STEPS } from "../run/step.ts";
import type { ServerState } from "./serverState.ts";
import type { SourceStore } from "../sources/sourceKind.ts";
import { sourceKind } from "../sources/sourceKinds.ts";
import { sourceStorage } from "../openbao/config/serverConfig.ts";
import { serverConfig } from "./renderedConfig.ts";
import { storePlace } from "./storePlace.ts";
import { readState } from "../run/state/readState.ts";

/** Reads the kind and the folder of the store that the running server has open, which its rendered config still selects. */
export async function readLiveSource(
  ctx: StepContext,
  { status0, statefulSet }: ServerState,
): Promise<SourceStore | undefined> {
  const kind = sourceKind(status0?.storageType);
  if (kind?.isDatabase !== true) return kind && { kind, folder: "" };
  const { type, path } = sourceStorage(await serverConfig(ctx));
  return type === kind.type && path !== undefined
    ? { kind, folder: storePlace(statefulSet, path).folder }
    : undefined;
}

export function isSameSource(one: SourceStore, other: SourceStore): boolean {
  return one.kind === other.kind && one.folder === other.folder;
}

/** Every later step works on the store that step file-copy has recorded, so that must still be the one that the server has open. */
export async function refuseOtherStore(ctx: StepContext, current: ServerState): Promise<void> {
  const [{ oldStore }, live] = await Promise.all([readState(ctx), readLiveSource(ctx, current)]);
  const copied = oldStore.source;
  if (live !== undefined && copied !== undefined && !isSameSource(copied, live))
    throw new Refused(
      "the server has another store than the one that stage backup has copied",
      "F72",
      FORGET_STEPS,
    );
}
