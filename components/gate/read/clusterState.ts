import type { AffectedMounts } from "../../openbao/differences/differences.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import type { ClaimState } from "../../openbao/initClaim.ts";
import { readSettings, SETTINGS_NAME, type StoredSettings } from "../../run/storedSettings.ts";
import type { OtherMigration } from "../../run/state/releaseJournal.ts";
import type { Neighbour } from "./server/readNeighbours.ts";
import type { JournalEntry } from "../../cluster/journal.ts";
import type { KubeReader } from "../../cluster/kubeClient.ts";
import { migrationMethod, type MigrationMethod } from "../../config/migrationMethod.ts";
import type { QuotaView } from "../../cluster/quota.ts";
import type { AccessView } from "./cluster/readAccess.ts";
import type { LeaseView } from "./cluster/readLease.ts";
import { readAdmission, type AdmissionView } from "./cluster/readAdmission.ts";
import type { ArgoView } from "../deliveries/argocd/readArgo.ts";
import type { AutoscalerView } from "./raft/readAutoscalers.ts";
import type { CheckoutView } from "./readCheckout.ts";
import type { MonitoringView, RuleSelection } from "./monitoring/readMonitoring.ts";
import type { SharingView } from "./readSharing.ts";
import { readClaims, readNamespaced, readNodes } from "./readCluster.ts";
import type { DetectedDelivery } from "../../release/deliveryFacts.ts";
import type { StorePlace } from "../../server/storePlace.ts";
import type { VolumeStores } from "./storage/readVolumeStores.ts";
import type { VolumeSearch } from "../../server/volumeStores.ts";
import type { HelmView } from "../deliveries/helm/readHelm.ts";
import { readRelatedObjects, type WantedSealView } from "./readRelatedObjects.ts";
import { readFollowers, type FollowerStart } from "./raft/readFollowers.ts";
import type { GitKeyView } from "./keys/readGitKey.ts";
import type { PgpProblem } from "../../openbao/keys/pgpKeys.ts";
import type { KeyCopy } from "../../openbao/keys/readKeyCopies.ts";
import type { KeyProofView, KeySecretView } from "../../openbao/keys/keySecretView.ts";
import type { EndpointsView, ServiceView } from "./raft/readNetwork.ts";
import type { BudgetView } from "../../cluster/budget.ts";
import { readRaftWrites, type RaftWritesView } from "./raft/readRaftWrites.ts";
import type { RehearsalView, StackTarget } from "./backup/readRehearsal.ts";
import { readServers, type ServerAnswers, type ServerClients } from "./server/readServers.ts";
import type { ServerRevision } from "./server/readRevisions.ts";
import type { PeerLogs } from "./server/readPeerLogs.ts";
import { readSymptoms, type Elections, type NextPodView } from "./server/readSymptoms.ts";
import { readNodeAutoscaler, readSuccessors, readUnplacedFollower } from "./server/readSuccessors.ts";
import type { Findings } from "../../server/successor/findings.ts";
import type { UnplacedFollower } from "../../server/successor/followerPlaces.ts";
import type { PodTrouble } from "../../server/podTrouble.ts";
import type { TokenView } from "./server/readOpenBao.ts";
import type { PolicySubjects, PolicyView } from "./raft/readPolicies.ts";
import { setReadTimeout } from "../../cluster/link/retryAfter.ts";
import type { JobView } from "./workloads/readJobs.ts";
import type { ReleaseView } from "./readRelease.ts";
import type { ServerConfigView } from "./server/readServerConfig.ts";
import type { VeleroView } from "./backup/readVelero.ts";
import type {
  ClaimView,
  FreeVolume,
  StorageClassView,
  VolumeUse,
  VolumeView,
} from "./storage/readStorage.ts";
import type { V1StatefulSet } from "@kubernetes/client-node";
import type { NodeView, PodView, StatefulSetView } from "../../cluster/readWorkload.ts";
import { known, mapObserved, deepFreeze, notKnown, observe, type Observed } from "./observed.ts";
import type { FoundServer, LikelyKeySecret } from "./server/findServers.ts";
import type { Reader } from "./reader.ts";
import type { ApplicationView } from "../deliveries/argocd/readApplication.ts";
import { readUnsealers, type UnsealersView } from "./workloads/readUnsealers.ts";
import { readVolumeUsers, type VolumeUsersView } from "./volumeUsers/readVolumeUsers.ts";
import type { BackupKey } from "../../steps/localBackupFile.ts";
import type { FluxState } from "../deliveries/flux/readFlux.ts";
import { readEdits, type EditsView } from "./readEdits.ts";
import { readWayBack, type WayBackView } from "./readWayBack.ts";

/**
 * The state of the cluster, read once without changing anything. The object is immutable and contains no
 * secrets.
 */
export interface ClusterState extends FluxState {
  /** The time at which reading began, by this machine's clock (RFC 3339). */
  readonly takenAt: string;
  /** The migration method that the config selects. */
  readonly method: MigrationMethod;
  /** The number of Raft nodes that the config asks for. */
  readonly replicas: number;
  readonly api: Observed<{ readonly version: string }>;
  /** The API server's current time, taken from the creation timestamp of an object in a dry run. */
  readonly serverTime: Observed<string>;
  readonly namespace: Observed<NamespaceView | undefined>;
  /** The cluster and namespace that this stack has worked on. Undefined before the stack's first update. */
  readonly stackTarget: Observed<StackTarget | undefined>;
  /** The storage type in the server's ConfigMap. Undefined if it cannot be determined. */
  readonly renderedStorage: Observed<string | undefined>;
  readonly release: Observed<ReleaseView | undefined>;
  /**
   * Facts about the server config. Undefined if neither the standalone Helm values nor a ConfigMap provides
   * one.
   */
  readonly serverConfig: Observed<ServerConfigView | undefined>;
  readonly statefulSet: Observed<StatefulSetView | undefined>;
  /**
   * Other OpenBao servers, to suggest to the user. Read only if the StatefulSet that the config names does
   * not exist.
   */
  readonly serversNear: Observed<readonly FoundServer[]>;
  /**
   * Secrets that seem to contain unseal keys or a root token. Read only if the key Secret that the config
   * names does not exist.
   */
  readonly keySecretsNear: Observed<readonly LikelyKeySecret[]>;
  readonly pods: Observed<readonly PodView[]>;
  readonly claims: Observed<readonly ClaimView[]>;
  /** Access modes of every PersistentVolumeClaim of the namespace, by name. */
  readonly claimModes: Observed<Readonly<Record<string, readonly string[]>>>;
  /**
   * Where the server keeps its store. Undefined if the StatefulSet does not exist, or if the storage type has
   * no path.
   */
  readonly storePlace: Observed<StorePlace | undefined>;
  /** The server's volumes, and the containers that mount them. */
  readonly fileLayout: Observed<V1StatefulSet>;
  /** The workloads and backups that name a claim of the first server. */
  readonly volumeUsers: Observed<VolumeUsersView>;
  readonly volumes: Observed<readonly VolumeView[]>;
  readonly volumeUse: Observed<readonly VolumeUse[]>;
  readonly storageClasses: Observed<readonly StorageClassView[]>;
  /**
   * The unbound PersistentVolumes. Read only if a volume claim template has no provisioner that creates its
   * volumes.
   */
  readonly freeVolumes: Observed<readonly FreeVolume[]>;
  readonly followerStart: Observed<FollowerStart>;
  readonly nodes: Observed<readonly NodeView[]>;
  readonly keySecret: Observed<KeySecretView>;
  /**
   * Whether the key Secret still contains the unseal key that stage backup verified. Undefined if stage
   * backup has not verified a key yet.
   */
  readonly keyProof: Observed<KeyProofView | undefined>;
  /** The status that each OpenBao server reports, by pod name. */
  readonly servers: ServerAnswers;
  /** Events and log lines of each server that is not unsealed, by pod name. */
  readonly troubles: Observed<Readonly<Record<string, PodTrouble>>>;
  readonly elections: Observed<Elections>;
  readonly peerLogs: Observed<PeerLogs>;
  /**
   * The earlier revisions of the Helm release or StatefulSet. Read only if a restarted server pod might not
   * be able to open the existing store.
   */
  readonly revisions: Observed<readonly ServerRevision[]>;
  readonly nextPod: Observed<NextPodView>;
  /** The stores on the first server's volume. Undefined unless that server may be running on the wrong one. */
  readonly volumeStores: Observed<VolumeStores | undefined>;
  /** What would keep the servers' next pods from starting, and what cannot be proven about them. */
  readonly successors: Observed<Findings>;
  /** The first follower that spread constraints or anti-affinity would keep from every node. */
  readonly unplacedFollower: Observed<UnplacedFollower | undefined>;
  /** What adds nodes for the followers on demand, such as "Karpenter". */
  readonly nodeAutoscaler: Observed<string | undefined>;
  readonly token: Observed<TokenView>;
  /**
   * The secrets engines that have leases. Read only if stage harden will revoke the root token and
   * `harden.rootLeases` is not set. Otherwise undefined.
   */
  readonly leasingMounts: Observed<readonly string[] | undefined>;
  /** The mounts that behave differently on Raft. After the cutover, only the transit mounts are examined. */
  readonly affectedMounts: Observed<AffectedMounts>;
  /** The mounts of Kubernetes auth whose token_reviewer_jwt may be the token of the server's pod. */
  readonly podTokenMounts: Observed<readonly string[]>;
  /** The transit mounts whose keys the running Raft leader caches, if there are any. */
  readonly cachingMounts: Observed<AffectedMounts["transit-cache"]>;
  readonly services: Observed<readonly ServiceView[]>;
  readonly activeEndpoints: Observed<EndpointsView>;
  readonly budgets: Observed<readonly BudgetView[]>;
  readonly policies: Observed<readonly PolicyView[]>;
  /** The Cilium network policies. Undefined if Cilium is not installed. */
  readonly ciliumPolicies: Observed<readonly PolicyView[] | undefined>;
  readonly policySubjects: Observed<PolicySubjects>;
  readonly lease: Observed<LeaseView | undefined>;
  readonly journal: Observed<readonly JournalEntry[]>;
  /** Undefined unless the objects that a migration keeps in the namespace belong to another release. */
  readonly otherMigration: Observed<OtherMigration | undefined>;
  /** The names of the ConfigMaps that such a migration has left. Read only if it is finished. */
  readonly leftConfigMaps: Observed<readonly string[]>;
  readonly neighbours: Observed<readonly Neighbour[]>;
  /** The settings that the last update has stored. Undefined if there are none. */
  readonly settings: Observed<StoredSettings | undefined>;
  /** The keys of the config key `backup` that name a file which exists, but was not made from this server. */
  readonly foreignBackups: Observed<readonly BackupKey[]>;
  /** The UID of the journal's ConfigMap. Undefined if there is no journal yet. */
  readonly runId: Observed<string | undefined>;
  /**
   * The progress of the one-time initialisation of a new OpenBao store. Undefined if no run has claimed the
   * right to initialise.
   */
  readonly initClaim: Observed<ClaimState | undefined>;
  /**
   * The record that a rehearsal (a test migration on a throw-away cluster) has passed. Undefined if this
   * stack is itself the rehearsal and so needs none.
   */
  readonly rehearsal: Observed<RehearsalView | undefined>;
  /** The tool that applies the chart, as detected in the cluster. */
  readonly delivery: Observed<DetectedDelivery>;
  /**
   * The result of a dry run of `helm upgrade`. Undefined unless this program runs Helm itself (delivery
   * helm).
   */
  readonly helm: Observed<HelmView | undefined>;
  /** Describes the edits of the live objects that applying the chart would undo without the user's consent. */
  readonly lostEdits: Observed<EditsView | undefined>;
  /** Undefined unless the config asks for a rollback to the old storage. */
  readonly wayBack: Observed<WayBackView | undefined>;
  readonly cronJobs: Observed<readonly (JobView & { readonly suspended: boolean })[]>;
  readonly jobs: Observed<readonly JobView[]>;
  /** The workloads that unseal or initialise a server. */
  readonly unsealers: Observed<UnsealersView>;
  /** The autoscalers that target the StatefulSet. */
  readonly autoscalers: Observed<readonly AutoscalerView[]>;
  /** Argo CD Applications with objects in the namespace; undefined without Argo CD. */
  readonly argo: Observed<readonly ArgoView[] | undefined>;
  /** Undefined unless this program syncs the server's Argo CD Application itself (delivery argocd). */
  readonly application: Observed<ApplicationView | undefined>;
  /** True if the cluster has the PrometheusRule resource type. */
  readonly prometheusRules: Observed<boolean>;
  /** True if alerts are enabled, and a PrometheusRule of the user's has the name of this program's. */
  readonly isAlertNameTaken: Observed<boolean>;
  readonly monitoring: Observed<MonitoringView | undefined>;
  /** Read only if the config sets `alerts.enabled`. */
  readonly ruleSelections: Observed<readonly RuleSelection[]>;
  /** How the pod template's containers differ from those of the first server's pod, apart from the node id. */
  readonly pendingContainers: Observed<readonly string[]>;
  /** The fields in which the pod template differs from each server's pod, by the pod's name. */
  readonly pendingFields: Observed<Readonly<Record<string, readonly string[]>>>;
  readonly quotas: Observed<readonly QuotaView[]>;
  /**
   * The results of dry runs of the pods and Jobs that the stages will create, and of pausing the HelmRelease.
   */
  readonly admission: Observed<readonly AdmissionView[]>;
  /**
   * The results of dry runs of the server's next pod, and of the objects that the Helm values for Raft add or
   * change.
   */
  readonly raftWrites: Observed<RaftWritesView>;
  readonly access: Observed<AccessView>;
  /** The Backups that include the namespace, with the newest first. Undefined if Velero is not installed. */
  readonly velero: Observed<readonly VeleroView[] | undefined>;
  /** Copies of the key Secret in the Git checkout. Undefined if the config names no checkout. */
  readonly keyCopies: Observed<readonly KeyCopy[] | undefined>;
  /** The state of the encrypted copy of the keys in Git. Undefined if the config asks for no such copy. */
  readonly gitKey: Observed<GitKeyView | undefined>;
  /** The problems with the PGP keys in `harden.shares`. Empty if the config names no PGP keys. */
  readonly pgpProblems: Observed<readonly PgpProblem[]>;
  /** The state of the Git checkout. Undefined if the config names no checkout. */
  readonly checkout: Observed<CheckoutView | undefined>;
  /** Who else reads the files that this program commits to. Undefined if the config names no checkout. */
  readonly sharing: Observed<SharingView | undefined>;
  readonly wantedSeal: Observed<WantedSealView>;
  /** How long reading the cluster took, in milliseconds. */
  readonly tookMs: number;
  /** The round trip time to the API server, in milliseconds. It is 0 if nothing has answered. */
  readonly roundTripMs: number;
}

export interface NamespaceView {
  /** True if OpenShift gives every pod of the namespace the same SELinux level. */
  readonly assignsSeLinuxLevel?: boolean;
  readonly uid: string;
  readonly labels: Readonly<Record<string, string>>;
}

export interface ClusterAccess extends ServerClients {
  /** The Kubernetes client. Absent if there is no usable kubeconfig, in which case `why` gives the reason. */
  readonly kube?: KubeReader;
  readonly why?: string;
  /** If this is omitted, the stores on the volume are not known. */
  readonly searchVolume?: VolumeSearch;
  /**
   * Reads the record that a rehearsal of the migration has passed. If this is omitted, the stack needs no
   * such record.
   */
  readonly rehearsal?: () => Promise<RehearsalView | undefined>;
  /** Reads this stack's output "target". If this is omitted, the stack counts as never updated. */
  readonly stackTarget?: () => Promise<StackTarget | undefined>;
  readonly now?: Date;
  /** The time limit of each group of requests, in milliseconds. @default config key readTimeoutSeconds */
  readonly groupTimeoutMs?: number;
  /**
   * How long a read is retried while a server refuses connections or an election is in progress, in
   * milliseconds. @default the time limit of a group
   */
  readonly retryMs?: number;
  /**
   * The time limit of all reads together, in milliseconds. @default GROUPS_IN_TURN times config key
   * readTimeoutSeconds
   */
  readonly lookTimeoutMs?: number;
}

/**
 * The number of request groups that run one after another: the pods are listed, then each server is queried,
 * and then the token is used or the logs are read.
 */
const GROUPS_IN_TURN = 3;

/**
 * Reads the cluster state. The parts are read in parallel, each with its own timeout. Never throws: a part
 * that cannot be read is marked as unknown.
 */
export async function readClusterState(
  config: MigrationConfig,
  access: ClusterAccess,
): Promise<ClusterState> {
  const started = Date.now();
  // The local time is taken before the API server is asked for its time, so that slow reads are not mistaken
  // for clock skew.
  const takenAt = (access.now ?? new Date()).toISOString();
  const reader = readerWith(config, access);
  const cluster = readNamespaced(reader);
  const surroundings = readRelatedObjects(reader, cluster);
  const nodes = readNodes(reader, cluster.pods);
  const { objects: claimObjects, ...claims } = readClaims(reader);
  const servers = readServers(reader, cluster.pods, cluster.secretObject, access, cluster.set);
  const admission = readAdmission(reader, { set: cluster.set, nodes: nodes.objects, pods: cluster.pods });
  const rehearsal = observe("the rehearsal's evidence", reader.timeoutMs, async () => access.rehearsal?.());
  const parts: Pending<Part> = {
    ...cluster.parts,
    ...surroundings,
    ...nodes.parts,
    ...claims,
    ...readFollowers(reader, cluster.set, claims.storageClasses),
    ...servers,
    ...readSymptoms(
      reader,
      { ...cluster, servers: servers.servers, journal: cluster.parts.journal },
      access.searchVolume,
    ),
    admission,
    successors: readSuccessors(reader, cluster),
    nodeAutoscaler: readNodeAutoscaler(reader, cluster.parts.statefulSet, nodes.parts.nodes),
    unplacedFollower: readUnplacedFollower(reader, cluster, nodes.parts.nodes),
    volumeUsers: mapObserved(known(cluster), "the users of the volumes", (started) =>
      readVolumeUsers(reader, { ...started, claims: claimObjects, velero: surroundings.velero }),
    ),
    settings: reader.read(`the ConfigMap ${SETTINGS_NAME}`, (kube) => readSettings(kube, config.namespace)),
    unsealers: readUnsealers(reader, cluster.set),
    raftWrites: readRaftWrites(reader, cluster),
    wayBack: readWayBack(reader, cluster.releaseObject),
    lostEdits: readEdits(reader, cluster.releaseObject, servers.servers),
    rehearsal,
    stackTarget: observe("this stack's outputs", reader.timeoutMs, async () => access.stackTarget?.()),
  };
  const values = await resolveWithinTimeout(
    parts,
    access.lookTimeoutMs ?? GROUPS_IN_TURN * config.readTimeoutSeconds * 1000,
  );
  return deepFreeze({
    takenAt,
    method: migrationMethod(config),
    replicas: config.replicas,
    ...values,
    tookMs: Date.now() - started,
    roundTripMs: access.kube?.roundTripMs ?? 0,
  }) as ClusterState;
}

/**
 * Waits up to `boundMs` for all parts of the cluster state. A part that has not been read by then is marked
 * as unknown, with the timeout as the reason.
 */
async function resolveWithinTimeout(parts: Pending<Part>, boundMs: number): Promise<Record<string, unknown>> {
  let cancel: (() => void) | undefined;
  const end = new Promise<void>((resolve) => (cancel = setReadTimeout(resolve, boundMs)));
  const late = notKnown(
    `no answer within the overall timeout of ${boundMs} ms for reading the cluster`,
    "timeout",
  );
  const entries = Object.entries(parts).map(async ([key, part]) => {
    // The part `servers` is a map with one result for each pod, so on a timeout it becomes an empty map.
    const value = await Promise.race([part, end.then(() => (key === "servers" ? {} : late))]);
    return [key, value] as const;
  });
  try {
    return Object.fromEntries(await Promise.all(entries));
  } finally {
    cancel?.();
  }
}

type Part = Exclude<keyof ClusterState, "takenAt" | "method" | "replicas" | "tookMs" | "roundTripMs">;

/** Parts of the cluster state that are still being read. */
export type Pending<K extends Part> = { readonly [P in K]: Promise<ClusterState[P]> };

/** The part of the access that reads only Kubernetes. */
export type ReadAccess = Omit<ClusterAccess, keyof ServerClients>;

export function readerWith(config: MigrationConfig, access: ReadAccess): Reader {
  const timeoutMs = access.groupTimeoutMs ?? config.readTimeoutSeconds * 1000;
  const { kube } = access;
  return {
    config,
    timeoutMs,
    retryMs: access.retryMs ?? timeoutMs,
    read: async (what, read, boundMs) => {
      if (kube === undefined) return notKnown(access.why ?? "there is no usable kubeconfig");
      return observe(what, boundMs ?? timeoutMs, () => read(kube));
    },
  };
}
