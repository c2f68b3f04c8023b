import { KubeError } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { refusal } from "../../run/landRefusal.ts";
import { differenceLine, valueDifferences } from "../values/valueDifferences.ts";
import { ownedValues } from "../values/serviceValues.ts";
import { appliedRevision, substitutes, variableValue, type Kustomization } from "./fluxObjects.ts";
import {
  commitOf,
  findSource,
  sourceOf,
  describeSource,
  type FluxSource,
  type SourceRef,
} from "./fluxSources.ts";
import { isMarked, journaledRecord, shortName, pauseStateOf } from "../pause/pauseRecord.ts";
import { type StepContext, Refused } from "../../run/step.ts";
import { until } from "../../run/until.ts";
import { wantedReplicas, wantsRaft, type Release } from "../release.ts";
import { kubectl } from "../../config/commands.ts";
import { ownerPath, RECONCILE, namespaceOf, pausedOwners, isAppliedByResourceSet } from "./fluxOwner.ts";
import { helmReleaseIn, requireHelmRelease } from "./helmRelease.ts";
import type { ClusterVariables, GitValues, FollowedCommit } from "../landing.ts";
import { enableResourceSet } from "./resourceSetResume.ts";
import { NotMerged } from "../../run/awaitedMerge.ts";
import { isFromGit } from "./fieldConflicts.ts";
import { requestNow } from "./fluxPause.ts";
import { RAFT_SWITCHES } from "../../chart/modes.ts";
import { pathOf } from "../../chart/values.ts";

/** The timeout for Flux's source-controller to fetch from its remote. */
const FETCH_SECONDS = 60;

/** The paths of the Helm values that make the chart select Raft. */
const RAFT = RAFT_SWITCHES.map((name) => ["spec", "values", ...pathOf(name)]);

export const STAYS_PAUSED = "Flux stays paused until Git has the new Helm values";

/**
 * Returns the reason why the release must stay paused. Returns undefined if the values that Flux takes from Git
 * match the live ones, or if nothing applies values from Git. A Kustomization that the user had suspended before
 * the migration is checked, too: resuming it a month later must not bring the old storage back.
 * @throws NotMerged if Git still has the old Helm values
 */
export async function whySourceIsOutdated(
  ctx: StepContext<"git">,
  release: Release,
  checkout: GitValues,
): Promise<string | undefined> {
  const path = ownerPath(helmReleaseIn(release));
  const { git } = ctx.input;
  if (path === undefined || git?.helmRelease === undefined) return undefined;
  if (!wantsRaft(release) || wantedReplicas(release) !== ctx.input.replicas) {
    return `the live HelmRelease no longer has the values for Raft with ${ctx.input.replicas} replicas. Set them as they are on branch ${git.branch}`;
  }
  const followed = await followedCommit(ctx, path);
  if (followed === undefined) return assertNewRevision(ctx, release, path);
  const variables = await readFluxVariables(ctx, await ctx.kube.get<Kustomization>(path), namespaceOf(path));
  const values = await checkout.at(followed.commit, variables);
  const differences = valueDifferences(values, release.values, await ownedValues(ctx));
  if (differences.length > 0) {
    throw new NotMerged(
      `${STAYS_PAUSED}. It follows ${followed.from}, ` +
        `where these values still differ from those in the cluster: ${differences.slice(0, 6).map(differenceLine).join("; ")}` +
        (followed.suspended ? ". Resume that source, or it will not fetch the merge" : ""),
    );
  }
  return waitForReplicasVariable(ctx, path, git);
}

/** Returns true if Flux has already applied values from Git that select Raft. */
export function hasRaftFromGit(release: Release): boolean {
  return RAFT.every((field) => isFromGit(requireHelmRelease(release), field));
}

/**
 * Checks a source whose files cannot be read, and which has just fetched from its remote.
 * @throws NotMerged if it still has the revision from which Flux applied the old values
 */
export async function assertNewRevision(
  ctx: StepContext,
  release: Release,
  path: string,
): Promise<undefined> {
  const owner = await ctx.kube.get<Kustomization>(path);
  const ref = sourceOf(owner, namespaceOf(path));
  if (ref === undefined || hasRaftFromGit(release)) return undefined;
  const revision = (await findSource(ctx.kube, ref))?.object.status?.artifact?.revision;
  if (revision === undefined || revision !== appliedRevision(owner)) return undefined;
  throw new NotMerged(
    `${STAYS_PAUSED}. Its source ${describeSource(ref)} has nothing newer than ${revision}`,
  );
}

/** Returns true if the checkout shows what the Kustomization at `path` applies, because its source names a commit. */
export async function isSourceReadable({ kube, input }: StepContext<"git">, path: string): Promise<boolean> {
  const ref = sourceOf(await kube.get<Kustomization>(path), namespaceOf(path));
  if (ref === undefined || input.git === undefined) return false;
  const source = await findSource(kube, ref);
  return source !== undefined && commitOf(source.object, ref) !== undefined;
}

/**
 * Returns the Git commit that the Kustomization at `path` will apply next, after its source has fetched from
 * the remote again. Returns undefined if the source names no commit.
 */
export async function followedCommit(
  ctx: StepContext,
  path: string,
): Promise<(FollowedCommit & { readonly suspended: boolean }) | undefined> {
  const ref = sourceOf(await ctx.kube.get<Kustomization>(path), namespaceOf(path));
  if (ref === undefined) {
    ctx.log(
      `${shortName(path)} has a kind of source that this program does not know, so its values cannot be checked until Flux applies them`,
    );
    return undefined;
  }
  const source = await refreshSource(ctx, ref);
  const revision = source.status?.artifact?.revision ?? "no revision";
  const commit = commitOf(source, ref);
  const suspended = source.spec?.suspend === true;
  const from = `${describeSource(ref)}${suspended ? " (suspended)" : ""} at ${revision}`;
  if (commit !== undefined) return { commit, from, suspended };
  ctx.log(`${from} names no Git commit, so its values cannot be checked until Flux applies them`);
  return undefined;
}

/**
 * Requests that source-controller fetches from its remote now, and returns the updated source. The source's
 * interval may be long, and the merge may have happened only a minute ago.
 */
export async function refreshSource(ctx: StepContext, ref: SourceRef): Promise<FluxSource> {
  const found = await findSource(ctx.kube, ref);
  if (found === undefined)
    throw refusal(
      describeSource(ref),
      "the Kustomization takes its files from this source, which does not exist, so a merge would never be applied",
      "Create the source again, or correct spec.sourceRef of the Kustomization",
    );
  const { path, object } = found;
  if (ref.kind === "ExternalArtifact" || object.spec?.suspend === true) return object;
  const request = requestNow();
  await ctx.kube.mergePatch(path, { metadata: { annotations: request } });
  try {
    const seconds = Math.min(FETCH_SECONDS, ctx.input.podTimeoutSeconds);
    return await until<FluxSource>(`${describeSource(ref)} to be reconciled`, seconds, async () => {
      const value = await ctx.kube.get<FluxSource>(path);
      return Object.values(request).includes(value.status?.lastHandledReconcileAt ?? "")
        ? { value }
        : { seen: value.status?.artifact?.revision ?? "no revision" };
    });
  } catch (error) {
    if (!(error instanceof KubeError && error.reason === "Timeout")) throw error;
    ctx.log(`${error.message}; continuing with the revision that the source has now`);
    return ctx.kube.get<FluxSource>(path);
  }
}

/**
 * Waits until the Flux variable for the replica count has the new value in the cluster. With the old value,
 * Flux would scale Raft down to one node and lose the quorum. A different Kustomization than the release's
 * may have to apply the new value.
 * @throws Refused if the new value cannot arrive without the user's help
 */
async function waitForReplicasVariable(
  ctx: StepContext,
  path: string,
  git: NonNullable<StepContext<"git">["input"]["git"]>,
): Promise<string | undefined> {
  if (git.variables === undefined) return undefined;
  const wanted = String(ctx.input.replicas);
  await letParentUpdateVariable(ctx, path, git.replicasVariable, wanted);
  const own = await ownVariable(ctx, path, git.replicasVariable);
  if (own !== undefined && own.said !== wanted) {
    const data = JSON.stringify({ data: { [git.replicasVariable]: wanted } });
    throw new Refused(
      `ConfigMap ${own.map} still has ${git.replicasVariable}: "${own.said}", and ${shortName(path)} would use this old number before it applies the new one from Git`,
      "F69",
      [
        "Set the new number now:",
        kubectl(["patch", "configmap", own.map, "--type", "merge", "-p", data], {
          namespace: namespaceOf(path),
        }),
      ],
    );
  }
  const what = `the variables of ${shortName(path)} in the cluster to have ${git.replicasVariable}: "${wanted}", as in Git (is the Kustomization that applies them running?)`;
  await until(what, ctx.input.podTimeoutSeconds, async () => {
    const owner = await ctx.kube.get<Kustomization>(path);
    const maps = await variableMaps(ctx, owner, namespaceOf(path));
    const data = new Map(maps.map((map) => [map.metadata?.name ?? "", map.data ?? {}]));
    const current = variableValue(owner, git.replicasVariable, data);
    if (current === wanted || (current === undefined && !(await mayStillArrive(ctx, owner, path))))
      return { value: true };
    return { seen: current === undefined ? "the variable is not set yet" : `"${current}"` };
  });
  return undefined;
}

/**
 * Returns the value of a Kustomization's variable and the ConfigMap that defines it, but only if that same
 * Kustomization applies the ConfigMap.
 */
async function ownVariable(
  ctx: StepContext,
  path: string,
  name: string,
): Promise<{ readonly map: string; readonly said: string } | undefined> {
  const owner = await ctx.kube.get<Kustomization>(path);
  if (owner.spec?.postBuild?.substitute?.[name] !== undefined) return undefined;
  const maps = await variableMaps(ctx, owner, namespaceOf(path));
  const map = maps.findLast(({ data }) => data?.[name] !== undefined);
  if (map === undefined || ownerPath(map) !== path) return undefined;
  return { map: map.metadata?.name ?? "", said: map.data![name]! };
}

/**
 * Returns true if a variable that is not set yet can still arrive before this Kustomization runs, in a
 * ConfigMap that another Kustomization applies. Returns false if variables also come from a Secret, which may
 * define it and is not read.
 */
async function mayStillArrive(ctx: StepContext, owner: Kustomization, path: string): Promise<boolean> {
  const from = owner.spec?.postBuild?.substituteFrom ?? [];
  if (from.some(({ kind }) => kind !== "ConfigMap")) return false;
  const maps = await variableMaps(ctx, owner, namespaceOf(path));
  return maps.some((map) => ownerPath(map) !== path);
}

/**
 * Lets the parent update this Kustomization again, if the variable is defined inline in its
 * spec and still has the old value. Only the parent can apply the new value, and the pause has blocked the
 * parent.
 */
async function letParentUpdateVariable(
  ctx: StepContext,
  path: string,
  name: string,
  wanted: string,
): Promise<void> {
  const owner = await ctx.kube.get<Kustomization>(path);
  const own = owner.spec?.postBuild?.substitute?.[name];
  if (own === undefined || own === wanted || !isMarked(pauseStateOf(owner))) return;
  const record = await journaledRecord(ctx);
  const before = record[path];
  ctx.log(
    `${shortName(path)} sets ${name}: "${own}" in its own spec, so its parent ${isAppliedByResourceSet(owner) ? "ResourceSet" : "Kustomization"} is now allowed to update it`,
  );
  await ctx.kube.mergePatch(path, { metadata: { annotations: { [RECONCILE]: before?.reconcile ?? null } } });
  if (!isAppliedByResourceSet(owner)) return;
  for (const set of await pausedOwners(ctx.kube, owner)) await enableResourceSet(ctx, set, record);
}

type VariableMap = KubeObject & { readonly data?: Readonly<Record<string, string>> };

/**
 * Returns the existing ConfigMaps that the Kustomization's `postBuild.substituteFrom` names, in that order.
 */
async function variableMaps(
  ctx: StepContext,
  owner: Kustomization,
  namespace: string,
): Promise<VariableMap[]> {
  const names = (owner.spec?.postBuild?.substituteFrom ?? []).filter(({ kind }) => kind === "ConfigMap");
  const path = `/api/v1/namespaces/${namespace}/configmaps`;
  const found = await Promise.all(names.map(({ name }) => ctx.kube.find<VariableMap>(`${path}/${name}`)));
  return found.filter((map) => map !== undefined);
}

/**
 * Returns the variables that Flux substitutes into the Kustomization's files. Variables from Secrets are not
 * read.
 */
export async function readFluxVariables(
  ctx: StepContext<"git">,
  owner: Kustomization,
  namespace: string,
): Promise<ClusterVariables> {
  const { substitute = {} } = owner.spec?.postBuild ?? {};
  const maps = (await variableMaps(ctx, owner, namespace)).map(({ data }) => data);
  // The replica count is checked separately. If the Kustomization defines it inline, its parent will apply
  // the new value.
  const { [ctx.input.git?.replicasVariable ?? ""]: _count, ...ownVariables } = substitute;
  return {
    moreVariables: Object.assign({}, ...maps, substitute) as Record<string, string>,
    ownVariables,
    secretVariables: readsSecrets(owner),
    readsSecrets: readsSecrets(owner),
    substitutes: substitutes(owner),
  };
}

/** Returns true if the Kustomization takes variables from a Secret. */
export function readsSecrets({ spec }: Kustomization): boolean {
  return spec?.postBuild?.substituteFrom?.some(({ kind }) => kind === "Secret") === true;
}
