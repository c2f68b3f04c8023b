import { at, listAt, numberAt, textAt } from "../../cluster/fields.ts";
import { KubeError, type KubeReader } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { clean } from "../../text/text.ts";
import { chartSource } from "./fluxChart.ts";
import { findSource, type SourceRef } from "./fluxSources.ts";
import { releasesPath } from "./fluxFacts.ts";
import type { HelmRelease } from "./helmRelease.ts";

/**
 * An object that must be ready before Flux runs a Helm upgrade: a HelmRelease in `spec.dependsOn`, or the
 * chart's source.
 */
export interface FluxNeed {
  /** The object's kind and name, such as `HelmRelease flux-system/cert-manager`. */
  readonly object: string;
  /**
   * The object's readiness. "unseen" means that this user lacks the permission to read it, and "unknown" that this
   * program does not know its kind.
   */
  readonly state: "ready" | "missing" | "not ready" | "unseen" | "unknown";
}

const CHART_SOURCES = ["HelmChart", "OCIRepository", "ExternalArtifact"];

/**
 * Returns every object that must be ready before Flux upgrades this HelmRelease, with its readiness judged by
 * the same rules as in helm-controller.
 */
export async function fluxNeeds(
  kube: KubeReader,
  release: HelmRelease,
  namespace: string,
): Promise<FluxNeed[]> {
  const others = listAt(release, "spec", "dependsOn").map((one) => {
    const [where, name] = [textAt(one, "namespace") ?? namespace, textAt(one, "name") ?? ""];
    // A custom `readyExpr` replaces the Ready condition. It is not evaluated here, so the dependency counts
    // as ready.
    const isReady = textAt(one, "readyExpr") === undefined ? isReadyRelease : () => true;
    const find = () =>
      kube.find<KubeObject>(`${releasesPath(encodeURIComponent(where))}/${encodeURIComponent(name)}`);
    return readReadiness(`HelmRelease ${where}/${name}`, find, isReady);
  });
  const source = chartSource(release, namespace);
  return Promise.all(source === undefined ? others : [...others, chartNeed(kube, source)]);
}

/**
 * Describes the objects that are missing or not ready, and so block an upgrade. Returns undefined if no
 * readable object blocks it.
 */
export function missingNeeds(needs: readonly FluxNeed[]): string | undefined {
  const blocking = needs.filter(({ state }) => state === "missing" || state === "not ready");
  return blocking.length === 0
    ? undefined
    : blocking.map(({ object, state }) => `${object} is ${state}`).join(", ");
}

/** Says that the readiness of the chart's source is not known, or returns undefined if this program knows its kind. */
export function unknownNeed(needs: readonly FluxNeed[]): string | undefined {
  const need = needs.find(({ state }) => state === "unknown");
  return (
    need &&
    `it is not known whether ${need.object} is ready, because this program does not know that kind of source`
  );
}

async function readReadiness(
  object: string,
  find: () => Promise<KubeObject | undefined>,
  isReady: (found: KubeObject) => boolean,
): Promise<FluxNeed> {
  try {
    const found = await find();
    if (found === undefined) return { object, state: "missing" };
    return { object, state: isReady(found) ? "ready" : "not ready" };
  } catch (error) {
    if (error instanceof KubeError && error.status === 403) return { object, state: "unseen" };
    throw error;
  }
}

/** The rules of helm-controller for another kind of source are not known, so such a source is not judged. */
async function chartNeed(kube: KubeReader, source: SourceRef | "unknown"): Promise<FluxNeed> {
  if (source === "unknown") return { object: "the source of the chart", state: "unknown" };
  const object = clean(`${source.kind} ${source.namespace}/${source.name}`);
  if (!CHART_SOURCES.includes(source.kind)) return { object, state: "unknown" };
  const find = async () => (await findSource(kube, source))?.object;
  return readReadiness(object, find, (found) => hasArtifact(found, source));
}

function isReadyRelease(found: KubeObject): boolean {
  return isObserved(found) && hasCondition(found, "Ready");
}

/** True if the source has an artifact: Flux uses that even if the source cannot be fetched again. */
function hasArtifact(found: KubeObject, { kind }: SourceRef): boolean {
  const isThere = at(found, "status", "artifact") !== undefined;
  // Flux has no controller of its own for this kind, so there is no further status to check.
  if (kind === "ExternalArtifact") return isThere;
  return isThere && isObserved(found) && !hasCondition(found, "Stalled");
}

function isObserved(found: KubeObject): boolean {
  return numberAt(found, "status", "observedGeneration") === numberAt(found, "metadata", "generation");
}

function hasCondition(found: KubeObject, type: string): boolean {
  return listAt(found, "status", "conditions").some(
    (one) => textAt(one, "type") === type && textAt(one, "status") === "True",
  );
}
