import { valueIn, VALUES } from "../chart/values.ts";
import type { MigrationConfig } from "../config/configSchema.ts";
import type { HardenedValues } from "../openbao/config/hardenedValues.ts";
import { joinTrust, type RaftTuning } from "../openbao/config/retryJoin.ts";
import { haRaftConfig } from "../openbao/config/targetValues.ts";
import { raftTiming } from "../config/raftClusterConfig.ts";
import type { RaftPolicyObject } from "../cluster/raftPolicyObjects.ts";
import type { ReleaseName } from "../release/release.ts";
import type { ClusterValues } from "./clusterEdits.ts";
import type { PolicyFile } from "./networkPolicyEdit.ts";
import type { ReleaseFiles } from "./renderedValues.ts";
import type { ValuesOverride } from "../release/landing.ts";
import { isMap } from "../cluster/fields.ts";

type GitConfig = NonNullable<MigrationConfig["git"]>;

/**
 * The config settings from which a `LandPlan`, the plan of the migration's Git commits, is built. A step's
 * input also contains them.
 */
export type PlannedConfig = Pick<MigrationConfig, "release" | "namespace" | "replicas"> & {
  readonly helmRelease?: ReleaseName["helmRelease"];
  readonly talos?: { readonly nodeSubnets: readonly string[] } | undefined;
  readonly tls?: MigrationConfig["tls"];
  readonly performanceMultiplier?: number | undefined;
  /**
   * The Helm values of the live release. @default a file that relies on the chart's default server config is
   * refused
   */
  readonly liveValues?: unknown;
  /** The part of the live values that comes from the objects in `spec.valuesFrom`. @default none */
  readonly referred?: unknown;
  readonly override?: LandPlan["override"];
  readonly serviceValues?: LandPlan["serviceValues"];
  /** True if this program has derived the values of a server that was one Raft node. @default false */
  readonly keepsStore?: boolean;
};

/** Returns the fields of a `LandPlan` that identify the file with the release's Helm values. */
export function landFiles(
  git: Pick<GitConfig, "helmRelease" | "values" | "application" | "patch">,
  { helmRelease: ref }: Pick<ReleaseName, "helmRelease">,
): Pick<LandPlan, "helmRelease" | "plainValues" | "ref" | "patch"> {
  const patch = git.patch === undefined ? {} : { patch: git.patch };
  return git.values === undefined
    ? { helmRelease: git.helmRelease ?? git.application ?? "", ...(ref !== undefined && { ref }), ...patch }
    : { helmRelease: git.values, plainValues: true, ...patch };
}

/** Returns the file to which this program commits the Helm values. */
export function valuesFileOf(
  git: Pick<GitConfig, "helmRelease" | "values" | "application" | "patch">,
): string {
  return git.patch ?? git.helmRelease ?? git.values ?? git.application ?? "";
}

/**
 * Builds the plan of the Git changes from the config.
 * @param policies the network policies that stage network has created in the cluster (see `livePolicies`).
 */
export function landPlan(
  git: GitConfig,
  {
    release,
    namespace,
    replicas,
    talos,
    tls,
    performanceMultiplier,
    liveValues,
    referred,
    override,
    serviceValues = [],
    helmRelease,
    keepsStore = false,
  }: PlannedConfig,
  policies: readonly RaftPolicyObject[],
): LandPlan {
  const { checkout, branch, replicasVariable, variables, talosPatch, networkPolicy, replicaFloor } = git;
  const setNodeId = valueIn(liveValues, VALUES.setNodeId) === true;
  return {
    checkout,
    branch,
    replicasVariable,
    release,
    namespace,
    replicas,
    ...landFiles(git, { helmRelease }),
    runningConfig: haRaftConfig(liveValues),
    ...(isMap(liveValues) && { clusterValues: liveValues }),
    ...(referred !== undefined && { referred }),
    ...(override !== undefined && { override }),
    ...(serviceValues.length > 0 && { serviceValues }),
    ...(variables !== undefined && { variables }),
    ...(talosPatch !== undefined &&
      talos !== undefined && { talos: { file: talosPatch, nodeSubnets: talos.nodeSubnets } }),
    ...(networkPolicy !== undefined && { networkPolicy: { file: networkPolicy, objects: policies } }),
    // A single node violates any replica minimum, so it keeps its exemption.
    ...(replicaFloor !== undefined && replicas > 1 && { replicaFloor }),
    raft: {
      ...raftTiming(performanceMultiplier),
      ...joinTrust(tls),
      ...(keepsStore && { keepsStore, setNodeId }),
    },
  };
}

/** Describes the changes to commit to the user's Git checkout, and the files that they go into. */
export interface LandPlan extends ReleaseFiles, ClusterValues {
  /** Folder of the checkout; relative to the working folder, or absolute. */
  readonly checkout: string;
  /** The branch that receives the commits. If it does not exist, it is created from the current commit. */
  readonly branch: string;
  readonly replicasVariable: string;
  readonly replicas: number;
  /** The Talos patch file, and the subnets that its firewall rule allows. @default no rule is written */
  readonly talos?: { readonly file: string; readonly nodeSubnets: readonly string[] };
  /**
   * The network policies that stage network has created, and the file to write them to. @default none is
   * written
   */
  readonly networkPolicy?: PolicyFile;
  /**
   * The file of the Kyverno policy that exempts the server from a minimum replica count. @default none is
   * edited
   */
  readonly replicaFloor?: string;
  /**
   * The live release's server config for Raft. It is written if the file relies on the chart's default
   * config. @default such a file is refused
   */
  readonly runningConfig?: string | object | undefined;
  /** The names of the Helm values for the Services that are written as false. @default none */
  readonly serviceValues?: readonly string[];
  /** The exact Helm values to write. @default they are derived from the values in the file */
  readonly override?: ValuesOverride | undefined;
  /**
   * The seal that replaces the stored unseal key after the migration. If it is set, the plan consists of this
   * one commit only. @default none
   */
  readonly harden?: HardenedValues;
  /** Additional settings for the Raft config, such as the maximum entry size and the timing. @default none */
  readonly raft?: RaftTuning & { readonly setNodeId?: boolean };
}
