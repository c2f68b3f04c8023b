import { at, listAt, numberAt, textAt } from "../../cluster/fields";
import { KubeError, type KubeClient } from "../../cluster/kubeClient";
import type { KubeObject } from "../../cluster/kubeObject";
import type { HelmRelease } from "../helmRelease";
import { findSource, type SourceRef } from "./fluxSources";
import { releasesPath } from "./fluxFacts";

/** What Flux asks for before each Helm upgrade: another HelmRelease (spec.dependsOn), or the chart. */
export interface FluxNeed {
  /** `HelmRelease flux-system/cert-manager`. */
  readonly object: string;
  /** "unseen": this user may not read it. */
  readonly state: "ready" | "missing" | "not ready" | "unseen";
}

/** Every object that has to be ready before Flux upgrades this HelmRelease, judged as its helm-controller does. */
export async function fluxNeeds(
  kube: KubeClient,
  release: HelmRelease,
  namespace: string,
): Promise<FluxNeed[]> {
  const others = listAt(release, "spec", "dependsOn").map((one) => {
    const [where, name] = [textAt(one, "namespace") ?? namespace, textAt(one, "name") ?? ""];
    // An expression of the user's own takes the place of Ready.
    const isReady = textAt(one, "readyExpr") === undefined ? isReadyRelease : () => true;
    const find = () =>
      kube.find<KubeObject>(`${releasesPath(encodeURIComponent(where))}/${encodeURIComponent(name)}`);
    return needOf(`HelmRelease ${where}/${name}`, find, isReady);
  });
  const chart = chartOf(release, namespace);
  if (chart === undefined) return Promise.all(others);
  const find = async () => (await findSource(kube, chart))?.object;
  const source = needOf(`${chart.kind} ${chart.namespace}/${chart.name}`, find, (found) =>
    hasArtifact(found, chart),
  );
  return Promise.all([...others, source]);
}

/** What keeps Flux from an upgrade, in words; undefined when nothing that is seen does. */
export function missingNeeds(needs: readonly FluxNeed[]): string | undefined {
  const open = needs.filter(({ state }) => state === "missing" || state === "not ready");
  return open.length === 0 ? undefined : open.map(({ object, state }) => `${object} is ${state}`).join(", ");
}

async function needOf(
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

/** The object whose artifact is the chart: Flux makes it of spec.chart, or spec.chartRef names it. */
function chartOf(release: HelmRelease, namespace: string): SourceRef | undefined {
  const ref = at(release, "spec", "chartRef");
  if (ref !== undefined) {
    const [kind, name] = [textAt(ref, "kind"), textAt(ref, "name")];
    if (kind === undefined || name === undefined) return undefined;
    return { kind, namespace: textAt(ref, "namespace") ?? namespace, name };
  }
  const made = /^([^/]+)\/([^/]+)$/.exec(textAt(release, "status", "helmChart") ?? "");
  return made === null ? undefined : { kind: "HelmChart", namespace: made[1]!, name: made[2]! };
}

function isReadyRelease(found: KubeObject): boolean {
  return isObserved(found) && hasCondition(found, "Ready");
}

/** True if the source has an artifact: Flux uses that even if the source cannot be fetched again. */
function hasArtifact(found: KubeObject, { kind }: SourceRef): boolean {
  const isThere = at(found, "status", "artifact") !== undefined;
  // Flux has no controller for this kind that would say more.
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
