import type { KubeObject } from "../cluster/kubeObject.ts";
import type { PauseRecord } from "./pause/pauseRecord.ts";
import type { StepContext, Obstacle } from "../run/step.ts";
import type { DeliveryFacts } from "./deliveryFacts.ts";
import type { Release, ReleaseName } from "./release.ts";
import type { Landing, OverrideLanding } from "./landing.ts";
import type { KubeReader } from "../cluster/kubeClient.ts";
import type { RemedyPart } from "../config/remedy.ts";
import type { Comparison } from "./edits/edit.ts";

/** A value that a post-renderer gives to a field, whatever the chart has rendered. */
export interface FixedField {
  /** Names the part of the post-renderer for a message. */
  readonly by: string;
  readonly value: unknown;
}

/**
 * The operations that steps perform on the release. There is one implementation for each way to deploy the
 * chart: Flux, Helm, Argo CD, or an external tool that this program does not control.
 */
export interface Delivery extends DeliveryFacts {
  /**
   * How the values get into Git if this program can read the user's values, and compares them with Git itself. A
   * delivery has either this or `override`, or neither if the user gives the values to the tool.
   */
  readonly landing?: Landing;
  /**
   * How the values get into Git if this program applies them on top of values that it cannot read. This member
   * stands for that ability, and must not be used to find out which tool applies the chart.
   */
  readonly override?: OverrideLanding;
  /** Finds the edits of the live objects that the next apply of the chart would undo, as far as they can be known. */
  undoneEdits(kube: KubeReader, name: ReleaseName, release: Release): Promise<Comparison>;
  /** Returns the value that the release's post-renderers give to a field. Absent if they cannot be read. */
  fixedField?(
    release: Release,
    object: KubeObject,
    path: readonly (string | number)[],
  ): FixedField | undefined;
  /** Says how an edit of the release's own manifest, such as of its post-renderers, takes effect. */
  howToEditRelease?(name: ReleaseName, release: Release): RemedyPart[];
  /**
   * Says how the user adds these values to the release, and changes nothing else. The default is `applyValues`.
   * @param replicas the live replica count, which is ahead of the Helm values while the followers are added
   */
  howToAddValues?(name: ReleaseName, release: Release, values: object, replicas?: number): RemedyPart[];
  /** Given a release that is already annotated as paused, returns true if `pause` has nothing left to do. */
  isPauseComplete(release: Release): boolean;
  /**
   * Returns the reason why the chart could not be applied now, or undefined if no reason is known. Changes
   * nothing.
   */
  readonly obstacle: (ctx: StepContext) => Promise<Obstacle | undefined>;
  /**
   * Tests that the chart can be applied. It is called before the pause, while the server is still running.
   * @throws Refused if the chart could not be applied (F54)
   */
  readonly prove: (ctx: StepContext) => Promise<void>;
  /** Pauses the release, annotates it as paused by this program, and records its original Helm values. */
  readonly pause: (ctx: StepContext, release: Release) => Promise<void>;
  /**
   * Ends the pause, and restores the release and the object that applies it to their settings from before the
   * pause.
   * @throws Refused if somebody changed the release during the pause (F53), or if Git would undo the
   * migration (F69)
   */
  readonly resume: (ctx: StepContext<"git">, release: Release, before: PauseRecord) => Promise<void>;
  /** Returns the API paths of the tool's objects that this program patches, besides those that it pauses. */
  readonly patchedObjects?: (ctx: StepContext, release: Release) => Promise<string[]>;
  /** After the pause, makes the tool a field manager of the values that this program has set and Git has, too. */
  readonly adoptValues?: (ctx: StepContext) => Promise<void>;
  /** Returns the patch that the object at `path` still needs before this program gives up its fields, if any. */
  handBackPatch?(name: ReleaseName, path: string, object: KubeObject): { metadata: object } | undefined;
  /** Waits, with a timeout, until no operation on the paused release is in progress. */
  readonly waitIdle: (ctx: StepContext) => Promise<Release>;
  /** Waits, with a timeout, until the resumed release has been applied. */
  readonly waitSettled: (ctx: StepContext) => Promise<void>;
  /** Merges changes into the desired Helm values, without applying them. */
  readonly patchValues: (ctx: StepContext, values: Record<string, unknown>) => Promise<void>;
  /** Resets the desired Helm values to those from before the cutover, apart from the pinned ones, without applying them. */
  readonly restoreValues: (ctx: StepContext, release: Release) => Promise<void>;
  /** Once the old values are applied again, removes what the values for Raft have added, and `apply` has left. */
  readonly removeRaftObjects: (ctx: StepContext) => Promise<void>;
  /**
   * Applies the desired Helm values, and waits until `missing` reports that the live objects are complete.
   * @throws Refused if the values cannot be applied (F54)
   */
  readonly apply: (ctx: StepContext, missing: () => Promise<string | undefined>) => Promise<void>;
  /**
   * Restores the pause that somebody has broken, and the desired Helm values, without applying them.
   * @param hasOtherValues true if somebody has replaced the migration's Helm values
   * @returns true if the desired values have to be applied again
   */
  readonly reclaim: (ctx: StepContext, hasOtherValues: boolean) => Promise<boolean>;
  /**
   * Keeps the tool from starting the server while its data is copied. Only a delivery whose tool keeps running
   * during the pause implements this.
   * @throws Refused if something would switch the tool's automatic sync on again (F53)
   */
  readonly pauseAutoSync?: (ctx: StepContext) => Promise<void>;
  /** Undoes `pauseAutoSync`, also that of a run that was killed. */
  readonly resumeAutoSync?: (ctx: StepContext) => Promise<void>;
  /**
   * Keeps the tool from reverting this program's change of a Service. Only a delivery whose tool keeps running
   * during the pause implements this.
   * @param service the API path of the Service
   */
  readonly pauseSelfHeal?: (ctx: StepContext, service: string) => Promise<void>;
  /** Undoes `pauseSelfHeal`, also that of a run that was killed. @param object the Service as it is now */
  readonly resumeSelfHeal?: (ctx: StepContext, service: string, object: KubeObject) => Promise<void>;
  /**
   * Changes Helm values after stage land, when the release is not paused. Does nothing if the change arrives
   * from Git or from the user. The caller waits until `missing` reports that the live objects are complete.
   * @param patch undefined if the desired values already have the change
   */
  readonly changeValues: (
    ctx: StepContext<"git">,
    release: Release,
    patch: Record<string, unknown> | undefined,
    missing: () => Promise<string | undefined>,
  ) => Promise<void>;
}
