import { createHash } from "node:crypto";
import { kubeClient, loadKubeConfig, type KubeClient } from "../../components/cluster/kubeClient";
import type { KubeObject } from "../../components/cluster/kubeObject";
import { deliveryInfo } from "../../components/release/deliveryInfo";
import { removeFlux } from "./removeFlux";
import { LOAD_NAMESPACE } from "../objects/clientObjects";
import { removeApplication } from "../standins/argoCd/argoCd";
import { baoSession, type BaoSession } from "./baoSession";
import { NAMESPACES, firstPod, KEY_SECRET, KEY_SERVER, PLATFORM_NAMES, type TOKENS } from "../objects/names";
import type { SourceContent } from "./content";
import { loadEngines, loadJwtAuth, loadTempNames } from "./loadEngines";
import { loadKv, mountKv, writeOverLimit } from "./loadKv";
import { initialise, type InitReply, KEYS_PATH } from "./initialise";
import { issuerRuns, startIssuer } from "./jwtIssuer";
import { PLATFORM_TREE, platformObjects, sourceRelease, type SourceVariant } from "./platformFiles";
import {
  reclaimVolumes,
  collectionOf,
  OWNED_LABEL,
  refuseForeign,
  removeNamespaces,
  SOURCE_NAMESPACE,
} from "../objects/namespaces";
import { ONE_KEY, sealText, hookOf } from "../options/seal";
import { STAND_IN_CHARTS } from "./sourceChart";
import { sealSecrets } from "./sourceSecrets";
import { type ApplyChart, byHelm, podReady, serverAnswers } from "./sourceServer";
import { serverIn } from "../cluster/servers";
import { tlsSecret } from "./sourceTls";
import { documentedToken, keepRootToken, makeLoadNamespace, makeLoadToken, shellInPod } from "./tokens";
import { upgradeSource } from "./upgradeSource";

/** Says which content a finished install loaded. */
const CONTENT_ANNOTATION = "openbao-raft-migration/content";
/** All that a source may have. */
export const SOURCE_NAMESPACES = [SOURCE_NAMESPACE, LOAD_NAMESPACE, KEY_SERVER.namespace];

/** By default 1000 KV entries of seed "1". */
export interface SourceOptions extends SourceVariant, Partial<SourceContent> {
  /** Version of the OpenBao that makes the store, before that of the variant takes it over. @default the same */
  readonly madeBy?: string;
  /** Who applies the chart where no HelmRelease does. @default Helm, with the chart of this project */
  readonly apply?: ApplyChart;
  /** One more secret, which is larger than a Raft entry may be by default (F21); file storage takes it. @default false */
  readonly overLimit?: boolean;
  /** Without what the released versions refuse to move: JWT auth, and names that end in ".temp". @default false */
  readonly forReleased?: boolean;
  /** Objects of the user's own that the values name, such as Secrets. @default none */
  readonly objects?: readonly KubeObject[];
  /** Rights of the token in the key Secret. @default "policy" */
  readonly token?: (typeof TOKENS)[number];
  /** Gets one line for each step. */
  readonly log: (line: string) => void;
  /** @default the kubeconfig's current context */
  readonly kube?: KubeClient;
  /** Brings the platform's objects into the cluster, the namespace with them. @default they are applied from here */
  readonly place?: () => Promise<void>;
}

/** Keys of a source that no Secret of the cluster has. */
export interface KeysOutside {
  /** Shamir's key shares, where people have them. */
  readonly shares: readonly string[];
  /** Shares of the recovery key, which auto-unseal has. */
  readonly recovery: readonly string[];
  /** The program's token, where there is no key Secret. */
  readonly token?: string;
}

/**
 * Installs OpenBao as users have it, through the platform's HelmRelease, initialises it and loads its content. A source
 * of the same seed and size is left as it is, whatever stage of the move it is in; one that was left half-made is
 * removed first.
 * @throws Error when the namespace is not the rehearsal's, or a step does not finish in its time.
 */
export async function installSource(options: SourceOptions): Promise<KeysOutside> {
  const { keys = 1000, seed = "1", namespaces = NAMESPACES, overLimit = false, log, madeBy } = options;
  const { apply = byHelm(STAND_IN_CHARTS), seal = ONE_KEY, names = PLATFORM_NAMES } = options;
  const isWithKeyHolders = seal.kind === "people";
  const kube = options.kube ?? kubeClient(loadKubeConfig());
  const content = [
    `seed ${seed}, ${keys} keys, ${namespaces} namespaces`,
    ...(overLimit ? ["one over Raft's limit"] : []),
    ...(options.forReleased === true ? ["for a released version"] : []),
    ...variantWords(options),
    ...(madeBy === undefined ? [] : [`made by ${madeBy}`]),
  ].join(", ");
  const namespace = await refuseForeign(kube, SOURCE_NAMESPACE);
  // The shares of an earlier run were in its memory alone.
  if (!isWithKeyHolders && namespace?.metadata?.annotations?.[CONTENT_ANNOTATION] === content) {
    log(`the source is there already (${content}): used as it is`);
    return { shares: [], recovery: [] };
  }
  if (namespace !== undefined) log("a source of other content, or half a one, is there: removing it");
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
    if (!deliveryInfo(options).hasHelmRelease) await apply(first);
  } else {
    await options.place();
    for (const object of secrets) await kube.create(collectionOf(object), object);
  }
  const reach = { names, tls: options.tls };
  await serverAnswers(kube, reach);
  await issuerRuns(kube);
  await reclaimVolumes(kube, SOURCE_NAMESPACE, "Retain");
  log(`${firstPod(names)} answers, and is not initialised`);
  const all = { seed, keys, namespaces };
  const bao = serverIn(kube, reach);
  let given: InitReply;
  let token: string;
  try {
    given = await initialise(kube, bao, seal);
    log(
      `initialised and unsealed; ${isWithKeyHolders ? "people have the keys" : `its keys are in Secret ${KEY_SECRET.name}`}`,
    );
    const root = baoSession(bao, given.rootToken);
    await loadContent(root, all, log);
    if (options.forReleased !== true) {
      await loadJwtAuth(root, issuer);
      await loadTempNames(root, seed);
    }
    if (overLimit) await writeOverLimit(root, seed);
    await makeLoadToken(kube, root, tls?.stringData["ca.crt"]);
    await keepRootToken(kube, given.rootToken);
    token =
      options.token === "root"
        ? given.rootToken
        : await documentedToken(shellInPod(kube, names), given.rootToken);
  } finally {
    bao.close();
  }
  if (!isWithKeyHolders) await kube.mergePatch(KEYS_PATH, { stringData: { [KEY_SECRET.rootToken]: token } });
  if (madeBy !== undefined) {
    const shares = hookOf(options) === "none" ? given.shares.slice(0, seal.threshold) : [];
    await upgradeSource(kube, { reach, apply, variant: options, content: all, shares, log });
  }
  await podReady(kube, names);
  await kube.mergePatch(`/api/v1/namespaces/${SOURCE_NAMESPACE}`, {
    metadata: { annotations: { [CONTENT_ANNOTATION]: content } },
  });
  log(`the source is complete: ${content}`);
  return {
    shares: isWithKeyHolders ? given.shares : [],
    recovery: given.recovery,
    ...(isWithKeyHolders && { token }),
  };
}

/** Removes the source, the client load and their volumes, and Flux's objects above them; waits until they are gone. */
export async function removeSource(options: { readonly kube?: KubeClient } = {}): Promise<void> {
  const kube = options.kube ?? kubeClient(loadKubeConfig());
  await removeFlux(kube);
  await removeApplication(kube);
  await removeNamespaces(kube, SOURCE_NAMESPACES);
}

function variantWords(variant: SourceOptions): string[] {
  const { storage, seal, hook, token, elsewhere, around, tls, smallVolumes, randomIds } = variant;
  const { openbao, chart, values, probe, names = PLATFORM_NAMES } = variant;
  return [
    ...(storage === "raft" ? ["on Raft"] : []),
    ...(seal === undefined ? [] : [`seal ${sealText(seal)}`]),
    ...(hook === undefined ? [] : [`hook ${hook}`]),
    ...(token === "root" ? ["a root token"] : []),
    ...(deliveryInfo(variant).hasHelmRelease ? [] : ["by Helm"]),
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
  const labels = { ...namespace!.metadata?.labels, [OWNED_LABEL]: "true" };
  const home: KubeObject = {
    apiVersion: "v1",
    kind: "Namespace",
    metadata: { name: sourceRelease(variant).namespace, labels: { [OWNED_LABEL]: "true" } },
  };
  const all: KubeObject[] = [
    { ...namespace, metadata: { ...namespace!.metadata, labels } },
    ...(variant.elsewhere === true ? [home] : []),
    ...secrets,
    ...rest,
  ];
  for (const object of all) await kube.create(collectionOf(object), object);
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
    if (done % step === 0 && done < keys) log(`loaded ${done} of ${keys} KV entries`);
  });
  await loadEngines(root, content);
  const seconds = ((Date.now() - started) / 1000).toFixed(1);
  log(
    `loaded ${keys} KV entries by ${requests} writes, and policies, auth, transit, pki, identity, tokens in ${seconds} s`,
  );
}
