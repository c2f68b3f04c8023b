import { migrationMethod } from "../../config/migrationMethod.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import type { KubeReader } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { textAt } from "../../cluster/fields.ts";
import { shareNames, type KeySecretObject } from "../../openbao/keys/keySecret.ts";
import type { KeySecretView } from "../../openbao/keys/keySecretView.ts";
import { readPgpKeys } from "../../openbao/keys/pgpKeys.ts";
import { ServerConfigError } from "../../openbao/config/hclTokens.ts";
import { readSeal } from "../../steps/harden/wantedSeal.ts";
import { LandRefusal } from "../../run/landRefusal.ts";
import { effectiveValues, type Release } from "../../release/release.ts";
import { livePolicies } from "../../checkout/livePolicies.ts";
import { known, observe, valueOr, type Observed } from "./observed.ts";
import { readAccess } from "./cluster/readAccess.ts";
import { readArgo } from "../deliveries/argocd/readArgo.ts";
import { readAutoscalers } from "./raft/readAutoscalers.ts";
import { readCheckout, type CheckoutView, type LiveServer } from "./readCheckout.ts";
import { readAlertNameTaken, readMonitoring, readRuleSelections } from "./monitoring/readMonitoring.ts";
import { readSharing } from "./readSharing.ts";
import { readHelm } from "../deliveries/helm/readHelm.ts";
import { readDelivery } from "../../release/detectDelivery.ts";
import { readGitKey } from "./keys/readGitKey.ts";
import { readKeyCopies } from "../../openbao/keys/readKeyCopies.ts";
import { readVelero } from "./backup/readVelero.ts";
import { HELM_TIMEOUT_FACTOR, type Reader } from "./reader.ts";
import { remedyOf } from "../../config/remedy.ts";
import { readApplication } from "../deliveries/argocd/readApplication.ts";
import { deliveryOf } from "../../release/deliveryOf.ts";
import { sealCredentialProblem } from "../../openbao/config/literalCredentials.ts";
import { readFlux, pendingHelmRelease } from "../deliveries/flux/readFlux.ts";
import { CONFIG_KEY } from "../../chart/objects.ts";

/**
 * The timeout for the permission checks, as a multiple of the normal read timeout. If this program runs Helm
 * itself, there are about 65 requests, which can exceed the normal timeout on a busy machine.
 */
const PERMISSIONS_TIMEOUT_FACTOR = 4;

/** The raw objects of the namespace that this file shares with other readers. */
interface Raw {
  readonly releaseObject: Promise<Observed<Release | undefined>>;
  readonly secretObject: Promise<Observed<KeySecretObject | undefined>>;
  readonly configMap: Promise<Observed<KubeObject | undefined>>;
  readonly parts: { readonly keySecret: Promise<Observed<KeySecretView>> };
}

/**
 * Starts reading the server's surroundings: the other tools that write to the cluster, the user's
 * permissions, and the Git checkout.
 */
export function readRelatedObjects(reader: Reader, { releaseObject, secretObject, configMap, parts }: Raw) {
  const helmMs = HELM_TIMEOUT_FACTOR * reader.timeoutMs;
  const storage = releaseObject.then((seen) => valueOr(seen, undefined)?.helmRecord?.namespace);
  const values = releaseObject.then((seen) =>
    seen.known ? seen.value && effectiveValues(seen.value) : undefined,
  );
  return {
    ...readFlux(reader, releaseObject),
    delivery: reader.read("the tool that applies the chart", (kube) => readDelivery(kube, reader.config)),
    helm: reader.read(
      "the dry run of the Helm upgrade",
      (kube) => readHelm(kube, reader.config, helmMs),
      helmMs,
    ),
    access: reader.read(
      "the permissions of your Kubernetes user",
      async (kube) => readAccess(kube, reader.config, await pendingHelmRelease(releaseObject), await storage),
      PERMISSIONS_TIMEOUT_FACTOR * reader.timeoutMs,
    ),
    autoscalers: reader.read("the autoscalers", (kube) => readAutoscalers(kube, reader.config)),
    argo: reader.read("the Argo CD Applications", (kube) => readArgo(kube, reader.config)),
    application: reader.read("the server's Argo CD Application", (kube) =>
      readApplication(kube, reader.config),
    ),
    prometheusRules: reader.read("the PrometheusRules", (kube) => servesRules(kube, reader.config.namespace)),
    monitoring: readMonitoring(reader),
    isAlertNameTaken: readAlertNameTaken(reader),
    ruleSelections: readRuleSelections(reader),
    checkout: Promise.all([releaseObject, configMap]).then(async ([seen, map]) =>
      readGit(reader, {
        values: await values,
        referred: valueOr(seen, undefined)?.merged?.referred,
        config: textAt(valueOr(map, undefined), "data", CONFIG_KEY),
        readsSecrets: await mayReadSecrets(reader, valueOr(seen, undefined)),
      }),
    ),
    sharing: readSharing(reader, values),
    gitKey: readKeyInGit(reader, secretObject),
    pgpProblems: Promise.resolve(known(readPgpKeys(reader.config.harden?.shares?.pgpKeys ?? []).faults)),
    wantedSeal: observe("the files that the config key harden.seal names", reader.timeoutMs, () =>
      Promise.resolve(wantedSealView(reader.config)),
    ),
    keyCopies: secretObject.then((secret) => (secret.known ? readCopies(reader, secret.value) : secret)),
    velero: reader.read("Velero's Backups", (kube) => readVelero(kube, reader.config, parts.keySecret)),
  };
}

/** Returns true if variables from a Secret may have been substituted into the release's values. */
async function mayReadSecrets(reader: Reader, release: Release | undefined): Promise<boolean> {
  const substitution = deliveryOf(reader.config).landing?.substitution;
  if (reader.config.git === undefined || release === undefined || substitution === undefined) return false;
  const seen = await reader.read("the release's Kustomization", (kube) => substitution({ kube }, release));
  return !seen.known || seen.value.readsSecrets === true;
}

async function readGit(reader: Reader, server: LiveServer): Promise<Observed<CheckoutView | undefined>> {
  const { git } = reader.config;
  if (git === undefined) return known(undefined);
  const about = { ...reader.config, keepsStore: migrationMethod(reader.config).keepsStore };
  const { override } = deliveryOf(about);
  const values =
    override && (await reader.read("the server's Argo CD Application", (kube) => override.read(kube, about)));
  if (values?.known === false) return values;
  const live = { ...server, override: values?.value };
  if (git.networkPolicy === undefined)
    return observe("the Git checkout", reader.timeoutMs, () =>
      readCheckout(git, about, [], live, reader.timeoutMs),
    );
  return reader.read("the Git checkout and the network policies openbao-raft", async (kube) => {
    const seen = await livePolicies(kube, about).catch((error: unknown) => {
      if (error instanceof LandRefusal) return error;
      throw error;
    });
    const refused = seen instanceof LandRefusal ? { why: seen.message, remedy: remedyOf(seen) } : undefined;
    const policies = seen instanceof LandRefusal ? [] : seen;
    const view = await readCheckout(git, about, policies, live, reader.timeoutMs);
    return { ...view, ...(refused !== undefined && { refused }) };
  });
}

/** Facts about the new seal that the files of the config key harden.seal describe. */
export interface WantedSealView {
  /** What is wrong with the seal's files, if anything. */
  readonly fault?: string;
  readonly isPlugin?: boolean;
  /** Says where the seal's files have a literal credential, without quoting it. */
  readonly credential?: string;
}

function wantedSealView(config: MigrationConfig): WantedSealView {
  try {
    const wanted = readSeal(config);
    const credential = wanted && sealCredentialProblem(wanted);
    return { isPlugin: wanted?.seal?.plugin !== undefined, ...(credential !== undefined && { credential }) };
  } catch (error) {
    if (error instanceof ServerConfigError) return { fault: error.message };
    throw error;
  }
}

async function readCopies(reader: Reader, live: KeySecretObject | undefined) {
  const { git, keySecret, keyFile } = reader.config;
  if (git === undefined) return known(undefined);
  // With a key file, there may be no key Secret to compare a copy with.
  if (keyFile !== undefined && live === undefined) return known([]);
  const { checkout } = git;
  return observe("the Secrets in the Git checkout", reader.timeoutMs, () =>
    readKeyCopies({
      checkout,
      secretName: keySecret.name,
      unsealKeys: shareNames(keySecret),
      live,
      timeoutMs: reader.timeoutMs,
      ...(git.keySecret !== undefined && { judgedApart: git.keySecret }),
    }),
  );
}

/**
 * The timeout for reading the encrypted keys in Git, as a multiple of the normal read timeout. sops is
 * started up to three times.
 */
const SOPS_TIMEOUT_FACTOR = 4;

async function readKeyInGit(reader: Reader, secret: Promise<Observed<KeySecretObject | undefined>>) {
  if (reader.config.git?.keySecret === undefined) return known(undefined);
  const live = await secret;
  if (!live.known) return live;
  return observe("the encrypted key in the Git checkout", SOPS_TIMEOUT_FACTOR * reader.timeoutMs, () =>
    readGitKey(reader.config, live.value),
  );
}

async function servesRules(kube: KubeReader, namespace: string): Promise<boolean> {
  const path = `/apis/monitoring.coreos.com/v1/namespaces/${namespace}/prometheusrules`;
  return (await kube.find<KubeObject>(path, { limit: "1" })) !== undefined;
}
