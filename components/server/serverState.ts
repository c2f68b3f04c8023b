// Reads the live state of the Helm release, its StatefulSet and openbao-0. A step decides from this state
// whether its work is done, and never from Pulumi's state.
import type { V1Pod, V1StatefulSet } from "@kubernetes/client-node";
import type { KubeObject } from "../cluster/kubeObject.ts";
import { serverContainer } from "../cluster/serverContainer.ts";
import { settledStatus, type SealStatus } from "../openbao/openBaoStatus.ts";
import { readRelease } from "../release/releaseReader.ts";
import type { StepContext } from "../run/step.ts";
import { wantsRaft, type Release } from "../release/release.ts";
import { kubectl } from "../config/commands.ts";
import type { RemedyPart } from "../config/remedy.ts";
import { findPod, isScheduled, readStatefulSet, type ServerPod } from "./serverPods.ts";
import { isMigrated } from "../run/state/deriveState.ts";
import { readState } from "../run/state/readState.ts";
import { isOldStorage } from "../run/state/migrationState.ts";

/** How long a busy server may fail to respond before it is treated as down. */
export const BUSY_SECONDS = 60;

export interface ServerState {
  readonly release: Release;
  readonly statefulSet: V1StatefulSet & KubeObject;
  /** The pod openbao-0, whose volume contains the data to migrate. */
  readonly pod0: ServerPod | undefined;
  /** The seal status of openbao-0. It is undefined if the server is down. */
  readonly status0: SealStatus | undefined;
  /**
   * True if openbao-0 runs on Raft with the migrated data. Steps that belong before the cutover must then no
   * longer run.
   */
  readonly isMigrated: boolean;
  /** True if openbao-0 answers, and has the storage of the old store. */
  readonly isOnOldStore: boolean;
  /** True if the values of the Helm release select Raft storage. */
  readonly valuesSelectRaft: boolean;
}

/** @throws Error if the release or the StatefulSet is missing. */
export async function readServerState(ctx: StepContext): Promise<ServerState> {
  const { release: name, method } = ctx.input;
  const pod = findPod(ctx, `${name}-0`);
  const [release, statefulSet, pod0, status0, migration] = await Promise.all([
    readRelease(ctx.kube, ctx.input),
    readStatefulSet(ctx),
    pod,
    pod.then((seen) => (isScheduled(seen) ? readSealStatus(ctx, `${name}-0`) : undefined)),
    readState(ctx),
  ]);
  return {
    release,
    statefulSet,
    pod0,
    status0,
    isMigrated: isMigrated(method, status0, migration),
    isOnOldStore: isOldStorage(migration, status0?.storageType),
    valuesSelectRaft: wantsRaft(release),
  };
}

/** Waits for a server that is busy. Returns undefined if the server is down, or stays silent. */
export function readSealStatus(ctx: StepContext, pod: string): Promise<SealStatus | undefined> {
  const seconds = Math.min(BUSY_SECONDS, ctx.input.podTimeoutSeconds);
  return settledStatus(ctx.bao(pod), seconds, () => ctx.log(`${pod} is busy and has not answered yet`));
}

/** Returns true if the pod openbao-0 exists, or if the StatefulSet is about to create it. */
export function isStarted({ pod0, statefulSet }: ServerState): boolean {
  return pod0 !== undefined || (statefulSet.spec?.replicas ?? 0) > 0;
}

/**
 * Returns true if a pod or pod template sets the Raft node id through an environment variable, which the
 * chart sets to the pod's name. The migrated data is written for a node with that id.
 */
export function hasNodeId(pod: Pick<V1Pod, "spec"> | undefined): boolean {
  const env = serverContainer(pod?.spec?.containers)?.env ?? [];
  return env.some(({ name }) => /^(BAO|VAULT)_RAFT_NODE_ID$/.test(name));
}

/**
 * Returns the instructions for stopping the server manually, for a step that refuses because the old server
 * is still running.
 */
export function stopServerRemedy({ input: { release } }: StepContext): readonly RemedyPart[] {
  return ["Stop the server:", kubectl(["scale", "statefulset", release, "--replicas=0"])];
}

/** Names of the server's pods up to the StatefulSet's replica count. */
export function podNames(statefulSet: V1StatefulSet): string[] {
  const name = statefulSet.metadata?.name ?? "";
  return Array.from({ length: statefulSet.spec?.replicas ?? 0 }, (_, ordinal) => `${name}-${ordinal}`);
}
