import type { TlsConfig } from "../config/platformConfig.ts";
import type { KubeReader } from "../cluster/kubeClient.ts";
import type { KubeObject } from "../cluster/kubeObject.ts";
import type { PodTls } from "../cluster/podSocket.ts";
import { headlessService } from "../chart/objects.ts";

/** The settings that are needed to verify the certificate of a server pod. */
export interface TrustedServer {
  readonly namespace: string;
  readonly release: string;
  readonly tls?: TlsConfig | undefined;
}

/**
 * Returns a function that provides the TLS settings for connecting to a pod. The certificate is verified
 * against the CA in the configured Secret, and by default against the pod's host name, which retry_join also
 * uses. Returns undefined for a listener without TLS. Verification cannot be turned off (hazard F61).
 */
export function podTrust(
  kube: KubeReader,
  { namespace, release, tls }: TrustedServer,
  pod: string,
): (() => Promise<PodTls>) | undefined {
  if (tls === undefined) return undefined;
  const servername = expectedServerName(release, tls, pod);
  let ca: Promise<string> | undefined;
  return async () => {
    // Read the CA once for all connections. A failed read is not cached, so the next connection tries again.
    ca ??= readCa(kube, namespace, tls);
    try {
      return { ca: await ca, servername };
    } catch (error) {
      ca = undefined;
      throw error;
    }
  };
}

/** Returns the host name that the certificate of a server pod must be valid for. */
export function expectedServerName(release: string, { serverName }: TlsConfig, pod: string): string {
  return serverName ?? `${pod}.${headlessService(release)}`;
}

/** Thrown when the configured CA Secret has no certificate under the configured key. */
export class NoCaCertificate extends Error {
  override readonly name = "NoCaCertificate";
}

/** @throws KubeError if the Secret cannot be read; NoCaCertificate if it has no certificate. */
async function readCa(kube: KubeReader, namespace: string, tls: TlsConfig): Promise<string> {
  type Secret = KubeObject & { data?: Record<string, string> };
  const secret = await kube.get<Secret>(`/api/v1/namespaces/${namespace}/secrets/${tls.caSecret}`);
  const text = Buffer.from(secret.data?.[tls.caKey] ?? "", "base64").toString("utf8");
  if (text.includes("-----BEGIN CERTIFICATE-----")) return text;
  throw new NoCaCertificate(
    `key "${tls.caKey}" of Secret ${namespace}/${tls.caSecret} contains no certificate, expected the CA of the listener as PEM; set "openbao-migration:tls" [F61]`,
  );
}
