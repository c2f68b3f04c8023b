// Finds the keys of Secrets with which the listener's certificate may be verifiable. It sees no value of a Secret.
import type { V1PodSpec, V1StatefulSet } from "@kubernetes/client-node";
import { posix } from "node:path";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { tlsSchema, type TlsConfig } from "../../config/platformConfig.ts";
import type { SecretNames } from "../../gate/read/server/findServers.ts";
import type { ListenerTls } from "../../openbao/config/serverConfig.ts";
import { mountedCaFile } from "../../openbao/tlsOptions.ts";

const CA_KEY = /(?:^|[-_.])ca(?:[-_.]|$)/;

/**
 * Returns the candidates among the Secrets that the server mounts, the best one first. Keys that are named like a CA
 * come first, and among them those beside a private key. The listener's own certificate file comes last: a public CA
 * hands out no CA file, but that file contains the certificate of the issuer.
 */
export function caCandidates(
  statefulSet: KubeObject,
  secrets: readonly SecretNames[],
  { certFile, keyFile }: ListenerTls,
): TlsConfig[] {
  const pod = (statefulSet as V1StatefulSet).spec?.template.spec;
  const hasKey = ({ keys }: SecretNames): number => Number(keys.some((key) => key.endsWith(".key")));
  const all = secrets
    .filter(({ name }) => pod?.volumes?.some(({ secret }) => secret?.secretName === name))
    .sort((a, b) => hasKey(b) - hasKey(a))
    .flatMap(({ name, keys }) => keys.map((caKey) => withFile(pod, { caSecret: name, caKey })))
    .filter((one) => tlsSchema.safeParse(one).success);
  const isFile = ({ caFile }: TlsConfig, file: string | undefined): boolean =>
    file !== undefined && caFile === posix.normalize(file);
  return [
    ...all.filter(({ caKey }) => CA_KEY.test(caKey) && !caKey.includes("key")),
    // The probe pods mount the CA, so a file that also contains the private key must not serve as one.
    ...all.filter((one) => isFile(one, certFile) && !isFile(one, keyFile)),
  ];
}

/** Adds the path of the file in the server's container, which the followers need to join. */
function withFile(pod: V1PodSpec | undefined, ca: TlsConfig): TlsConfig {
  const caFile = mountedCaFile(pod, ca);
  return { ...ca, ...(caFile !== undefined && { caFile }) };
}
