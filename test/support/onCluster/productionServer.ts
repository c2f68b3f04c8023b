// Servers that stand for production, each in a namespace of its own on the throw-away cluster, with planted credentials.
import { randomBytes } from "node:crypto";
import type { KubeClient } from "../../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../../components/cluster/kubeObject.ts";
import { podsPath } from "../../../components/cluster/paths.ts";
import { sealStatusIfUp } from "../../../components/openbao/openBaoStatus.ts";
import { until } from "../../../components/run/until.ts";
import { kubeconfigPath } from "../../../rehearsal/cluster/layout.ts";
import { KEY_SECRET } from "../../../rehearsal/objects/names.ts";
import { collectionOf, setReclaimPolicy } from "../../../rehearsal/objects/namespaces.ts";
import { ignoreStatus } from "../../../rehearsal/objects/requests.ts";
import { ONE_KEY, type SourceSeal } from "../../../rehearsal/options/seal.ts";
import { baoSession } from "../../../rehearsal/source/baoSession.ts";
import { init, unsealAndWait } from "../../../rehearsal/source/initialise.ts";
import { PLATFORM_TREE, platformObjects } from "../../../rehearsal/source/platformFiles.ts";
import { secret } from "../../../rehearsal/source/sourceSecrets.ts";
import { isReady } from "../../../rehearsal/source/sourceServer.ts";
import { installCrds } from "../../../rehearsal/standins/crds/installCrds.ts";
import { startHelmController } from "../../../rehearsal/standins/helmController/start.ts";
import { toolPath } from "../../../rehearsal/tools/tools.ts";
import { openBaoInPod } from "../../../rehearsal/cluster/servers.ts";

export interface ProductionServer {
  /** The planted credential, the keys and the token. */
  readonly secrets: readonly string[];
}

export const ENTRIES = 60;
/** Disables the chart's ClusterRoleBinding, which has the same name as the rehearsal's in charts before 0.30.3. */
export const BESIDE_THE_REHEARSAL = { authDelegator: { enabled: false } };

/** The Flux source of the default rehearsal, with the UBI image. */
export async function fluxProduction(kube: KubeClient, namespace: string): Promise<ProductionServer> {
  const planted = await makeNamespace(kube, namespace);
  await installCrds(kube.config);
  const image = { repository: "openbao/openbao-ubi" };
  const values = { server: { ...BESIDE_THE_REHEARSAL, ...plantedValues(planted), image } };
  const objects = [
    secret(namespace, "company-ca", { "ca.crt": planted }),
    ...platformObjects(PLATFORM_TREE, { values }).slice(1),
  ];
  const controller = await startHelmController(kubeconfigPath(), { helm: toolPath("helm") });
  try {
    for (const one of objects) {
      const object = { ...one, metadata: { ...one.metadata, namespace } };
      await kube.create(collectionOf(object), object);
    }
    const server = await fillWithKeySecret(kube, namespace, planted);
    const isInstalled = (seen: unknown) => JSON.stringify(seen).includes("InstallSucceeded");
    await kube.waitFor(releasesIn(namespace), "openbao", isInstalled, {
      what: "the install",
      timeoutSeconds: 120,
    });
    return server;
  } finally {
    await controller.stop();
  }
}

/** Initialises and fills a new server, and stores its key and token in the Secret that the unseal hook reads. */
export async function fillWithKeySecret(
  kube: KubeClient,
  namespace: string,
  planted: string,
): Promise<ProductionServer> {
  const { shares, rootToken } = await fill(kube, { namespace, release: "openbao" }, ONE_KEY, planted);
  const keys = secret(namespace, KEY_SECRET.name, {
    [KEY_SECRET.unsealKey]: shares[0]!,
    [KEY_SECRET.rootToken]: rootToken,
  });
  await kube.create(collectionOf(keys), keys);
  return { secrets: [planted, rootToken, ...shares] };
}

/** Deletes the namespace, and does not wait until it is gone. */
export async function removeProduction(kube: KubeClient, namespace: string): Promise<void> {
  await ignoreStatus(
    404,
    kube.mergePatch(`${releasesIn(namespace)}/openbao`, { metadata: { finalizers: null } }),
  );
  await setReclaimPolicy(kube, namespace, "Delete");
  await ignoreStatus(404, kube.remove(`/api/v1/namespaces/${namespace}`));
}

function releasesIn(namespace: string): string {
  return `/apis/helm.toolkit.fluxcd.io/v2/namespaces/${namespace}/helmreleases`;
}

function plantedValues(planted: string): object {
  return {
    extraEnvironmentVars: { DATABASE_PASSWORD: planted },
    extraSecretEnvironmentVars: [{ envName: "CLOUD_KEY", secretName: "cloud", secretKey: "key" }],
    annotations: { "example.org/key": planted },
  };
}

/** @returns the planted credential */
async function makeNamespace(kube: KubeClient, name: string): Promise<string> {
  await kube.create<KubeObject>("/api/v1/namespaces", {
    apiVersion: "v1",
    kind: "Namespace",
    metadata: { name },
  });
  const planted = `planted${randomBytes(12).toString("hex")}`;
  const cloud = secret(name, "cloud", { key: planted });
  await kube.create(collectionOf(cloud), cloud);
  return planted;
}

/** Initialises and unseals a new server, and writes the secrets shop/db-N. */
export async function fill(
  kube: KubeClient,
  server: Parameters<typeof openBaoInPod>[1],
  seal: SourceSeal,
  planted: string,
) {
  const bao = openBaoInPod(kube, server, `${server.release}-0`);
  try {
    await until(`${bao.where} to answer`, 300, async () =>
      (await sealStatusIfUp(bao).catch(() => undefined)) === undefined
        ? { seen: "no answer" }
        : { value: true },
    );
    const given = await init(bao, seal);
    await unsealAndWait(bao, given.shares.slice(0, seal.threshold));
    const root = baoSession(bao, given.rootToken);
    await root.call("POST", "sys/mounts/shop", { type: "kv" });
    for (let n = 0; n < ENTRIES; n++) await root.call("POST", `shop/db-${n}`, { password: planted });
    await setReclaimPolicy(kube, server.namespace, "Retain");
    // The pod is Pending until its postStart hook has noticed that the server is unsealed.
    await kube.waitFor(podsPath(server.namespace), `${server.release}-0`, isReady, {
      what: `${bao.where} to be ready`,
      timeoutSeconds: 120,
    });
    return given;
  } finally {
    bao.close();
  }
}
