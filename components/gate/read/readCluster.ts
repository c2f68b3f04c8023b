import { CLAIM_NAME, readClaim } from "../../openbao/initClaim.ts";
import { currentEntries, JOURNAL_NAME } from "../../cluster/journal.ts";
import type { KubeReader } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { isDeadLocalProcess, leasePath } from "../../cluster/lease.ts";
import { serverTime } from "../../cluster/link/serverTime.ts";
import { migrationMethod } from "../../config/migrationMethod.ts";
import { readAdditionalConfig } from "../../openbao/config/configFiles.ts";
import { renderedStorage } from "../../release/liveRelease.ts";
import { findRelease } from "../../release/releaseReader.ts";
import { at, booleanAt, labelsAt, nameOf, textAt, textsAt } from "../../cluster/fields.ts";
import { known, notKnown, valueOr, mapObserved, type Observed } from "./observed.ts";
import { likelyKeySecrets, listSecretNames, findServersNearby } from "./server/findServers.ts";
import { readOpenEbsVolume } from "./storage/readOpenEbs.ts";
import { quotaView } from "../../cluster/quota.ts";
import { leaseView } from "./cluster/readLease.ts";
import { findKeySecret } from "../../openbao/keys/keySecret.ts";
import { keyProofView, keySecretView } from "../../openbao/keys/keySecretView.ts";
import { tokenInFile } from "./server/readServers.ts";
import { endpointsView, serviceView, type EndpointsView } from "./raft/readNetwork.ts";
import { budgetView } from "../../cluster/budget.ts";
import { readPolicies } from "./raft/readPolicies.ts";
import { storePlace } from "../../server/storePlace.ts";
import { jobView } from "./workloads/readJobs.ts";
import { releaseView } from "./readRelease.ts";
import { serverConfigView } from "./server/readServerConfig.ts";
import { claimView, storageClassView, volumeUses, volumeView } from "./storage/readStorage.ts";
import { withoutCopyContainer } from "../../cluster/copyContainer.ts";
import { fileLayout } from "./storage/fileLayout.ts";
import type { V1StatefulSet } from "@kubernetes/client-node";
import { nodeView, podView, statefulSetView, type PodView, ordinalOf } from "../../cluster/readWorkload.ts";
import type { Reader } from "./reader.ts";
import { pendingContainers, pendingFields } from "./server/pendingContainers.ts";
import { foreignBackups } from "../../steps/localBackupFile.ts";
import { readReleaseJournal } from "../../run/state/releaseJournal.ts";
import { readLeftConfigMaps, readNeighbours } from "./server/readNeighbours.ts";
import { activeService, configMapName } from "../../chart/objects.ts";
import { recordsOf } from "../../cluster/stepRecords.ts";

/**
 * Transforms an observed value with `view`. A view should never throw, but if it does, the result is marked
 * as unknown.
 */
function then<T, U>(part: Promise<Observed<T>>, view: (value: T) => U | Promise<U>): Promise<Observed<U>> {
  return mapObserved(part, "an answer", view);
}

/**
 * Starts reading the objects in OpenBao's namespace. Returns the parts of the cluster state, and the raw
 * objects that other readers need.
 */
export function readNamespaced(reader: Reader) {
  const { namespace, release, keySecret } = reader.config;
  const core = `/api/v1/namespaces/${namespace}`;
  const find = (what: string, path: string) => reader.read(what, (kube) => kube.find<KubeObject>(path));
  const list = (what: string, path: string) => reader.read(what, (kube) => kube.list<KubeObject>(path));

  const unlessFound = async <T>(
    named: Promise<Observed<object | undefined>>,
    what: string,
    read: (kube: KubeReader) => Promise<readonly T[]>,
  ) => (valueOr(await named, {}) === undefined ? reader.read(what, read) : known<readonly T[]>([]));
  const { keyFile, tokenFile, unseal } = reader.config;
  const needsSecret = keyFile === undefined && (tokenFile === undefined || unseal === "secret");

  const space = find(`namespace ${namespace}`, core);
  const releaseObject = reader.read("the release", (kube) => findRelease(kube, reader.config));
  const set = then(
    find("the StatefulSet", `/apis/apps/v1/namespaces/${namespace}/statefulsets/${release}`),
    withoutCopyContainer,
  );
  const secretObject = reader.read("the key Secret", (kube) =>
    findKeySecret(kube, namespace, keySecret.name),
  );
  const configMap = find("the server's ConfigMap", `${core}/configmaps/${configMapName(release)}`);
  const podObjects = list("the pods", `${core}/pods`);
  const cronJobs = list("the CronJobs", `/apis/batch/v1/namespaces/${namespace}/cronjobs`);
  const pods = then(podObjects, (items) =>
    items.flatMap((item) => podView(item, release) ?? []).sort((a, b) => a.ordinal - b.ordinal),
  );
  const shared = reader.read(`the journal ${JOURNAL_NAME}`, (kube) =>
    readReleaseJournal(kube, reader.config),
  );
  const book = then(shared, ({ run }) => run);
  const otherMigration = then(shared, ({ other }) => other);
  const podLabels = serverLabels(release, set);

  const journal = then(book, (run) => currentEntries(run?.entries ?? []));

  const parts = {
    api: reader.read("the API server", async (kube) => ({
      version: textAt(await kube.get<KubeObject>("/version"), "gitVersion") ?? "unknown",
    })),
    serverTime: reader.read("the API server's clock", (kube) => serverTime(kube, namespace)),
    namespace: then(space, (object) =>
      object === undefined
        ? undefined
        : {
            uid: textAt(object, "metadata", "uid") ?? "",
            labels: labelsAt(object, "metadata", "labels"),
            ...(textAt(object, "metadata", "annotations", "openshift.io/sa.scc.mcs") !== undefined && {
              assignsSeLinuxLevel: true,
            }),
          },
    ),
    renderedStorage: then(configMap, (object) => object && renderedStorage(object)),
    release: then(releaseObject, (object) =>
      object === undefined ? undefined : releaseView(object, namespace),
    ),
    statefulSet: then(set, (object) => (object === undefined ? undefined : statefulSetView(object))),
    fileLayout: then(set, (object) => fileLayout((object ?? {}) as V1StatefulSet)),
    serverConfig: releaseObject.then(async (seen) => {
      const [map, beside] = await Promise.all([
        configMap,
        reader.read("the server's additional config files and variables", async (kube) =>
          readAdditionalConfig(kube, namespace, valueOr(await set, undefined)),
        ),
      ]);
      if (!seen.known) return seen;
      if (!beside.known) return beside;
      const options = { ...reader.config, keepsStore: migrationMethod(reader.config).keepsStore };
      return mapObserved(map, "the server's ConfigMap", (object) =>
        serverConfigView(seen.value, object, options, beside.value),
      );
    }),
    pods,
    serversNear: unlessFound(set, "other servers", (kube) => findServersNearby(kube, namespace)),
    keySecretsNear: unlessFound(
      needsSecret ? secretObject : Promise.resolve(known({})),
      "the Secrets",
      async (kube) => likelyKeySecrets(await listSecretNames(kube, namespace)),
    ),
    keySecret: then(secretObject, (object) =>
      keySecretView(object, reader.config, tokenInFile(reader.config, object)),
    ),
    services: then(list("the Services", `${core}/services`), (items) => items.map(serviceView)),
    activeEndpoints: readActiveEndpoints(reader),
    budgets: podLabels.then((labels) =>
      then(
        list("the PodDisruptionBudgets", `/apis/policy/v1/namespaces/${namespace}/poddisruptionbudgets`),
        (items) => items.map((item) => budgetView(item, labels)),
      ),
    ),
    ...readPolicies(reader, set, space, podLabels),
    lease: then(find("the Lease", leasePath(namespace)), (object) =>
      object === undefined ? undefined : leaseView(object, isDeadLocalProcess),
    ),
    journal,
    otherMigration,
    neighbours: reader.read("the namespace's other releases", (kube) => readNeighbours(kube, reader.config)),
    leftConfigMaps: otherMigration.then((other) =>
      valueOr(other, undefined)?.state === "finished"
        ? reader.read("the ConfigMaps of the other migration", (kube) =>
            readLeftConfigMaps(kube, reader.config),
          )
        : known<readonly string[]>([]),
    ),
    foreignBackups: then(book, (run) => foreignBackups(reader.config, run?.entries ?? [])),
    runId: then(book, (run) => run?.id),
    initClaim: reader.read(
      `the ConfigMap ${CLAIM_NAME}`,
      async (kube) => (await readClaim(kube, namespace))?.state,
    ),
    keyProof: secretObject.then((secret) =>
      secret.known
        ? then(journal, (entries) => keyProofView(secret.value, reader.config, recordsOf(entries)))
        : secret,
    ),
    cronJobs: then(cronJobs, (items) =>
      items.map((item) => ({
        ...jobView(item),
        suspended: booleanAt(item, "spec", "suspend") === true,
      })),
    ),
    jobs: then(list("the Jobs", `/apis/batch/v1/namespaces/${namespace}/jobs`), (items) =>
      items.map((item) => jobView(item)),
    ),
    pendingContainers: then(Promise.all([set, podObjects]).then(known), ([one, all]) => {
      const pod = valueOr(all, []).find((item) => item.metadata?.name === `${release}-0`);
      return pod === undefined ? [] : pendingContainers(valueOr(one, undefined), pod);
    }),
    pendingFields: then(Promise.all([set, podObjects]).then(known), ([one, all]) =>
      Object.fromEntries(
        valueOr(all, [])
          .filter((pod) => ordinalOf(nameOf(pod), release) !== undefined)
          .map((pod) => [nameOf(pod), pendingFields(valueOr(one, undefined), pod)]),
      ),
    ),
    quotas: then(list("the ResourceQuotas", `${core}/resourcequotas`), (items) => items.map(quotaView)),
  };
  const place = then(set, async (object) => {
    const path = valueOr(await parts.serverConfig, undefined)?.storePath;
    return object === undefined || path === undefined ? undefined : storePlace(object, path);
  });
  return {
    parts: { ...parts, storePlace: place },
    pods,
    podObjects,
    cronJobs,
    set,
    releaseObject,
    secretObject,
    configMap,
  };
}

/** Reads which pods are behind the Service `<release>-active`, which selects the active node. */
export function readActiveEndpoints(reader: Reader): Promise<Observed<EndpointsView>> {
  const { namespace, release } = reader.config;
  const path = `/apis/discovery.k8s.io/v1/namespaces/${namespace}/endpointslices`;
  return reader.read("the EndpointSlices", async (kube) =>
    endpointsView(await kube.list<KubeObject>(path), activeService(release)),
  );
}

async function serverLabels(
  release: string,
  set: Promise<Observed<KubeObject | undefined>>,
): Promise<Readonly<Record<string, string>>> {
  const object = valueOr(await set, undefined);
  if (object !== undefined) return statefulSetView(object).podLabels;
  return {
    "app.kubernetes.io/name": "openbao",
    "app.kubernetes.io/instance": release,
    component: "server",
  };
}

export function readNodes(reader: Reader, pods: Promise<Observed<readonly PodView[]>>) {
  const objects = reader.read("the nodes", (kube) => kube.list<KubeObject>("/api/v1/nodes"));
  const parts = {
    nodes: then(objects, (items) => items.map(nodeView)),
    volumeUse: pods.then((seen) => {
      if (!seen.known) return notKnown(`the pods are not known (${seen.why})`);
      const nodes = [...new Set(seen.value.map((pod) => pod.node).filter((node) => node !== ""))].slice(0, 9);
      return reader.read("the kubelets' volume statistics", async (kube) => {
        const summaries = await Promise.all(
          nodes.map((node) => kube.get<KubeObject>(`/api/v1/nodes/${node}/proxy/stats/summary`)),
        );
        return summaries.flatMap((summary, i) => volumeUses(summary, nodes[i]!, reader.config.namespace));
      });
    }),
  };
  return { parts, objects };
}

export function readClaims(reader: Reader) {
  const { namespace, release } = reader.config;
  const all = reader.read("the PersistentVolumeClaims", (kube) =>
    kube.list<KubeObject>(`/api/v1/namespaces/${namespace}/persistentvolumeclaims`),
  );
  const claims = then(all, (items) => items.flatMap((item) => claimView(item, release) ?? []));
  return {
    objects: all,
    claims,
    claimModes: then(all, (items) =>
      Object.fromEntries(items.map((item) => [nameOf(item), textsAt(item, "spec", "accessModes")])),
    ),
    volumes: claims.then((seen) =>
      seen.known
        ? reader.read("the PersistentVolumes", async (kube) => {
            const names = seen.value.map((claim) => claim.volume).filter((name) => name !== "");
            const found = await Promise.all(
              names.map((name) =>
                kube.find<KubeObject>(`/api/v1/persistentvolumes/${encodeURIComponent(name)}`),
              ),
            );
            return Promise.all(
              found
                .filter((volume) => at(volume, "metadata") !== undefined)
                .map(async (volume) => volumeView(volume, await readOpenEbsVolume(kube, volume))),
            );
          })
        : seen,
    ),
    storageClasses: reader.read("the StorageClasses", async (kube) =>
      (await kube.list<KubeObject>("/apis/storage.k8s.io/v1/storageclasses")).map(storageClassView),
    ),
  };
}
