// The remedies for a server's listeners.
import { posix } from "node:path";
import { setConfig } from "../../config/commands";
import type { MigrationConfig } from "../../config/configSchema";
import type { RemedyPart } from "../../config/remedy";
import { clean } from "../../text/text";
import { valueOr } from "../read/observed";
import type { StatusFacts } from "../read/readStatusFacts";

/**
 * Returns the remedy that configures the CA. It suggests the Secret with the listener's certificate, which contains
 * either the CA too, or the chain of a public CA. A key that the config names already is not suggested again.
 */
export function caRemedy({ statefulSet, nextPod }: StatusFacts, { tls }: MigrationConfig): RemedyPart[] {
  const certFile = valueOr(nextPod, undefined)?.certFile ?? "";
  const mounts = valueOr(statefulSet, undefined)?.mounts ?? [];
  const mount = mounts.find(({ kind, path }) => kind === "secret" && certFile.startsWith(`${path}/`));
  const ask =
    "Config keys tls.caSecret and tls.caKey have to name the Secret, and its key, with the CA that signed the server's certificate.";
  if (mount === undefined) return [ask];
  const offer = (text: string, key: string): RemedyPart[] =>
    tls?.caSecret === mount.name && tls.caKey === key
      ? []
      : [
          text,
          setConfig({ "tls.caSecret": mount.name, "tls.caKey": key, "tls.caFile": `${mount.path}/${key}` }),
        ];
  return [
    `${ask} The certificate itself is in Secret ${clean(mount.name)}.`,
    ...offer("If that Secret has the CA in key ca.crt, run:", "ca.crt"),
    ...offer(
      "If a public CA has issued the certificate, its own file contains the issuer, too. Then run:",
      posix.basename(certFile),
    ),
  ];
}
