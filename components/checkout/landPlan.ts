import type { MigrationConfig } from "../config/configSchema";
import type { HardenedValues } from "../openbao/config/hardenedValues";
import { joinTrust, type RaftTuning } from "../openbao/config/retryJoin";
import { haRaftConfig } from "../openbao/config/targetValues";
import { raftTiming } from "../config/raftClusterConfig";
import type { RaftPolicyObject } from "../cluster/raftPolicyObjects";
import { entryLimit } from "../run/entrySize";
import type { ReleaseName } from "../release/helmRelease";
import type { PolicyFile } from "./networkPolicyEdit";
import type { ClusterVariables } from "./renderedValues";

type GitConfig = NonNullable<MigrationConfig["git"]>;

/** What of the config a plan is made from; a step's input has it, too. */
export type PlannedConfig = Pick<MigrationConfig, "release" | "namespace" | "replicas"> & {
  readonly helmRelease?: ReleaseName["helmRelease"];
  readonly talos?: { readonly nodeSubnets: readonly string[] } | undefined;
  readonly tls?: MigrationConfig["tls"];
  readonly performanceMultiplier?: number | undefined;
  /** Bytes of the largest file of the source. @default no larger than the server's own limit */
  readonly largestFile?: number;
  /** Values of the live release. @default a file that leaves the server's config to the chart is refused */
  readonly liveValues?: unknown;
  /** Those of them that objects of `spec.valuesFrom` give. @default none */
  readonly referred?: unknown;
};

/** The part of a plan that names the release's file. */
export function landFiles(
  git: Pick<GitConfig, "helmRelease" | "values">,
  { helmRelease: ref }: Pick<ReleaseName, "helmRelease">,
): Pick<LandPlan, "helmRelease" | "plainValues" | "ref"> {
  return git.values === undefined
    ? { helmRelease: git.helmRelease ?? "", ...(ref !== undefined && { ref }) }
    : { helmRelease: git.values, plainValues: true };
}

/** @param policies those of stage network that run (livePolicies). */
export function landPlan(
  git: GitConfig,
  {
    release,
    namespace,
    replicas,
    talos,
    tls,
    performanceMultiplier,
    largestFile = 0,
    liveValues,
    referred,
    helmRelease,
  }: PlannedConfig,
  policies: readonly RaftPolicyObject[],
): LandPlan {
  const { checkout, branch, replicasVariable, variables, talosPatch, networkPolicy, replicaFloor } = git;
  return {
    checkout,
    branch,
    replicasVariable,
    release,
    namespace,
    replicas,
    ...landFiles(git, { helmRelease }),
    runningConfig: haRaftConfig(liveValues),
    ...(referred !== undefined && { referred }),
    ...(variables !== undefined && { variables }),
    ...(talosPatch !== undefined &&
      talos !== undefined && { talos: { file: talosPatch, nodeSubnets: talos.nodeSubnets } }),
    ...(networkPolicy !== undefined && { networkPolicy: { file: networkPolicy, objects: policies } }),
    // One node stays below any floor.
    ...(replicaFloor !== undefined && replicas > 1 && { replicaFloor }),
    raft: { ...entryLimit(largestFile), ...raftTiming(performanceMultiplier), ...joinTrust(tls) },
  };
}

/** What is to land, and where. */
export interface LandPlan extends ClusterVariables {
  /** Folder of the checkout; relative to the working folder, or absolute. */
  readonly checkout: string;
  /** Branch that gets the commits; made from the current commit when it is not there. */
  readonly branch: string;
  /** File of the HelmRelease, inside the checkout. */
  readonly helmRelease: string;
  /** True when that file holds a release's values alone, for Helm itself. @default false */
  readonly plainValues?: boolean;
  /** The HelmRelease, where it has not the release's name and namespace. @default it has */
  readonly ref?: ReleaseName["helmRelease"];
  /** Values that objects of `spec.valuesFrom` give, below those of the file. @default none */
  readonly referred?: unknown;
  /** File of the variables ConfigMap, inside the checkout. @default none: the number is written */
  readonly variables?: string;
  readonly replicasVariable: string;
  readonly release: string;
  readonly namespace: string;
  readonly replicas: number;
  /** File of Talos patches and the subnets that its rule lets in. @default none is written */
  readonly talos?: { readonly file: string; readonly nodeSubnets: readonly string[] };
  /** File of the policies of stage network, and what runs of them. @default none is written */
  readonly networkPolicy?: PolicyFile;
  /** File of the Kyverno policy that exempts the server from a replica floor. @default none is edited */
  readonly replicaFloor?: string;
  /** `server.ha.raft.config` that runs, for a file that leaves the config to the chart. @default such a file is refused */
  readonly runningConfig?: string | object | undefined;
  /** Another seal in place of the old key: a change set of its own, after the move. @default none */
  readonly harden?: HardenedValues;
  /** What the Raft config needs beside the names. @default nothing */
  readonly raft?: RaftTuning;
}

/** Texts of files by their paths inside the checkout; a file that is not there has none. */
export type Texts = ReadonlyMap<string, string>;
