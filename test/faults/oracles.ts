import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { claimsOfReseed } from "../../rehearsal/claims/reseedClaims.ts";
import { cleanupClaims } from "../../rehearsal/claims/cleanupClaims.ts";
import type { LoadLog } from "../../rehearsal/load/loadLog.ts";
import { outcomeClaims, observeOutcome } from "../../rehearsal/claims/outcome.ts";
import type { Claim } from "../../rehearsal/claims/claim.ts";
import type { PulumiStack } from "../../rehearsal/pulumi/pulumiStack.ts";
import { REHEARSED_METHODS } from "../../rehearsal/options/rehearsedMethod.ts";
import { KEY_SECRET, PLATFORM_NAMES } from "../../rehearsal/objects/names.ts";
import { KEYS_PATH } from "../../rehearsal/source/initialise.ts";
import type { MovePath } from "./movePath.ts";
import { untilReady } from "../support/onCluster/podReady.ts";
import { withServer, clusterIdOf } from "../../rehearsal/cluster/servers.ts";
import { conceal } from "../../components/openbao/keys/concealed.ts";
import { oldStoreClaims } from "../../rehearsal/claims/oldStoreClaims.ts";

const SOURCE = { names: PLATFORM_NAMES, tls: false, replicas: 3 };

/** The prefix of each failure about lost content. Searching for a word could also match a run's output. */
export const NOT_WHOLE = "content is not whole: ";

/** The state before a migration, with which its result is compared. */
export interface StoreBefore {
  /** The data of the key Secret, in base64. */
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
  /** The log of the client load. It is undefined for a reseed. */
  readonly seen: LoadLog | undefined;
  readonly noChange: boolean;
}

/**
 * Returns a message for each claim about the migration that is false, or the error that prevented the checks.
 */
export async function unheldClaims(moved: Moved): Promise<string[]> {
  try {
    return unheldWords(await claimsOfMove(moved));
  } catch (error) {
    return [error instanceof Error ? error.message : String(error)];
  }
}

/**
 * Returns a message for each false claim. Claims about content get the prefix that the summary counts as
 * lost.
 */
export function unheldWords(claims: readonly Claim[]): string[] {
  return claims
    .filter(({ holds }) => !holds)
    .map(({ claim, seen, ofContent }) => `${ofContent === true ? NOT_WHOLE : ""}${claim}: ${seen}`);
}

async function claimsOfMove({
  kube,
  seed,
  keys,
  path: { method, storage = "file", cleanup, seal, until },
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
  if (!REHEARSED_METHODS[method].copiesEntries) return claims;
  return [...claims, ...(await (cleanup ? cleanupClaims : oldStoreClaims)(kube, { ...SOURCE, storage }))];
}

/** Reports a changed key Secret, except after a reseed, which makes new keys. */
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
 * Waits for the servers after the last run, because the last fault may have evicted them. They must come back
 * without the program's help.
 * @throws Error that names a server which is not Ready after 2 minutes
 */
export async function untilServersAreReady(kube: KubeClient, pods: readonly string[]): Promise<void> {
  for (const pod of pods) await untilReady(kube, pod, `pod ${pod} to be Ready after the last run`);
}
