// Reads the part of the cluster state that the diagnosis and the status report need. The commands `init` and
// `status` read only this part.
import { currentEntries } from "../../cluster/journal.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { leasePath } from "../../cluster/lease.ts";
import { podsPath, statefulSetsPath } from "../../cluster/paths.ts";
import { podView, statefulSetView } from "../../cluster/readWorkload.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import { migrationMethod } from "../../config/migrationMethod.ts";
import { renderedStorage } from "../../release/liveRelease.ts";
import { readerWith, type ClusterAccess, type ClusterState } from "./clusterState.ts";
import { located } from "./liveAccess.ts";
import { valueOr, mapObserved } from "./observed.ts";
import { readApplication } from "../deliveries/argocd/readApplication.ts";
import { readActiveEndpoints } from "./readCluster.ts";
import { leaseView } from "./cluster/readLease.ts";
import { serviceView } from "./raft/readNetwork.ts";
import { readEach } from "./server/readServers.ts";
import { readSymptoms } from "./server/readSymptoms.ts";
import { claimView } from "./storage/readStorage.ts";
import { readUnsealers } from "./workloads/readUnsealers.ts";
import { readReleaseJournal } from "../../run/state/releaseJournal.ts";
import { configMapName } from "../../chart/objects.ts";

export type StatusFacts = Pick<
  ClusterState,
  | "takenAt"
  | "method"
  | "statefulSet"
  | "pods"
  | "claims"
  | "servers"
  | "journal"
  | "otherMigration"
  | "lease"
  | "renderedStorage"
  | "nextPod"
  | "volumeStores"
  | "troubles"
  | "elections"
  | "peerLogs"
  | "revisions"
  | "services"
  | "activeEndpoints"
  | "application"
>;

/**
 * Returns the read timeout of `init` and `status`. They give up sooner than the preflight gate, because a user is
 * waiting and no change depends on their result.
 */
export function statusTimeoutMs({ readTimeoutSeconds }: MigrationConfig): number {
  return Math.ceil((readTimeoutSeconds * 1000) / 3);
}

/**
 * Reads the facts for the diagnosis and the status. It needs no OpenBao token and writes nothing. The only
 * Secrets that it reads are the CA's, those with the server's config files, the record of a paused Argo CD Application and, if a change has to be
 * reverted, Helm's release records.
 * @param hasEnded returns true if the run that holds the Lease is known to have ended
 * @returns the facts, and the config with the release's actual names in the cluster
 */
export async function readStatusFacts(
  asked: MigrationConfig,
  live: ClusterAccess,
  hasEnded: (holder: string) => boolean,
): Promise<{
  readonly facts: StatusFacts;
  readonly config: MigrationConfig;
  /** Searches for unsealers, which takes many more reads, also of Secrets. */
  readonly findUnsealers: () => Promise<ClusterState["unsealers"]>;
}> {
  const takenAt = (live.now ?? new Date()).toISOString();
  const limited = { groupTimeoutMs: statusTimeoutMs(asked), ...live };
  // The API server is tested first, so that an unreachable server costs one timeout and not one for each
  // read.
  const api = await readerWith(asked, limited).read("the API server", (kube) => kube.get("/version"));
  const access: ClusterAccess = api.known ? limited : { ...live, kube: undefined, why: api.why };
  const config = await located(asked, access);
  const { namespace, release } = config;
  const reader = readerWith(config, access);
  const find = (what: string, path: string) => reader.read(what, (kube) => kube.find<KubeObject>(path));
  const set = find("the StatefulSet", `${statefulSetsPath(namespace)}/${release}`);
  const configMap = find(
    "the ConfigMap",
    `/api/v1/namespaces/${namespace}/configmaps/${configMapName(release)}`,
  );
  const pods = reader.read("the pods", async (kube) =>
    (await kube.list<KubeObject>(podsPath(namespace)))
      .flatMap((pod) => podView(pod, release) ?? [])
      .sort((a, b) => a.ordinal - b.ordinal),
  );
  const servers = pods.then((seen) => readEach(reader, valueOr(seen, []), access.openBao));
  const shared = reader.read("the journal", (kube) => readReleaseJournal(kube, config));
  const journal = mapObserved(shared, "the journal", ({ run }) => currentEntries(run?.entries ?? []));
  const { nextPod, troubles, elections, peerLogs, revisions, volumeStores } = readSymptoms(
    reader,
    {
      set,
      configMap,
      pods,
      servers,
      journal,
    },
    access.searchVolume,
  );
  const lease = find("the Lease", leasePath(namespace));
  const services = reader.read("the Services", async (kube) =>
    (await kube.list<KubeObject>(`/api/v1/namespaces/${namespace}/services`)).map(serviceView),
  );
  const claims = reader.read("the PersistentVolumeClaims", async (kube) =>
    (await kube.list<KubeObject>(`/api/v1/namespaces/${namespace}/persistentvolumeclaims`)).flatMap(
      (claim) => claimView(claim, release) ?? [],
    ),
  );
  const activeEndpoints = readActiveEndpoints(reader);
  const application = reader.read("the server's Argo CD Application", (kube) =>
    readApplication(kube, config),
  );
  const facts = {
    takenAt,
    method: migrationMethod(config),
    statefulSet: await mapObserved(set, "the StatefulSet", (object) => object && statefulSetView(object)),
    pods: await pods,
    claims: await claims,
    servers: await servers,
    journal: await journal,
    otherMigration: await mapObserved(shared, "the journal", ({ other }) => other),
    lease: await mapObserved(lease, "the Lease", (object) => object && leaseView(object, hasEnded)),
    renderedStorage: await mapObserved(
      configMap,
      "the ConfigMap",
      (object) => object && renderedStorage(object),
    ),
    nextPod: await nextPod,
    volumeStores: await volumeStores,
    troubles: await troubles,
    elections: await elections,
    peerLogs: await peerLogs,
    revisions: await revisions,
    services: await services,
    activeEndpoints: await activeEndpoints,
    application: await application,
  };
  return { facts, config, findUnsealers: () => readUnsealers(reader, set) };
}
