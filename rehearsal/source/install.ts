import { createHash } from "node:crypto";
import { kubeClient, loadKubeConfig, type KubeClient } from "../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { removeFlux } from "./removeFlux.ts";
import { LOAD_NAMESPACE } from "../objects/clientObjects.ts";
import { removeApplications } from "./removeApplications.ts";
import { baoSession, type BaoSession } from "./baoSession.ts";
import {
  NAMESPACES,
  firstPod,
  KEY_SECRET,
  KEY_SERVER,
  PLATFORM_NAMES,
  type TOKENS,
} from "../objects/names.ts";
import type { SourceContent } from "./content.ts";
import { loadEngines, loadJwtAuth, loadTempNames } from "./loadEngines.ts";
import { loadKv, mountKv, writeOverLimit } from "./loadKv.ts";
import { loadIdentityTokens } from "./identityTokens.ts";
import { initialise, type InitReply, KEYS_PATH } from "./initialise.ts";
import { issuerRuns, startIssuer } from "./jwtIssuer.ts";
import { PLATFORM_TREE, platformObjects, sourceRelease, type SourceVariant } from "./platformFiles.ts";
import {
  setReclaimPolicy,
  collectionOf,
  OWN_LABELS,
  refuseForeign,
  removeNamespaces,
  SOURCE_NAMESPACE,
} from "../objects/namespaces.ts";
import { hasKeysOutside, ONE_KEY, sealText, hookOf } from "../options/seal.ts";
import { STAND_IN_CHARTS } from "./sourceChart.ts";
import { sealSecrets } from "./sourceSecrets.ts";
import { type ApplyChart, helmApplier, waitForPodReady, waitForServerAnswer } from "./sourceServer.ts";
import { connectToServer } from "../cluster/servers.ts";
import { tlsSecret } from "./sourceTls.ts";
import { documentedToken, keepRootToken, makeLoadNamespace, makeLoadToken } from "./tokens.ts";
import { shellInPod } from "./podShell.ts";
import { enableApiAuditDevice } from "./apiAuditDevice.ts";
import { firstDataVolume, writeUserFiles } from "./userFiles.ts";
import { upgradeSource } from "./upgradeSource.ts";
import { usesDelivery } from "../../components/config/deliveryConfig.ts";
import { storageName } from "../../components/sources/sourceKinds.ts";

/** The namespace annotation that records which content a completed installation loaded. */
const CONTENT_ANNOTATION = "openbao-raft-migration/content";
/** Every Kubernetes namespace that the installation of a source server may create. */
export const SOURCE_NAMESPACES = [SOURCE_NAMESPACE, LOAD_NAMESPACE, KEY_SERVER.namespace];

/**
 * Options for installing the source server. By default it is loaded with 1000 KV secrets generated from seed
 * "1".
 */
export interface SourceOptions extends SourceVariant, Partial<SourceContent> {
  /**
   * The OpenBao version that creates the storage. The server is then upgraded to the version in `openbao`. By
   * default there is no upgrade.
   */
  readonly madeBy?: string;
  /** Applies the chart if there is no HelmRelease. By default Helm installs this project's stand-in chart. */
  readonly apply?: ApplyChart;
  /**
   * Whether to add a secret that the old store accepts but that exceeds Raft's default maximum entry size
   * (F21). @default false
   */
  readonly overLimit?: boolean;
  /**
   * Whether to leave out the content that released versions of this tool refuse to migrate or lose: JWT auth,
   * names that end in ".temp", and the issuer of identity tokens. @default false
   */
  readonly forReleased?: boolean;
  /**
   * Whether to add the user's own files to the data volume, and an audit device that is enabled through the API.
   * Release 1.4.0 refuses such a volume. @default false
   */
  readonly untidy?: boolean;
  /** Additional Kubernetes objects that the user's Helm values refer to, such as Secrets. @default none */
  readonly objects?: readonly KubeObject[];
  /**
   * The kind of token to store in the key Secret: a root token, or a token with the documented policy.
   * @default "policy"
   */
  readonly token?: (typeof TOKENS)[number];
  /** Receives one progress line for each step. */
  readonly log: (line: string) => void;
  /** @default the kubeconfig's current context */
  readonly kube?: KubeClient;
  /**
   * Creates the objects of the sample GitOps repository in the cluster, including the namespace. By default
   * `installSource` applies them directly.
   */
  readonly place?: () => Promise<void>;
}

/** The keys of the source server that are not stored in any Secret of the cluster. */
export interface KeysOutside {
  /** The Shamir unseal key shares, if key holders or a key file keep them. */
  readonly shares: readonly string[];
  /** The recovery key shares, if the server uses auto-unseal. */
  readonly recovery: readonly string[];
  /** The OpenBao token for the migration, if there is no key Secret. */
  readonly token?: string;
}

/**
 * Installs the source server, which is the OpenBao that the rehearsal migrates. It is installed as users
 * install it, through the HelmRelease of the sample GitOps repository, then initialised and loaded with test
 * data. An existing source with the same settings is reused, whichever stage of the migration it has reached.
 * An incomplete source is removed first.
 * @throws Error if the namespace was not created by the rehearsal, or if a step times out
 */
export async function installSource(options: SourceOptions): Promise<KeysOutside> {
  const { keys = 1000, seed = "1", namespaces = NAMESPACES, overLimit = false, log, madeBy } = options;
  const { apply = helmApplier(STAND_IN_CHARTS), seal = ONE_KEY, names = PLATFORM_NAMES } = options;
  const areKeysOutside = hasKeysOutside(seal);
  const kube = options.kube ?? kubeClient(loadKubeConfig());
  const content = [
    `seed ${seed}, ${keys} keys, ${namespaces} namespaces`,
    ...(overLimit ? ["one over Raft's limit"] : []),
    ...(options.forReleased === true ? ["for a released version"] : []),
    ...(options.untidy === true ? ["untidy"] : []),
    ...describeVariant(options),
    ...(madeBy === undefined ? [] : [`made by ${madeBy}`]),
  ].join(", ");
  const namespace = await refuseForeign(kube, SOURCE_NAMESPACE);
  // A source server whose key shares are in no Secret cannot be reused, because only the earlier run knew
  // them.
  if (!areKeysOutside && namespace?.metadata?.annotations?.[CONTENT_ANNOTATION] === content) {
    log(`the source server already exists (${content}), and is reused`);
    return { shares: [], recovery: [] };
  }
  if (namespace !== undefined)
    log("removing the existing source server, which is incomplete or cannot be reused");
  await removeNamespaces(kube, SOURCE_NAMESPACES);
  const tls = options.tls === true ? await tlsSecret(SOURCE_NAMESPACE, names) : undefined;
  const first = { ...options, ...(madeBy !== undefined && { openbao: madeBy }) };
  await makeLoadNamespace(kube);
  const { issuer, ca } = await startIssuer(kube);
  const secrets = [
    ca,
    ...(await sealSecrets(kube, seal, first.openbao)),
    ...(tls === undefined ? [] : [tls]),
    ...(options.objects ?? []),
  ];
  if (options.place === undefined) {
    await applyObjects(kube, first, secrets, log);
    if (!usesDelivery("flux", options)) await apply(first);
  } else {
    await options.place();
    for (const object of secrets) await kube.create(collectionOf(object), object);
  }
  const reach = { names, tls: options.tls };
  await waitForServerAnswer(kube, reach);
  await issuerRuns(kube);
  await setReclaimPolicy(kube, SOURCE_NAMESPACE, "Retain");
  log(`${firstPod(names)} answers, and is not initialised`);
  const all = { seed, keys, namespaces };
  const bao = connectToServer(kube, reach);
  let given: InitReply;
  let token: string;
  try {
    given = await initialise(kube, bao, seal);
    log(
      `initialised and unsealed; ${areKeysOutside ? `${seal.kind === "file" ? "a file on this machine has" : "the key holders have"} the key shares` : `its keys are in Secret ${KEY_SECRET.name}`}`,
    );
    const root = baoSession(bao, given.rootToken);
    // The store is copied while it is small, so that a rehearsal with many secrets needs no larger volume.
    if (options.untidy === true) await writeUserFiles(await firstDataVolume(kube, names));
    await loadContent(root, all, log);
    if (options.forReleased !== true) {
      await loadJwtAuth(root, issuer);
      await loadTempNames(root, seed);
      await loadIdentityTokens(root, all);
    }
    if (overLimit) await writeOverLimit(root, seed);
    if (options.untidy === true) await enableApiAuditDevice(kube, names, root);
    await makeLoadToken(kube, root, tls?.stringData["ca.crt"]);
    await keepRootToken(kube, given.rootToken);
    token =
      options.token === "root"
        ? given.rootToken
        : await documentedToken(shellInPod(kube, names), given.rootToken);
  } finally {
    bao.close();
  }
  if (!areKeysOutside) await kube.mergePatch(KEYS_PATH, { stringData: { [KEY_SECRET.rootToken]: token } });
  if (madeBy !== undefined) {
    const shares = hookOf(options) === "none" ? given.shares.slice(0, seal.threshold) : [];
    await upgradeSource(kube, { reach, apply, variant: options, content: all, shares, log });
  }
  await waitForPodReady(kube, names);
  await kube.mergePatch(`/api/v1/namespaces/${SOURCE_NAMESPACE}`, {
    metadata: { annotations: { [CONTENT_ANNOTATION]: content } },
  });
  log(`the source server is ready: ${content}`);
  return {
    shares: areKeysOutside ? given.shares : [],
    recovery: given.recovery,
    ...(areKeysOutside && { token }),
  };
}

/**
 * Removes the source server, the client load, their volumes and the Flux objects that manage them, and waits
 * until all are gone.
 * @throws Error, before any change, if the rehearsal did not create one of the namespaces
 */
export async function removeSource(options: { readonly kube?: KubeClient } = {}): Promise<void> {
  const kube = options.kube ?? kubeClient(loadKubeConfig());
  for (const name of SOURCE_NAMESPACES) await refuseForeign(kube, name);
  await removeFlux(kube);
  await removeApplications(kube);
  await removeNamespaces(kube, SOURCE_NAMESPACES);
}

function describeVariant(variant: SourceOptions): string[] {
  const { storage, mode, seal, hook, token, elsewhere, around, tls, smallVolumes, randomIds } = variant;
  const { openbao, chart, values, probe, names = PLATFORM_NAMES } = variant;
  return [
    ...(storage === undefined || storage === "file" ? [] : [`on ${storageName(storage)}`]),
    ...(mode === undefined ? [] : [`mode ${mode}`]),
    ...(seal === undefined ? [] : [`seal ${sealText(seal)}`]),
    ...(hook === undefined ? [] : [`hook ${hook}`]),
    ...(token === "root" ? ["a root token"] : []),
    ...(usesDelivery("flux", variant) ? [] : [`delivery ${variant.delivery}`]),
    ...(names.helm === PLATFORM_NAMES.helm ? [] : [`release ${names.helm}`]),
    ...(probe === "exec" ? ["the chart's default probe"] : []),
    ...(elsewhere === true ? ["from flux-system"] : []),
    ...(around === true ? ["by a chart around it"] : []),
    ...(tls === true ? ["with TLS"] : []),
    ...(smallVolumes === true ? ["small volumes"] : []),
    ...(randomIds === true ? ["random node ids"] : []),
    ...(openbao === undefined ? [] : [`OpenBao ${openbao}`]),
    ...(chart === undefined ? [] : [`chart ${chart}`]),
    ...(variant.like === undefined ? [] : [`like another server (${digestOf(variant.like)})`]),
    ...(values === undefined ? [] : [`values ${JSON.stringify(values)}`]),
  ];
}

function digestOf(values: object): string {
  return createHash("sha256").update(JSON.stringify(values)).digest("hex").slice(0, 8);
}

async function applyObjects(
  kube: KubeClient,
  variant: SourceVariant,
  secrets: readonly KubeObject[],
  log: (line: string) => void,
): Promise<void> {
  const [namespace, ...rest] = platformObjects(PLATFORM_TREE, variant);
  const labels = { ...namespace!.metadata?.labels, ...OWN_LABELS };
  const home: KubeObject = {
    apiVersion: "v1",
    kind: "Namespace",
    metadata: { name: sourceRelease(variant).namespace, labels: OWN_LABELS },
  };
  const all: KubeObject[] = [
    { ...namespace, metadata: { ...namespace!.metadata, labels } },
    ...(variant.elsewhere === true ? [home] : []),
    ...secrets,
    ...rest,
  ];
  // The objects stand for those of a user, so the program's own field manager must not create them.
  for (const object of all)
    await kube.create(collectionOf(object), object, { fieldManager: "kubectl-create" });
  log(`applied ${all.map(({ kind, metadata }) => `${kind}/${metadata?.name}`).join(", ")}`);
}

async function loadContent(
  root: BaoSession,
  content: SourceContent,
  log: (line: string) => void,
): Promise<void> {
  const started = Date.now();
  const { keys } = content;
  await mountKv(root, content);
  const step = Math.max(1, Math.ceil(keys / 5));
  const requests = await loadKv(root, content, (done) => {
    if (done % step === 0 && done < keys) log(`loaded ${done} of ${keys} KV secrets`);
  });
  await loadEngines(root, content);
  const seconds = ((Date.now() - started) / 1000).toFixed(1);
  log(
    `loaded ${keys} KV secrets with ${requests} writes, and policies, auth, transit, pki, identity, tokens in ${seconds} s`,
  );
}
