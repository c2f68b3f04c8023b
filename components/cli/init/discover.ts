// What `init` can see of a server. It only reads, and keeps no value of a Secret.
import type { V1StatefulSet } from "@kubernetes/client-node";
import { posix } from "node:path";
import { listAt, textAt } from "../../cluster/fields";
import type { KubeClient } from "../../cluster/kubeClient";
import type { KubeObject } from "../../cluster/kubeObject";
import { statefulSetsPath } from "../../cluster/paths";
import { serverContainer } from "../../cluster/serverContainer";
import type { Delivery } from "../../config/deliveryConfig";
import { tlsSchema, type TlsConfig } from "../../config/platformConfig";
import {
  likelyKeySecrets,
  listSecretNames,
  type FoundServer,
  type LikelyKeySecret,
  type SecretNames,
} from "../../gate/read/findServers";
import { observe, valueOr } from "../../gate/read/observed";
import { listenerTls, sourceStorage } from "../../openbao/config/serverConfig";
import type { OpenBao } from "../../openbao/openBaoClient";
import { openBaoInPod, sealStatus, type SealStatus } from "../../openbao/openBaoStatus";
import type { TrustedServer } from "../../openbao/podTrust";
import { renderedConfig } from "../../release/external/liveRelease";
import { helmOwnerOf } from "../../release/helm/helmName";
import { readDelivery } from "../../release/seenDelivery";

const READ_MS = 5_000;

type Ca = Pick<TlsConfig, "caSecret" | "caKey" | "caFile">;

export interface Discovered extends FoundServer {
  readonly context: string;
  /** The name that people know: Helm's, where the StatefulSet has another. */
  readonly helmRelease?: string;
  /** Undefined where it cannot be told. */
  readonly delivery?: Delivery;
  readonly storage?: string;
  /** Present if the listener has TLS; empty if no Secret with its CA was found. */
  readonly tls?: Partial<Ca>;
  /** Undefined if the server did not answer. */
  readonly seal?: SealStatus;
  readonly keySecret?: LikelyKeySecret;
}

/** @param connect reaches the first server's API; tests bring their own */
export async function discover(
  kube: KubeClient,
  context: string,
  server: FoundServer,
  connect = (trusted: TrustedServer): OpenBao => openBaoInPod(kube, trusted, `${server.release}-0`),
): Promise<Discovered> {
  const { namespace, release } = server;
  // What cannot be read or understood is the gate's to explain.
  const read = async <T>(work: () => T | Promise<T>) =>
    valueOr(await observe("", READ_MS, async () => work()), undefined);
  const [set, text = "", secrets = [], seen] = await Promise.all([
    kube.get<KubeObject>(`${statefulSetsPath(namespace)}/${release}`),
    read(async () =>
      renderedConfig(await kube.get(`/api/v1/namespaces/${namespace}/configmaps/${release}-config`)),
    ),
    read(() => listSecretNames(kube, namespace)),
    read(() => readDelivery(kube, { ...server, delivery: "helm" })),
  ]);
  const storage = await read(() => sourceStorage(text).type);
  const hasTls = await read(() => listenerTls(text).enabled);
  const ca = hasTls === true ? caOf(set, secrets) : undefined;
  const bao = connect({ ...server, ...(ca && { tls: ca }) });
  const seal = await read(() => sealStatus(bao)).finally(() => bao.close());
  const delivery = seen?.flux ? "flux" : seen?.tool ? "external" : seen?.helm ? "helm" : undefined;
  const [keySecret] = likelyKeySecrets(secrets);
  const helmRelease = helmOwnerOf(set);
  return {
    ...server,
    context,
    ...(helmRelease && { helmRelease }),
    ...(delivery && { delivery }),
    ...(storage && { storage }),
    ...(hasTls === true && { tls: ca ?? {} }),
    ...(seal && { seal }),
    ...(keySecret && { keySecret }),
  };
}

/** A Secret that the server mounts, with a key that is named like a CA; one beside a private key comes first. */
function caOf(set: KubeObject, secrets: readonly SecretNames[]): Ca | undefined {
  const mounted = listAt(set, "spec", "template", "spec", "volumes").map((one) =>
    textAt(one, "secret", "secretName"),
  );
  const hasKey = ({ keys }: SecretNames) => Number(keys.some((key) => key.endsWith(".key")));
  const isCa = (key: string) => /(?:^|[-_.])ca(?:[-_.]|$)/.test(key) && !key.includes("key");
  return secrets
    .filter(({ name }) => mounted.includes(name))
    .sort((a, b) => hasKey(b) - hasKey(a))
    .flatMap(({ name, keys }) => keys.filter(isCa).map((caKey) => ({ caSecret: name, caKey })))
    .map((ca) => ({ ...ca, ...caFileOf(set, ca) }))[0];
}

/** The followers need the CA as a file. Its path is plain to see where the server mounts the whole Secret. */
function caFileOf(set: KubeObject, { caSecret, caKey }: Ca): Pick<Ca, "caFile"> {
  const pod = (set as V1StatefulSet).spec?.template.spec;
  const volume = pod?.volumes?.find(
    ({ secret }) => secret?.secretName === caSecret && secret.items === undefined,
  );
  const mount = serverContainer(pod?.containers)?.volumeMounts?.find(
    ({ name, subPath, subPathExpr }) => name === volume?.name && !subPath && !subPathExpr,
  );
  const caFile = mount && posix.join(mount.mountPath, caKey);
  return caFile !== undefined && tlsSchema.shape.caFile.safeParse(caFile).success ? { caFile } : {};
}
