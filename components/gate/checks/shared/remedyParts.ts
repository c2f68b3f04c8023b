// Parts that the remedies of several checks share.
import { bao, docsPath, kubectl, own, setConfig, type Command } from "../../../config/commands.ts";
import { reaches, type MigrationConfig, type Stage } from "../../../config/configSchema.ts";
import type { RemedyPart } from "../../../config/remedy.ts";
import { deliveryOf } from "../../../release/deliveryOf.ts";
import { pod0, server0 } from "../../derived/progress.ts";
import type { ClusterState } from "../../read/clusterState.ts";
import { valueOr } from "../../read/observed.ts";
import { STORE_KEYS_FIRST } from "../../../openbao/differences/unstoredKeys.ts";
import { TRANSIT_CACHE_CHECK } from "../../../run/stepInput.ts";
import { waive } from "../../waivers.ts";
import { tagOf } from "../../../openbao/imageTag.ts";
import { hasFileStorage } from "../../../sources/fileStorage/fileStorage.ts";
import { isTagOlder } from "../../diagnosis/storeVersion.ts";
import { unsealCommand } from "../../diagnosis/remedies.ts";
import { classifyStorage, sourceKind } from "../../../sources/sourceKinds.ts";

/** Returns the sentence that tells the user how to apply changed Helm values with their delivery tool. */
export function applyValues(config: MigrationConfig): string {
  return deliveryOf(config).applyValues;
}

/** Returns the commands that run a stage. The `stage` command advances the config by itself, but does not set it back. */
export function runStage(config: MigrationConfig, stage: Stage): RemedyPart[] {
  return [...(reaches(stage, config.stage) ? [] : [setConfig({ stage })]), own("stage", stage)];
}

/** Returns the advice to run a single server, which avoids any problem that only affects followers. */
export function stayWithOneNode(): RemedyPart[] {
  return ["Or run Raft with a single server, without high availability:", setConfig({ replicas: "1" })];
}

export function showQuotas(): Command {
  return kubectl(["describe", "resourcequota"]);
}

export function writePolicy(): Command {
  return bao("policy", "write", "raft-migration", docsPath("openbao-policy.hcl"));
}

export function unsealServer(config: MigrationConfig, ordinal = 0): Command {
  return unsealCommand(`${config.release}-${ordinal}`, config);
}

/** A warning to print before any advice to keep a Raft store that this program did not create. */
export const CHECK_RAFT_CONTENT = `First read one of your secrets from this server. If it has none, it was started empty and initialised again: see ${docsPath("troubleshooting.md#the-empty-server-was-initialised")}.`;

export const DO_NOT_RESTART =
  "Do not restart the server yet: after a restart it may not use the store that it is serving now. Resolve the other findings first, and then run the preview again for the remaining steps.";

/**
 * Returns the instructions to restart and unseal the first server. If the server might not come back on its
 * current store, returns a warning not to restart it instead.
 */
export function restartServer(config: MigrationConfig, state: ClusterState | undefined): RemedyPart[] {
  if (state !== undefined && !survivesRestart(state)) return [DO_NOT_RESTART];
  return [
    ...(state !== undefined && mayHoldUnstoredKeys(state) ? STORE_KEYS_FIRST : []),
    "Then restart the server. OpenBao is unavailable until it is unsealed again:",
    kubectl(["delete", "pod", `${config.release}-0`]),
    "If it does not unseal itself, unseal it:",
    own("unseal"),
  ];
}

function mayHoldUnstoredKeys(state: ClusterState): boolean {
  const { cachingMounts: mounts } = state;
  const type = server0(state)?.seal.storageType;
  return (
    (type === "raft" || sourceKind(type)?.isDatabase === true) &&
    (!mounts.known || mounts.value !== undefined)
  );
}

/** Returns the rescue of the transit keys, and the waiver with which the user confirms it. */
export function storeKeysAndWaive(config: MigrationConfig, now: string): RemedyPart[] {
  const confirm = waive(TRANSIT_CACHE_CHECK, "The transit keys are stored", config, now);
  return [...STORE_KEYS_FIRST, "When all keys are stored, confirm it:", confirm];
}

/** Returns true if a new pod of the first server is known to open the store that it is serving now. */
export function survivesRestart(state: ClusterState): boolean {
  return keepsStorage(state) && valueOr(state.storePlace, undefined)?.on !== "pod";
}

/**
 * Returns true if the ConfigMap, the Helm values and the pod template all match the storage that the first
 * server is running on.
 */
export function keepsStorage(state: ClusterState): boolean {
  const storage = server0(state)?.seal.storageType;
  return (
    storage !== undefined &&
    classifyStorage(storage) !== "foreign" &&
    startsOn(state, storage) &&
    !isDowngradePending(state)
  );
}

function isDowngradePending(state: ClusterState): boolean {
  const running = tagOf(pod0(state)?.image ?? "");
  const inValues = valueOr(state.release, undefined)?.imageTag.text ?? "";
  return [valueOr(state.statefulSet, undefined)?.image ?? "", `x:${inValues}`].some((image) =>
    isTagOlder(image, running),
  );
}

/** True if a new pod of the server is known to start on this storage type. */
export function startsOn(state: ClusterState, storage: string): boolean {
  const [release, set] = [valueOr(state.release, undefined), valueOr(state.statefulSet, undefined)];
  if (release === undefined || set === undefined || !state.renderedStorage.known) return false;
  const storageInValues = release.mode === "raft" ? "raft" : valueOr(state.serverConfig, undefined)?.storage;
  if (storageInValues !== storage || (state.renderedStorage.value ?? storage) !== storage) return false;
  if (storage === "raft") return true;
  const { text: tagInValues = "" } = release.imageTag;
  const kind = sourceKind(storage);
  if (kind?.isDatabase === true) return ![tagOf(set.image), tagInValues].some((tag) => kind.isMissingIn(tag));
  return hasFileStorage(tagOf(set.image)) && (tagInValues === "" || hasFileStorage(tagInValues));
}
