import type { Remedy } from "../config/remedy.ts";
import type { Obstacle, StepContext } from "../run/step.ts";
import type { Release, ReleaseName } from "./release.ts";
import type { ValueDifference } from "./values/valueDifferences.ts";
import type { KubeReader } from "../cluster/kubeClient.ts";
import type { KubeObject } from "../cluster/kubeObject.ts";

/**
 * How the Helm values get from Git into the release. Stage land, stage harden and the end of a rollback use
 * it to prove that Git does not undo their work.
 */
export interface Landing {
  /** The key below which messages show the release's values, such as `spec.values`. */
  readonly valuesField: string;
  /** What to do if the live values differ from those in Git after stage land. */
  readonly valuesRemedy: Remedy;
  /** True if the values in Git take effect only when the user applies the release again. */
  readonly needsReapply: boolean;

  /**
   * Says what applies the values from Git to the release, such as "a Kustomization writes the HelmRelease".
   * Returns undefined if nothing does.
   * @param git undefined if the config names no checkout
   */
  whatAppliesGit(release: Release, git: GitValues | undefined): Promise<string | undefined>;
  /**
   * Explains why the values in Git need no check before the resume, if they cannot be read from a checkout and
   * `Delivery.resume` checks them itself.
   */
  checkedOnResume?(release: Release): string | undefined;
  /**
   * Returns the commit that will be applied next, or undefined if it is not known. If this method is absent,
   * that is the newest commit of the checkout's remote.
   */
  readonly followedCommit?: (ctx: StepContext, release: Release) => Promise<FollowedCommit | undefined>;
  /** Returns the variables that are substituted into the files from Git. */
  readonly variables?: (ctx: StepContext<"git">, release: Release) => Promise<ClusterVariables>;
  /** Like `variables`, but tells only whether variables are substituted at all, and reads none of them. */
  readonly substitution?: (
    ctx: { readonly kube: KubeReader },
    release: Release,
  ) => Promise<Pick<ClusterVariables, "substitutes" | "readsSecrets">>;
  /**
   * Returns the reason why the release must stay paused because Git may still have the old Helm values, or
   * undefined if it may be resumed.
   * @param git undefined if the config names no checkout. The step then prints the values with the reason.
   * @throws NotMerged if a merge is all that seems to be missing
   */
  readonly whyGitIsOutdated: (
    ctx: StepContext<"git">,
    release: Release,
    git: GitValues | undefined,
  ) => Promise<string | undefined>;

  /** Waits until nothing is applying Git to the resumed release. Returns false if nothing follows Git. */
  readonly waitForGit?: (ctx: StepContext, release: Release) => Promise<boolean>;
  /** Returns the rules by which the values of the resumed release are compared with those in Git. */
  readonly comparison: (ctx: StepContext<"git">, release: Release) => Promise<Comparison>;
  /** Has Git applied once more, and returns what that has changed in the release. */
  readonly applyGitAgain?: (ctx: StepContext, release: Release) => Promise<Drift[]>;
  /** Compares the delivery's own history of the release with the newest revision in Helm's record. */
  compareHistory?(
    release: Release,
    applied: AppliedRelease,
  ): { readonly drift: readonly Drift[]; readonly digest?: string | undefined };
}

/** How this program's values get into Git if the delivery itself compares the live objects with Git. */
export interface OverrideLanding {
  /** Reads where the user keeps the Helm values. The command `init` derives the config key `git` from it. */
  source(kube: KubeReader, name: ReleaseName): Promise<ValuesSource>;
  /** Reads the values that this program applies, together with their place. */
  read(kube: KubeReader, name: ReleaseName): Promise<ValuesOverride>;
  /** Like `Landing.whyGitIsOutdated`. */
  readonly whyGitIsOutdated: (ctx: StepContext) => Promise<string | undefined>;
  /** Returns the reason why the release must stay paused after a rollback, or undefined if it may be resumed. */
  readonly whyGitIsNotStandalone: (ctx: StepContext) => Promise<Obstacle | undefined>;
}

/** The Helm values that this program applies on top of the user's. Stage land commits exactly these. */
export interface ValuesOverride {
  /** Empty before the cutover. */
  readonly values: Record<string, unknown>;
  /** The paths below which the chart may expect them, the likeliest first. An empty path is the top level. */
  readonly valuePaths: readonly (readonly string[])[];
  /** The chart's values files in Git, or globs for them. Present only if there are several paths, between which they decide. */
  readonly valuesFiles?: readonly string[];
  /** The name of the Argo CD Application. */
  readonly application: string;
  /** The path of the chart's source in the Application's manifest. */
  readonly sourcePath: readonly (string | number)[];
}

/** Where the tool takes the user's Helm values from. */
export interface ValuesSource {
  /** The tool's object that deploys the chart. */
  readonly application: KubeObject;
  /** Returns these values with the place that they would have among the user's. */
  overrideFor(values: Record<string, unknown>): ValuesOverride;
  /** Returns the values in that object itself, which override those of every file. */
  inlineValues(): Record<string, unknown>;
  /**
   * Lists the chart's values files that are in Git. A later one overrides an earlier one.
   * @throws Error if a file outside Git, or one whose path is not known, could override them
   */
  files(): ValuesFile[];
}

export interface ValuesFile {
  readonly repoUrl: string;
  /** The path from the top of the repository. It may be a glob. */
  readonly path: string;
  readonly isOptional: boolean;
  /** True for the chart's own values.yaml, which Helm reads without being told to. */
  readonly isDefault: boolean;
}

/**
 * Reads the Helm values of OpenBao's chart from the commits of the user's checkout.
 * @throws LandRefusal if a commit cannot be fetched, or its files cannot be parsed
 */
export interface GitValues {
  /** Returns true if the checkout has a remote. Without a remote, nobody else reads its commits. */
  hasRemote(): Promise<boolean>;
  /** Returns the values in this commit, which is fetched if the checkout lacks it. */
  at(commit: string, variables?: ClusterVariables): Promise<Record<string, unknown>>;
  /** Returns the values in the newest commit of the remote's default branch, or else in the checked-out commit. */
  newest(
    variables?: ClusterVariables,
  ): Promise<{ readonly values: Record<string, unknown>; readonly from: string }>;
}

export interface FollowedCommit {
  readonly commit: string;
  /** Where the commit comes from, for messages, such as `gitrepositories/platform at main@sha1:...`. */
  readonly from: string;
}

export interface Comparison {
  /** The commit that was applied. @default the commit of step land-git */
  readonly commit?: string | undefined;
  readonly variables?: ClusterVariables;
  /**
   * Decides whether a difference in a value that this program does not manage is a fault. @default such values
   * are not compared
   */
  isDrift?(difference: ValueDifference): boolean;
  /** Describes who else has written a value. Returns an empty text if that is not known. */
  writersOf?(path: readonly string[]): string;
}

/** The revision and chart that Helm applied last. Step resume records them before it resumes Flux. */
export interface AppliedRelease {
  readonly revision: number;
  /** The chart's name and version, such as `openbao 0.29.2`. */
  readonly chart: string;
}

/**
 * One difference between the cluster and the state that stage land made permanent. It never contains a value,
 * because values can be secrets.
 */
export interface Drift {
  readonly part: "pods" | "values" | "release" | "objects";
  /** The object's kind and name, such as `StatefulSet openbao`. */
  readonly object: string;
  readonly field: string;
  /** How the field differs, in a few words. */
  readonly how: string;
  /** The field manager that wrote the field, if the object's managed fields show it. */
  readonly by?: string;
  /** True for a chart that has changed since step resume. */
  readonly isNewChart?: true;
}

/** The variables that Flux substitutes into the file, as far as they are defined in the cluster. */
export interface ClusterVariables {
  /**
   * Variables from ConfigMaps in the cluster. The variables file in the checkout overrides them. @default
   * none
   */
  readonly moreVariables?: Readonly<Record<string, string>>;
  /**
   * Variables that are defined inline in the Kustomization. They override all others, as in Flux. @default
   * none
   */
  readonly ownVariables?: Readonly<Record<string, string>>;
  /**
   * True if a Secret may define variables too. A default in `${name:=default}` may then not be the effective
   * value. @default false
   */
  readonly secretVariables?: boolean;
  /** True if the Kustomization is known to take variables from a Secret. The checks only assume `secretVariables`. @default false */
  readonly readsSecrets?: boolean;
  /** False if Flux leaves `${...}` unchanged, because the Kustomization has no variables. @default true */
  readonly substitutes?: boolean;
}
