// Reads the Flux objects around the HelmRelease: those that apply it, and those that it depends on.
import { valueOr, notKnown, known, type Observed } from "../../read/observed.ts";
import { fluxNeeds, type FluxNeed } from "../../../release/flux/fluxNeeds.ts";
import { readFluxAccount, type FluxAccountView, type OwnerView } from "./readFluxAccount.ts";
import { helmReleaseOf, type Release, type ReleaseName } from "../../../release/release.ts";
import type { Reader } from "../../read/reader.ts";
import { helmReleaseIn, fluxRelease, type HelmRelease } from "../../../release/flux/helmRelease.ts";
import { applierOf, kustomizationPath, type Applier } from "../../../release/flux/fluxOwner.ts";
import { itemsOf, type KubeReader } from "../../../cluster/kubeClient.ts";
import type { KubeObject } from "../../../cluster/kubeObject.ts";
import { isMarked, pauseStateOf } from "../../../release/pause/pauseRecord.ts";
import { isDisabled } from "../../../release/flux/resourceSet.ts";
import { nameOf, listAt, textAt, at, booleanAt, labelsAt } from "../../../cluster/fields.ts";
import { clean } from "../../../text/text.ts";
import { appliedByHelm } from "../../../release/record/appliedByHelm.ts";
import { manifestParts } from "../../../release/record/manifestParts.ts";
import { objectsOf } from "../../../release/record/manifestObjects.ts";

const MAX_OWNERS = 6;

/** The parts of the cluster state that are about Flux. They are empty if there is no HelmRelease. */
export interface FluxState {
  /**
   * The objects that must be ready before Flux upgrades the HelmRelease. Undefined if there is no
   * HelmRelease.
   */
  readonly fluxNeeds: Observed<readonly FluxNeed[] | undefined>;
  /**
   * The ServiceAccount that Flux impersonates to apply the release. Undefined if Flux uses its own account.
   */
  readonly fluxAccount: Observed<FluxAccountView | undefined>;
  /**
   * The chain of Kustomizations that apply the HelmRelease, starting with the one that applies it directly.
   */
  readonly owners: Observed<readonly OwnerInChain[]>;
  /**
   * The names of the Kustomizations that cannot apply new commits while the HelmRelease's Kustomization is
   * suspended.
   */
  readonly dependents: Observed<readonly string[]>;
  /**
   * The objects of an umbrella chart's release that do not belong to OpenBao, as Kind/name. Undefined if the
   * OpenBao chart is installed on its own.
   */
  readonly otherParts: Observed<readonly string[] | undefined>;
}

/** A Kustomization or ResourceSet that applies the HelmRelease, directly or through others. */
export interface OwnerInChain {
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
  readonly suspended: boolean;
  /** True if labels name the object, but it does not exist. */
  readonly isMissing?: true;
  /** True if step pause suspends it. The others keep running, and are told to leave the paused ones alone. */
  readonly willPause: boolean;
  readonly pausedByUs?: boolean;
}

type PendingRelease = Promise<Observed<Release | undefined>>;

/** Starts reading the parts of `FluxState`. */
export function readFlux(reader: Reader, releaseObject: PendingRelease) {
  const helmRelease = pendingHelmRelease(releaseObject);
  const owner = helmRelease.then(ownerOf);
  return {
    owners: releaseObject.then((seen) =>
      seen.known
        ? reader.read("the Kustomizations that apply the HelmRelease", async (kube) =>
            ownersOf(kube, applierOf(await helmRelease)),
          )
        : notKnown(`the HelmRelease is not known (${seen.why})`),
    ),
    dependents: reader.read(
      "the Kustomizations that depend on the HelmRelease's Kustomization",
      async (kube) => readDependents(kube, await owner),
    ),
    otherParts: readParts(reader, releaseObject),
    fluxNeeds: readFromHelmRelease(
      reader,
      releaseObject,
      "the objects that Flux needs for the HelmRelease",
      (kube, release) => fluxNeeds(kube, release, helmReleaseOf(reader.config).namespace),
    ),
    fluxAccount: readFromHelmRelease(
      reader,
      releaseObject,
      "the permissions of Flux's ServiceAccount",
      async (kube, release) => readFluxAccount(kube, release, reader.config, await owner),
    ),
  };
}

/** Returns the HelmRelease, or undefined if there is none or it could not be read. */
export async function pendingHelmRelease(release: PendingRelease): Promise<HelmRelease | undefined> {
  return helmReleaseIn(valueOr(await release, undefined));
}

/** Runs `read` on the Flux HelmRelease. The result is undefined if there is no HelmRelease. */
async function readFromHelmRelease<T>(
  reader: Reader,
  release: PendingRelease,
  what: string,
  read: (kube: KubeReader, release: HelmRelease) => Promise<T>,
): Promise<Observed<T | undefined>> {
  const seen = await release;
  if (!seen.known) return seen;
  const value = helmReleaseIn(seen.value);
  if (value === undefined) return known(undefined);
  return reader.read(what, (kube) => read(kube, value));
}

/**
 * Returns the chain of Kustomizations and ResourceSets that starts with `first`, each applied by the next. It
 * ends before a ResourceSet that is too far up to be paused, because the user need not be allowed to read it.
 */
async function ownersOf(kube: KubeReader, first: Applier | undefined): Promise<readonly OwnerInChain[]> {
  const found: OwnerInChain[] = [];
  let next = first;
  while (next !== undefined && found.length < MAX_OWNERS) {
    const { kind, namespace, name, path } = next;
    if (found.some((one) => one.kind === kind && one.namespace === namespace && one.name === name)) break;
    const willPause = found.length === 0 || (kind === "ResourceSet" && found.every((one) => one.willPause));
    if (kind === "ResourceSet" && !willPause) break;
    const object = await kube.find<KubeObject>(path);
    if (object === undefined) {
      found.push({ kind, namespace, name, willPause, suspended: false, isMissing: true });
      break;
    }
    const suspended =
      kind === "ResourceSet" ? isDisabled(object) : booleanAt(object, "spec", "suspend") === true;
    found.push({ kind, namespace, name, willPause, suspended, pausedByUs: isMarked(pauseStateOf(object)) });
    next = applierOf(object);
  }
  return found;
}

/**
 * Returns the Kustomizations in the owner's namespace that cannot apply new commits while `owner` is
 * suspended. Flux makes a Kustomization wait until its dependencies have applied the newest revision of their
 * common source.
 */
async function readDependents(kube: KubeReader, owner: OwnerView | undefined): Promise<readonly string[]> {
  if (owner === undefined) return [];
  const collection = kustomizationPath(owner.namespace, "x").replace(/\/x$/, "");
  const answer = await kube.find<KubeObject>(collection);
  const all = itemsOf<KubeObject>(collection, answer);
  const first = all.find((one) => nameOf(one) === owner.name);
  const waiting = new Set([owner.name]);
  const waits = (one: KubeObject): boolean =>
    listAt(one, "spec", "dependsOn").some((on) => {
      const name = textAt(on, "name") ?? "";
      if ((textAt(on, "namespace") ?? owner.namespace) !== owner.namespace || !waiting.has(name))
        return false;
      // A direct dependent waits only if it shares the owner's source. An indirect dependent always waits,
      // because a waiting Kustomization is not ready.
      return name !== owner.name || sourceIn(one) === sourceIn(first);
    });
  for (let size = 0; size < waiting.size;) {
    size = waiting.size;
    for (const one of all.filter(waits)) waiting.add(nameOf(one));
  }
  waiting.delete(owner.name);
  return [...waiting].map((name) => clean(name)).sort();
}

function sourceIn(kustomization: unknown): string {
  const ref = at(kustomization, "spec", "sourceRef");
  return JSON.stringify(["kind", "namespace", "name"].map((key) => textAt(ref, key) ?? ""));
}

function ownerOf(object: unknown): OwnerView | undefined {
  const labels = labelsAt(object, "metadata", "labels");
  const name = labels["kustomize.toolkit.fluxcd.io/name"];
  const namespace = labels["kustomize.toolkit.fluxcd.io/namespace"];
  return name === undefined || namespace === undefined ? undefined : { namespace, name };
}

async function readParts(reader: Reader, release: PendingRelease) {
  const { dependency } = helmReleaseOf(reader.config);
  if (dependency === undefined) return known(undefined);
  return readFromHelmRelease(
    reader,
    release,
    "the umbrella chart's objects that do not belong to OpenBao",
    (kube, found) => readOtherParts(kube, reader.config, dependency, found),
  );
}

/** Returns the objects that an umbrella chart installs in addition to OpenBao, as Kind/name. */
async function readOtherParts(
  kube: KubeReader,
  name: ReleaseName,
  dependency: string,
  release: HelmRelease,
): Promise<readonly string[]> {
  const applied = await appliedByHelm(kube, name, fluxRelease(release));
  if (applied === undefined) return [];
  const { others } = manifestParts(applied.recorded.manifest, dependency);
  return objectsOf(others).map(({ kind, metadata }) => clean(`${kind}/${metadata?.name}`));
}
