// The options with which `bao` verifies the certificate of the server in its own pod.
import { posix } from "node:path";
import type { V1PodSpec } from "@kubernetes/client-node";
import { serverContainer } from "../cluster/serverContainer.ts";
import { kubectl, type Command } from "../config/commands.ts";
import { tlsSchema, type TlsConfig } from "../config/platformConfig.ts";
import { expectedServerName, type TrustedServer } from "./podTrust.ts";

/**
 * Returns the options of `bao` for the listener on loopback. Few certificates are valid for that address, so the options
 * name the host that this program verifies, too. Verification is skipped only if there is no CA file.
 * @param caFile the path of the CA certificate in the server's container
 */
export function tlsOptions(
  { release, tls }: TrustedServer,
  pod: string,
  caFile: string | undefined,
): string[] {
  if (tls === undefined) return [];
  if (caFile === undefined) return ["-tls-skip-verify"];
  return [`-ca-cert=${caFile}`, `-tls-server-name=${expectedServerName(release, tls, pod)}`];
}

/**
 * Returns the command that runs `bao` in the pod of a server. The chart sets BAO_ADDR there, but no CA. The pod may not
 * exist yet, so the CA file is taken from the config. The check join-ca tests that it is mounted.
 */
export function baoInPod(server: TrustedServer, pod: string, ...args: readonly string[]): Command {
  return kubectl(["exec", "-it", pod, "--", "bao", ...args, ...tlsOptions(server, pod, server.tls?.caFile)]);
}

/**
 * Returns the path at which the server's container has the CA of `tls.caSecret`. A file from anywhere else is not used,
 * not even `tls.caFile`: this program has verified the server only with that Secret, and a command that fails would
 * prolong an outage.
 */
export function mountedCaFile(
  pod: V1PodSpec | undefined,
  { caSecret, caKey }: TlsConfig,
): string | undefined {
  const files = (serverContainer(pod?.containers)?.volumeMounts ?? []).flatMap((mount) => {
    const secret = pod?.volumes?.find(({ name }) => name === mount.name)?.secret;
    if (secret?.secretName !== caSecret || mount.subPathExpr) return [];
    const file = secret.items?.length ? secret.items.find(({ key }) => key === caKey)?.path : caKey;
    if (file === undefined) return [];
    if (!mount.subPath) return posix.join(mount.mountPath, file);
    return mount.subPath === file ? mount.mountPath : [];
  });
  return files.find((file) => tlsSchema.shape.caFile.safeParse(file).success);
}
