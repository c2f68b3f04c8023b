// The address to which a standby redirects clients while it cannot forward their requests. Each server needs an address
// of its own. A Service's name would lead the client back to the same standby, over its open connection, and the Go
// client takes that second redirect for an empty, successful response.
import type { PeerCertificate } from "node:tls";
import { identityError } from "../../../cluster/certificateNames.ts";
import { clean } from "../../../text/text.ts";
import { kubectl } from "../../../config/commands.ts";
import type { MigrationConfig } from "../../../config/configSchema.ts";
import type { RemedyPart } from "../../../config/remedy.ts";
import { serverNameAmong } from "../../diagnosis/silentServer.ts";
import { serverValues } from "../shared/valuesRemedy.ts";
import { applyValues } from "../shared/remedyParts.ts";
import { headlessService } from "../../../chart/objects.ts";
import { VALUES } from "../../../chart/values.ts";

/** The chart defines this variable before BAO_API_ADDR, so Kubernetes expands it there. HOSTNAME comes too late. */
const POD_NAME = "$(BAO_K8S_POD_NAME)";

/**
 * Describes the host of an advertised address if the certificate does not cover it. A host that all servers share is
 * not judged, because it may belong to a proxy with another certificate.
 * @param names the certificate's subject alternative names, in the format of Node.js
 */
export function uncoveredHost(address: string, names: string, config: MigrationConfig): string | undefined {
  const host = /^https:\/\/\[?([^\]/:]+)/.exec(address)?.[1] ?? "";
  if (/\$\((?:POD|HOST)_IP\)/.test(host)) return "the leader's IP address";
  return host.includes(POD_NAME) ? uncoveredPod(host, names, config) : undefined;
}

/** Returns the remedy that makes the redirects work, on the servers if possible, and otherwise on the clients. */
export function advertiseCoveredName(config: MigrationConfig, names = ""): RemedyPart[] {
  const { release, namespace } = config;
  const dnsNames = [...names.matchAll(/(?:^|, )DNS:([-*.a-z0-9]+)(?=,|$)/g)].map(([, name = ""]) => name);
  // The pods' short names resolve only in their own namespace.
  const inNamespace = `${headlessService(release)}.${namespace}`;
  const covered = dnsNames
    .map((name) => name.replace(/^[^.]*/, POD_NAME))
    .filter((host) => `${host}.`.startsWith(`${POD_NAME}.${inNamespace}.`))
    .find((host) => uncoveredPod(host, names, config) === undefined);
  const host = covered ?? `${POD_NAME}.${inNamespace}.svc`;
  return [
    ...(covered === undefined
      ? [
          `Add the DNS name *.${inNamespace}.svc to the certificate. Once the pod has the new file, make the server load it:`,
          kubectl(["exec", `${release}-0`, "--", "sh", "-c", "kill -HUP $(pidof bao)"]),
          "Then let each server advertise its own name:",
        ]
      : ["Let each server advertise its own name, which the certificate covers:"]),
    ...serverValues(config, { [VALUES.apiAddr]: `https://${host}:8200` }),
    `${applyValues(config)} Do not restart the server. The migration does that, and until then check pod-revision reports the pending change.`,
    `Or change nothing here, and set BAO_TLS_SERVER_NAME=${serverNameAmong(dnsNames, config) ?? "A_NAME_IN_THE_CERTIFICATE"} in the environment of each Go client. Vault's client calls that variable VAULT_TLS_SERVER_NAME.`,
  ];
}

/** Returns the first pod's name of this form that the certificate does not cover. */
function uncoveredPod(
  host: string,
  names: string,
  { release, replicas }: MigrationConfig,
): string | undefined {
  const certificate = { subjectaltname: names } as PeerCertificate;
  const missing = Array.from({ length: replicas }, (_, n) =>
    host.replaceAll(POD_NAME, `${release}-${n}`),
  ).find((name) => identityError(name, certificate) !== undefined);
  return missing && clean(missing);
}
