// Reads the facts that the diagnosis can get from Kubernetes even if the OpenBao servers do not answer: the
// config that a restarted pod would get, earlier revisions, events and logs.
import type { JournalEntry } from "../../../cluster/journal.ts";
import type { KubeObject } from "../../../cluster/kubeObject.ts";
import { statefulSetView, type PodView } from "../../../cluster/readWorkload.ts";
import { clean } from "../../../text/text.ts";
import { configBlocks, field } from "../../../openbao/config/configBlocks.ts";
import { hasFurtherConfig } from "../../../openbao/config/configFiles.ts";
import { forwardedTls, mixedTls, type MixedTls } from "../../../openbao/config/forwardedListener.ts";
import { listenerTls, sourceStorage } from "../../../openbao/config/serverConfig.ts";
import { standbyReadsSetting, type StandbyReadsSetting } from "../../../openbao/config/standbyReads.ts";
import { lacksFileStorage, isFileStorage } from "../../../sources/fileStorage/fileStorage.ts";
import { renderedConfig, renderedStorage } from "../../../release/liveRelease.ts";
import { repeatedElections } from "../../../server/elections.ts";
import { readElectionFacts } from "../../../server/explainElections.ts";
import { configChangedAt } from "../../../server/outdatedPods.ts";
import { readPodTrouble, type PodTrouble } from "../../../server/podTrouble.ts";
import { tagOf } from "../../../openbao/imageTag.ts";
import { known, valueOr, mapObserved, type Observed } from "../observed.ts";
import type { VolumeSearch } from "../../../server/volumeStores.ts";
import { isKnownToBeOlder } from "../../../text/version.ts";
import { readVolumeStores } from "../storage/readVolumeStores.ts";
import { storePlace } from "../../../server/storePlace.ts";
import type { Reader } from "../reader.ts";
import { readPeerLogs } from "./readPeerLogs.ts";
import { readRevisions } from "./readRevisions.ts";
import { activePod, type ServerAnswer, type ServerAnswers } from "./readServers.ts";
import type { MigrationState } from "../../../run/state/migrationState.ts";
import { deriveState } from "../../../run/state/deriveState.ts";
import { isSource } from "../../../sources/sourceKinds.ts";
import { isPebbleDb } from "../../../sources/pebbleDb/pebbleDb.ts";

/**
 * The settings that the next OpenBao pod to be created will get from the ConfigMap and the StatefulSet's
 * template. A field is absent if those objects do not determine it.
 */
export interface NextPodView {
  /** The volume that contains the path of the storage block. Absent if that path is deleted with the pod. */
  readonly storeVolume?: string;
  /** The path of the storage block. */
  readonly storePath?: string;
  /** That path as an absolute one. */
  readonly storeFolder?: string;
  /** Where the server mounts that volume, or else the chart's data volume. */
  readonly volumeRoot?: string;
  /** True if the server reads further config files, which may override the storage block of the ConfigMap. */
  readonly hasFurtherConfig?: boolean;
  /** True if the listener that this program reaches uses TLS. */
  readonly hasTls?: boolean;
  readonly mixedTls?: MixedTls;
  readonly certFile?: string;
  /** The type of the auto-unseal, such as "transit". */
  readonly autoUnseal?: string;
  readonly standbyReads?: StandbyReadsSetting;
  /** True if the config in the ConfigMap is JSON, and not HCL. */
  readonly isJson?: boolean;
  /** A pod that was created before this time, in milliseconds since 1970, may have another config. */
  readonly configChangedAt?: number;
}

interface Sources {
  readonly set: Promise<Observed<KubeObject | undefined>>;
  readonly configMap: Promise<Observed<KubeObject | undefined>>;
  readonly pods: Promise<Observed<readonly PodView[]>>;
  readonly servers: Promise<ServerAnswers>;
  readonly journal: Promise<Observed<readonly JournalEntry[]>>;
}

export function readSymptoms(
  reader: Reader,
  { set, configMap, pods, servers, journal }: Sources,
  search: VolumeSearch | undefined,
) {
  const nextPod = mapObserved(configMap, "the server's ConfigMap", async (map): Promise<NextPodView> =>
    map === undefined ? {} : nextPodView(map, valueOr(await set, undefined)),
  );
  return {
    nextPod,
    volumeStores: Promise.all([nextPod, pods, servers, journal]).then(
      async ([next, seen, answers, entries]) => {
        const pod = valueOr(seen, []).find(({ ordinal }) => ordinal === 0);
        const root = valueOr(next, undefined)?.volumeRoot;
        return pod !== undefined &&
          root !== undefined &&
          mayBeOnWrongStore(answers[pod.name], deriveState(valueOr(entries, [])))
          ? readVolumeStores(reader, search, pod, root)
          : known(undefined);
      },
    ),
    elections: servers.then((answers) => readElections(reader, answers)),
    peerLogs: Promise.all([pods, servers]).then(([seen, answers]) =>
      readPeerLogs(reader, valueOr(seen, []), answers),
    ),
    revisions: Promise.all([set, configMap, servers, journal]).then(([template, map, answers, entries]) =>
      servesAsRendered(
        valueOr(template, undefined),
        valueOr(map, undefined),
        answers,
        deriveState(valueOr(entries, [])),
      )
        ? known([])
        : reader.read("the earlier revisions of the Helm release or StatefulSet", (kube) =>
            readRevisions(kube, reader.config),
          ),
    ),
    troubles: Promise.all([pods, servers]).then(([seen, answers]) =>
      seen.known ? readTroubles(reader, seen.value, answers) : seen,
    ),
  };
}

/**
 * True if a running server has an initialised store that a restarted pod would open, too. No change
 * of the release has to be reverted then.
 */
function servesAsRendered(
  set: KubeObject | undefined,
  configMap: KubeObject | undefined,
  answers: ServerAnswers,
  migration: MigrationState,
): boolean {
  const storage = configMap && renderedStorage(configMap);
  const version = tagOf((set && statefulSetView(set).image) ?? "");
  if (storage === undefined) return true;
  if (isPebbleDb(storage) || (isFileStorage(storage) && lacksFileStorage(version))) return false;
  if (!isSource(storage) && wasOnSourceAtBackup(migration)) return false;
  const serving = Object.values(answers)
    .flatMap((answer) => (answer.known ? answer.value.seal : []))
    .filter((seal) => seal.initialized && seal.storageType === storage);
  // A server on Raft that was downgraded is unsealed, but never becomes active.
  const staysInactive = serving.some(({ sealed }) => !sealed) && activePod(answers) === undefined;
  const isOlder = version !== undefined && serving.some((seal) => isKnownToBeOlder(version, seal.version));
  return serving.length > 0 && !staysInactive && !isOlder;
}

/** From the cutover on, the journal says where the data is. Until then, only the volume can show that. */
function mayBeOnWrongStore(answer: ServerAnswer | undefined, migration: MigrationState): boolean {
  if (answer?.known !== true || migration.recorded.phase.name !== "preparing") return false;
  const { initialized, storageType } = answer.value.seal;
  return (
    !initialized || isPebbleDb(storageType) || (storageType === "raft" && wasOnSourceAtBackup(migration))
  );
}

/** True if stage backup has found the data in the old store, and the cutover has not begun. */
export function wasOnSourceAtBackup(migration: MigrationState): boolean {
  return migration.step("file-copy").isDone && !migration.step(["pause", "stop"]).hasRun;
}

/**
 * The cause of repeated Raft leader elections, and its remedy. Undefined if the logs show no repeated
 * elections.
 */
export type Elections = ReturnType<typeof repeatedElections>;

/**
 * Searches the servers' logs for repeated elections. The logs are read only if several servers are unsealed
 * and none is active.
 */
async function readElections(reader: Reader, answers: ServerAnswers): Promise<Observed<Elections>> {
  const codes = Object.values(answers).flatMap((answer) => (answer.known ? answer.value.health : []));
  if (codes.includes(200) || codes.filter((code) => code === 429).length < 2) return known(undefined);
  return reader.read("the servers' logs", async (kube) =>
    repeatedElections(await readElectionFacts({ kube, input: reader.config })),
  );
}

/** Reads events and logs for an unsealed pod only if no server is active, so that a healthy server costs no request. */
async function readTroubles(
  reader: Reader,
  pods: readonly PodView[],
  answers: ServerAnswers,
): Promise<Observed<Readonly<Record<string, PodTrouble>>>> {
  const { config } = reader;
  const isUnsealed = (name: string): boolean =>
    answers[name]?.known === true && !answers[name].value.seal.sealed;
  const names = [...new Set([`${config.release}-0`, ...pods.map(({ name }) => name)])].filter(
    (name) => !isUnsealed(name) || activePod(answers) === undefined,
  );
  if (names.length === 0) return known({});
  return reader.read("the pods' events and logs", async (kube) => {
    const entries = names.map(async (name) => {
      const pod = pods.find((one) => one.name === name);
      const run = answers[name]?.known !== true && pod?.isCrashing === true ? "exited" : "current";
      return [name, await readPodTrouble(kube, config, name, isUnsealed(name) ? "recent" : run)] as const;
    });
    return Object.fromEntries(await Promise.all(entries));
  });
}

function nextPodView(map: KubeObject, set: KubeObject | undefined): NextPodView {
  const text = renderedConfig(map);
  const path = ifUnderstood(() => sourceStorage(text).path);
  const place = set && path !== undefined ? ifUnderstood(() => storePlace(set, path)) : undefined;
  const tls = ifUnderstood(() => forwardedTls(text));
  const certFile = tls?.enabled === true ? tls.certFile : ifUnderstood(() => listenerTls(text).certFile);
  const mixed = ifUnderstood(() => mixedTls(text));
  const seal = ifUnderstood(() => autoUnsealOf(text));
  return {
    ...(place?.mount && place.on !== "pod" && { storeVolume: place.mount.name }),
    ...(place && {
      storeFolder: place.path,
      volumeRoot: place.mount && place.on !== "pod" ? place.mount.at : place.dataAt,
    }),
    ...(path !== undefined && { storePath: clean(path) }),
    ...(set && { hasFurtherConfig: hasFurtherConfig(set) }),
    ...(tls && { hasTls: tls.enabled }),
    ...(mixed && { mixedTls: mixed }),
    ...(certFile !== undefined && { certFile: clean(certFile) }),
    ...(seal !== undefined && { autoUnseal: clean(seal) }),
    configChangedAt: configChangedAt(map),
    standbyReads: standbyReadsSetting(text),
    ...(text.startsWith("{") && { isJson: true }),
  };
}

function autoUnsealOf(text: string): string | undefined {
  return configBlocks(text, "seal")
    .filter(({ fields }) => String(field(fields, "disabled")) !== "true")
    .map(({ labels }) => labels[0])
    .find((type) => type !== "shamir");
}

/**
 * Returns the result of `read`, or undefined if it throws. Check server-config reports a config that cannot
 * be parsed.
 */
function ifUnderstood<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
