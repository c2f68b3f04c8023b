import type { KubeClient } from "../../components/cluster/kubeClient";
import type { KubeObject } from "../../components/cluster/kubeObject";
import { claimsOfReseed } from "../../rehearsal/claims/reseedClaims";
import { cleanupClaims } from "../../rehearsal/claims/cleanupClaims";
import { fileStorageClaims } from "../../rehearsal/claims/fileStorageClaim";
import type { LoadLog } from "../../rehearsal/load/loadLog";
import { outcomeClaims, observeOutcome } from "../../rehearsal/claims/outcome";
import type { Claim } from "../../rehearsal/claims/claim";
import type { PulumiStack } from "../../rehearsal/pulumi/pulumiStack";
import { REHEARSED_METHODS } from "../../rehearsal/options/rehearsedMethod";
import { KEY_SECRET, PLATFORM_NAMES } from "../../rehearsal/objects/names";
import { KEYS_PATH } from "../../rehearsal/source/initialise";
import type { MovePath } from "./movePath";
import { untilReady } from "../support/podReady";
import { withServer, clusterIdOf } from "../../rehearsal/cluster/servers";
import { conceal } from "../../components/openbao/keys/concealed";

const SOURCE = { names: PLATFORM_NAMES, tls: false, replicas: 3 };

/** Begins each failure that is a claim on content, since a fault's name or a run's output may hold any word. */
export const NOT_WHOLE = "content is not whole: ";

/** What a move is held against at its end. */
export interface StoreBefore {
  /** What the key Secret holds, by the names of its keys, in base64. */
  readonly keys: Readonly<Record<string, string>>;
  readonly clusterId: string;
}

export async function lookBefore(kube: KubeClient): Promise<StoreBefore> {
  return {
    keys: await keysNow(kube),
    clusterId: await withServer(kube, SOURCE, clusterIdOf),
  };
}

async function keysNow(kube: KubeClient): Promise<Readonly<Record<string, string>>> {
  const secret = await kube.get<KubeObject & { data?: Record<string, string> }>(KEYS_PATH);
  return secret.data ?? {};
}

interface Moved {
  readonly kube: KubeClient;
  readonly seed: string;
  readonly keys: number;
  readonly path: MovePath;
  readonly stack: PulumiStack;
  readonly before: StoreBefore;
  /** Of the client load; undefined for a reseed. */
  readonly seen: LoadLog | undefined;
  readonly noChange: boolean;
}

/** Each claim of a passed move that the cluster does not bear out, or why it could not be looked at, in words. */
export async function unheldClaims(moved: Moved): Promise<string[]> {
  try {
    return unheldWords(await claimsOfMove(moved));
  } catch (error) {
    return [error instanceof Error ? error.message : String(error)];
  }
}

/** Pure; those on content begin with what the summary counts as lost. */
export function unheldWords(claims: readonly Claim[]): string[] {
  return claims
    .filter(({ holds }) => !holds)
    .map(({ claim, seen, ofContent }) => `${ofContent === true ? NOT_WHOLE : ""}${claim}: ${seen}`);
}

async function claimsOfMove({
  kube,
  seed,
  keys,
  path: { method, cleanup, seal, until },
  stack,
  before,
  seen,
  noChange,
}: Moved): Promise<Claim[]> {
  if (seen === undefined) {
    const held = (name: string) => conceal(Buffer.from(before.keys[name] ?? "", "base64").toString("utf8"));
    const keys = { unsealKey: held(KEY_SECRET.unsealKey), rootToken: held(KEY_SECRET.rootToken) };
    return await claimsOfReseed(kube, keys, before.clusterId, noChange, SOURCE);
  }
  const sourceId = REHEARSED_METHODS[method].fromSnapshotFile ? before.clusterId : undefined;
  const outcome = await observeOutcome(kube, [seen], { seed, keys }, { ...SOURCE, until }, sourceId);
  const { evidence } = await stack.outputs();
  const claims = outcomeClaims(outcome, seen, noChange, evidence, method, seal);
  if (!REHEARSED_METHODS[method].fromFileStorage) return claims;
  return [
    ...claims,
    ...(cleanup ? await cleanupClaims(kube, SOURCE.names) : await fileStorageClaims(kube, SOURCE.names)),
  ];
}

/** Only a reseed makes new keys. */
export async function keyProblems({
  kube,
  path: { method },
  before,
}: Pick<Moved, "kube" | "path" | "before">): Promise<string[]> {
  if (REHEARSED_METHODS[method].makesNewKeys) return [];
  const after = await keysNow(kube);
  const names = [...new Set([...Object.keys(before.keys), ...Object.keys(after)])];
  return names.every((name) => after[name] === before.keys[name])
    ? []
    : ["the key Secret is not what it was before"];
}

/**
 * The last fault may have evicted them, and what the hook does takes a while. The program has no part in it: its run has
 * ended, and what the fault took away is to come back by itself.
 * @throws Error that names the server that does not, after 2 minutes
 */
export async function untilServersAreReady(kube: KubeClient, pods: readonly string[]): Promise<void> {
  for (const pod of pods) await untilReady(kube, pod, `pod ${pod} to be Ready after the last run`);
}
