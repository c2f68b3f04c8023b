// Detects the settings of an OpenBao server for the `init` command. It only reads the cluster, and keeps no
// value of any Secret.
import type { KubeReader } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { statefulSetsPath } from "../../cluster/paths.ts";
import { configSchema, type MigrationConfig } from "../../config/configSchema.ts";
import type { Delivery } from "../../config/deliveryConfig.ts";
import type { TlsConfig } from "../../config/platformConfig.ts";
import { diagnose, type Diagnosis } from "../../gate/diagnosis/diagnosis.ts";
import { serverNameAmong } from "../../gate/diagnosis/silentServer.ts";
import type { ClusterAccess } from "../../gate/read/clusterState.ts";
import {
  likelyKeySecrets,
  listSecretNames,
  type FoundServer,
  type LikelyKeySecret,
  type SecretNames,
} from "../../gate/read/server/findServers.ts";
import { withLiveAccess } from "../../gate/read/liveAccess.ts";
import { observe, valueOr } from "../../gate/read/observed.ts";
import { readStatusFacts } from "../../gate/read/readStatusFacts.ts";
import { forwardedTls, mixedTls } from "../../openbao/config/forwardedListener.ts";
import { sourceStorage } from "../../openbao/config/serverConfig.ts";
import type { SealStatus } from "../../openbao/openBaoStatus.ts";
import { renderedConfig } from "../../release/liveRelease.ts";
import { deliveryOf } from "../../release/deliveryOf.ts";
import { helmOwnerOf } from "../../release/record/helmName.ts";
import { likelyDelivery, readDelivery } from "../../release/detectDelivery.ts";
import { readLiveInstallation, type LiveInstallation } from "../../release/liveInstallation.ts";
import { numberAt, textAt } from "../../cluster/fields.ts";
import type { ValuesSource } from "../../release/landing.ts";
import { MIGRATION_METHODS } from "../../config/migrationMethod.ts";
import { readSettings, type Settings } from "../../run/storedSettings.ts";
import { readReleaseJournal } from "../../run/state/releaseJournal.ts";
import { describeNeighbours, describeOtherMigration } from "../../gate/derived/neighbours.ts";
import { readNeighbours } from "../../gate/read/server/readNeighbours.ts";
import { caCandidates } from "./caCandidates.ts";
import { findExternalSecrets } from "./findExternalSecrets.ts";
import { findMigration, type FoundMigration } from "./findMigration.ts";
import { readNamespaceUid } from "../../access/provenTarget.ts";
import { configMapName } from "../../chart/objects.ts";
import { configBlocks } from "../../openbao/config/configBlocks.ts";

const READ_MS = 10_000;

/** What the cluster shows about the way of the server's Helm values from Git. */
export interface GitSource {
  readonly here: LiveInstallation;
  /** Absent if a Flux Kustomization applies the HelmRelease. */
  readonly argoCd?: ValuesSource | undefined;
}

export interface Discovered extends FoundServer {
  readonly context: string;
  readonly namespaceUid?: string;
  /** The name of the Helm release. Users know this name, and the StatefulSet's name may differ from it. */
  readonly helmRelease?: string;
  /** The tool that deploys the chart. Undefined if it could not be detected. */
  readonly delivery?: Delivery;
  /** A description of that tool if it is neither Flux nor Helm, such as the name of an Argo CD Application. */
  readonly tool?: string | undefined;
  /** True if plain Helm has installed a chart with subcharts. */
  readonly hasSubcharts?: boolean;
  /** The namespace in which plain Helm keeps the release, if that is not the server's. */
  readonly helmNamespace?: string;
  /** Present if Argo CD or a Flux Kustomization takes the Helm values from Git. */
  readonly gitSource?: GitSource;
  readonly storage?: string;
  /** True if the StatefulSet runs several servers on Raft. */
  readonly isRaftCluster?: boolean;
  /** Present if the listener that this program reaches uses TLS. It is empty if no Secret with the listener's CA was found. */
  readonly tls?: Partial<TlsConfig>;
  /** True if the listeners on the loopback and on the pod's address differ in whether they use TLS. */
  readonly hasMixedTls?: boolean;
  /** Undefined if the server did not answer. */
  readonly seal?: SealStatus;
  /**
   * The type of auto-unseal in the server config. It reveals the unseal method even if the server does not
   * answer.
   */
  readonly autoUnseal?: string;
  /** True if the server config has initialize blocks. */
  readonly hasInitializeBlocks?: boolean;
  readonly keySecret?: LikelyKeySecret;
  /** Some ExternalSecrets that read from this server. A migration that has begun keeps its own list. */
  readonly externalSecrets?: MigrationConfig["externalSecrets"];
  readonly diagnosis: Diagnosis;
  /** Present if a migration of this server is under way or has landed. Its settings replace the detected ones. */
  readonly migration?: FoundMigration;
  /** A clause about the namespace's other releases, if they limit the migration of this one. */
  readonly neighbours?: string;
}

/** Runs `read` with connections to the servers that this config names. */
type Connect = <T>(config: MigrationConfig, read: (access: ClusterAccess) => Promise<T>) => Promise<T>;

/**
 * Reads the server's StatefulSet, config and seal status, and the names of the Secrets in its namespace.
 * @param connect opens the connections to the servers; tests pass a fake
 */
export async function discover(
  kube: KubeReader,
  context: string,
  server: FoundServer,
  connect: Connect = withLiveAccess,
): Promise<Discovered> {
  const { namespace, release } = server;
  // Errors are ignored here. The preflight gate reports later what cannot be read or parsed.
  const read = async <T>(work: () => T | Promise<T>) =>
    valueOr(await observe("", READ_MS, async () => work()), undefined);
  const [statefulSet, serverConfig = "", secrets = [], deliveryFacts, namespaceUid] = await Promise.all([
    kube.get<KubeObject>(`${statefulSetsPath(namespace)}/${release}`),
    read(async () =>
      renderedConfig(await kube.get(`/api/v1/namespaces/${namespace}/configmaps/${configMapName(release)}`)),
    ),
    read(() => listSecretNames(kube, namespace)),
    read(() => readDelivery(kube, { ...server, delivery: "helm" })),
    read(() => readNamespaceUid(kube, namespace)),
  ]);
  const configuredStorage = await read(() => sourceStorage(serverConfig).type);
  const listener = await read(() => forwardedTls(serverConfig));
  const hasTls = listener?.enabled === true;
  const cas = hasTls ? caCandidates(statefulSet, secrets, listener) : [];
  const detected = {
    tls: cas[0],
    delivery: deliveryFacts && likelyDelivery(deliveryFacts),
    raftConfig: configuredStorage === "raft" ? serverConfig : undefined,
  };
  const migration = await findMigration(kube, server, detected);
  const { tls: ca = detected.tls, delivery = detected.delivery } = migration?.settings ?? {};
  const stored = (await read(() => readSettings(kube, namespace)))?.settings;
  // The key Secret of another release's migration would be a wrong guess.
  const ofOther = stored?.release === release ? undefined : stored?.keySecret.name;
  const keySecret = keySecretOf(
    migration?.settings ?? {},
    secrets.filter(({ name }) => name !== ofOther),
  );
  const config = provisionalConfig(context, server, { delivery, tls: ca, keySecret });
  // The CA in a migration's stored settings has been verified. Any other CA is a guess, so the remaining
  // candidates are tried as well.
  const isCaVerified = migration?.settings.tls !== undefined && migration.whyDerived === undefined;
  const otherCas = isCaVerified ? [] : cas.slice(1);
  const { tls, seal, autoUnseal, diagnosis } = await diagnoseWithAnyCa(config, otherCas, connect);
  // If the server answers, its storage type is used, because the server config may select a storage other
  // than the one that contains the data. The diagnosis reports such a mismatch.
  const storage = seal === undefined ? configuredStorage : initializedStorage(seal);
  const argoCd = await read(() => deliveryOf(config).override?.source(kube, server));
  const here = await read(() => readLiveInstallation(kube, config));
  const followsGit = argoCd !== undefined || textAt(here?.owner, "kind") === "Kustomization";
  const helmRelease = helmOwnerOf(statefulSet);
  const externalSecrets = migration ? [] : await findExternalSecrets(kube, server, keySecret?.name);
  const other = (await read(() => readReleaseJournal(kube, server)))?.other;
  const neighbours = other
    ? describeOtherMigration(other)
    : describeNeighbours((await read(() => readNeighbours(kube, server))) ?? []);
  return {
    ...server,
    context,
    ...(namespaceUid && { namespaceUid }),
    ...(helmRelease && { helmRelease }),
    ...(delivery && { delivery }),
    tool: deliveryFacts?.application ?? deliveryFacts?.tool,
    ...(deliveryFacts?.subcharts && { hasSubcharts: true }),
    ...(deliveryFacts?.helmNamespace &&
      !deliveryFacts.tool && { helmNamespace: deliveryFacts.helmNamespace }),
    ...(here && followsGit && { gitSource: { here, argoCd } }),
    ...(storage && { storage }),
    ...(storage === "raft" &&
      (numberAt(statefulSet, "spec", "replicas") ?? 1) > 1 && { isRaftCluster: true }),
    ...((hasTls || tls) && { tls: tls ?? {} }),
    ...((await read(() => mixedTls(serverConfig))) && { hasMixedTls: true }),
    ...(seal && { seal }),
    ...(autoUnseal && { autoUnseal }),
    ...((await read(() => configBlocks(serverConfig, "initialize").length > 0)) && {
      hasInitializeBlocks: true,
    }),
    ...(keySecret && { keySecret }),
    ...(externalSecrets.length > 0 && { externalSecrets }),
    diagnosis,
    ...(migration && { migration }),
    ...(neighbours && { neighbours }),
  };
}

/** Returns a config that is sufficient to connect to the server and diagnose it, before a stack exists. */
function provisionalConfig(
  context: string,
  { namespace, release }: FoundServer,
  found: {
    readonly delivery: Delivery | undefined;
    readonly tls: Partial<TlsConfig> | undefined;
    readonly keySecret: LikelyKeySecret | undefined;
  },
): MigrationConfig {
  const { delivery, tls, keySecret } = found;
  const hasUnsealKeys = keySecret !== undefined && keySecret.unsealKeys.length > 0;
  return configSchema.parse({
    stage: "network",
    context,
    namespace,
    release,
    delivery: delivery ?? "external",
    tls,
    ...(hasUnsealKeys ? { keySecret: { name: keySecret.name } } : { unseal: "people" }),
  });
}

/** Returns the server's storage type, or undefined if that storage is not initialized and so holds no data. */
function initializedStorage(seal: SealStatus): string | undefined {
  return seal.initialized ? seal.storageType : undefined;
}

/** Returns the key Secret that the settings name, with those keys that exist. Without such settings, it is guessed. */
function keySecretOf(
  { keySecret, unseal, carry = "migrate" }: Partial<Settings>,
  secrets: readonly SecretNames[],
): LikelyKeySecret | undefined {
  if (keySecret === undefined) return likelyKeySecrets(secrets)[0];
  const { name, unsealKey, rootToken } = keySecret;
  // A migration method that starts with an empty store works only with that Secret, and may yet have to fill it.
  const exists = (key: string): boolean =>
    MIGRATION_METHODS[carry].startsEmpty ||
    secrets.some((one) => one.name === name && one.keys.includes(key));
  const keys = [unsealKey].flat();
  return {
    name,
    unsealKeys: unseal === "secret" && keys.every(exists) ? keys : [],
    ...(exists(rootToken) && { rootToken }),
  };
}

interface Examined extends Pick<Discovered, "tls" | "seal" | "autoUnseal" | "diagnosis"> {
  /** True if the configured CA cannot be read, or has not signed the server's certificate. */
  readonly isWrongCa: boolean;
}

/** Diagnoses the server with the first CA that fits its certificate, or with the configured one if none fits. */
async function diagnoseWithAnyCa(
  config: MigrationConfig,
  otherCas: readonly TlsConfig[],
  connect: Connect,
): Promise<Examined> {
  const first = await diagnoseServer(config, connect);
  if (!first.isWrongCa) return first;
  const { caFile: _ofWrongCa, ...kept } = config.tls ?? {};
  for (const ca of otherCas) {
    const other = await diagnoseServer({ ...config, tls: { ...kept, ...ca } }, connect);
    if (!other.isWrongCa) return other;
  }
  return first;
}

/**
 * Diagnoses the server. If the server's certificate does not include the pod's name, this function picks a
 * name from the certificate, and tries again.
 */
async function diagnoseServer(requested: MigrationConfig, connect: Connect): Promise<Examined> {
  const { facts, config } = await connect(requested, (access) =>
    readStatusFacts(requested, access, () => false),
  );
  const answer = facts.servers[`${config.release}-0`];
  const { tls } = requested;
  if (
    answer?.known === false &&
    answer.requestFailure?.kind === "certificate-name" &&
    tls?.serverName === undefined
  ) {
    const serverName = serverNameAmong(answer.requestFailure.dnsNames, config);
    if (tls !== undefined && serverName !== undefined)
      return diagnoseServer({ ...requested, tls: { ...tls, serverName } }, connect);
  }
  const failure = answer?.known === false ? answer.requestFailure?.kind : undefined;
  const autoUnseal = valueOr(facts.nextPod, undefined)?.autoUnseal;
  return {
    ...(tls && { tls }),
    ...(answer?.known === true && { seal: answer.value.seal }),
    ...(autoUnseal !== undefined && { autoUnseal }),
    diagnosis: diagnose(facts, config),
    isWrongCa: failure === "ca-unreadable" || failure === "certificate-untrusted",
  };
}
