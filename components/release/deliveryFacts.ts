import type { KubeClient } from "../cluster/kubeClient";
import type { Right } from "../cluster/right";
import { setConfig } from "../config/commands";
import type { Remedy } from "../config/remedy";
import type { HelmRelease, ReleaseName } from "./helmRelease";

/** What can be asked of whoever applies the chart without a step at work; what steps have them do is `Delivery`. */
export interface DeliveryFacts {
  /** In messages: who applies the chart. */
  readonly who: string;
  /** In messages: what the release is. */
  readonly kind: string;
  /** In remedies: the sentence that follows a change to the values. */
  readonly applyValues: string;
  /** What the evidence of a rehearsal says besides the data path: it says nothing about another delivery. */
  readonly rehearsedAs: string;
  /** Flux's HelmRelease asks for the values, and says what became of them. */
  readonly hasHelmRelease: boolean;
  /** Nothing applies the release by itself: this program runs Helm, and people do who take the values from Git. */
  readonly runsHelm: boolean;
  /** A tool that this program does not drive applies the chart: people give it the values while the server still serves. */
  readonly asksPeople: boolean;
  /** What the values layers patch; absent where each is a ConfigMap, which this program hands to Helm. */
  readonly patched?: (name: ReleaseName) => PatchedObject;
  /** What the stages need to read and to change the release. */
  readonly rights: readonly Right[];
  /** What the gate reads besides. */
  readonly reads: readonly Right[];
  /** Parts of the pull request's text, in Markdown. */
  readonly pullRequest: {
    readonly why: readonly string[];
    readonly merge: (branch: string) => readonly string[];
  };

  /** API path of the object that carries the marks of the pause. */
  path(name: ReleaseName): string;
  /** The release with the values that are asked for. */
  find(kube: KubeClient, name: ReleaseName): Promise<HelmRelease | undefined>;
  /** The same. @throws KubeError when it is missing. */
  read(kube: KubeClient, name: ReleaseName): Promise<HelmRelease>;
  /** Revisions that somebody else made in the pause, in words, where a pause keeps nobody away (hazard F53). */
  foreignRevisions?(kube: KubeClient, name: ReleaseName, release: HelmRelease): Promise<string | undefined>;
  /** False where an upgrade by a run that was killed has to be done again. */
  isApplied(release: HelmRelease): boolean;
  /** Whether the one that applies the chart here is this one. @param hasBegun a move is under way, which has to end as it began */
  fits(seen: SeenDelivery, name: ReleaseName, hasBegun?: boolean): Fit;
  /** How the user has the values applied once more. */
  reapply(name: ReleaseName): Remedy;
}

export interface PatchedObject {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly namespace: string };
  /** Its spec with these values of OpenBao's chart. */
  spec<T>(values: T): object;
}

/** Who applies the chart here, whatever the config says. */
export interface SeenDelivery {
  /** The HelmRelease that does, as namespace/name; undefined when none was seen. */
  readonly flux?: string;
  /** Newest revision and status by Helm itself; undefined when it was not asked, or knows none. */
  readonly helm?: string;
  /** Another tool that applies the chart, in words. */
  readonly tool?: string;
}

export interface Fit {
  /** Undefined where it cannot be told. */
  readonly fits: boolean | undefined;
  /** What was found, in words. */
  readonly found: string;
  readonly remedy?: Remedy;
}

/** Another tool applies the chart. */
export function appliedBy(tool: string): Fit {
  return {
    fits: false,
    found: `${tool} applies the chart`,
    remedy: [
      "Set the delivery to external. The program then shows the values, and you give them to that tool:",
      setConfig({ delivery: "external" }),
    ],
  };
}

/** Flux applies the chart. @param helmRelease as namespace/name */
export function appliedByFlux(helmRelease: string): Fit {
  return {
    fits: false,
    found: `HelmRelease ${helmRelease} installs the server`,
    remedy: ["Set the delivery to flux:", setConfig({ delivery: "flux" })],
  };
}
