// The remedies for a server's listeners that the diagnosis and the checks share, so that they cannot contradict each other.
import { posix } from "node:path";
import { VALUES } from "../../chart/values.ts";
import { kubectl, own, removeConfig, setConfig } from "../../config/commands.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import type { RemedyPart } from "../../config/remedy.ts";
import type { MixedTls } from "../../openbao/config/forwardedListener.ts";
import { deliveryOf } from "../../release/deliveryOf.ts";
import { clean } from "../../text/text.ts";
import { valueOr } from "../read/observed.ts";
import type { StatusFacts } from "../read/readStatusFacts.ts";
import { mayReplace } from "./replacePod.ts";

export function describeMixedTls({ loopback, other, loopbackHasTls }: MixedTls): string {
  const [first, second] = loopbackHasTls ? ["uses TLS", "does not"] : ["has no TLS", "has"];
  return `the loopback listener on ${loopback} ${first}, but the other listener on ${other} ${second}. This program connects to the first and the followers to the second, and the config key tls applies to both`;
}

/**
 * Returns the steps that give both listeners the TLS settings that clients use today, and the steps for one server.
 * @param restart the instructions to restart and unseal the server, which need the config key tls to be right already
 */
export function mixedTlsRemedy(
  { loopback, loopbackHasTls }: MixedTls,
  facts: Pick<StatusFacts, "statefulSet" | "nextPod">,
  config: MigrationConfig,
  restart: readonly RemedyPart[],
): RemedyPart[] {
  const matchTls = (hasTls: boolean, lead: string): RemedyPart[] => {
    if (hasTls === (config.tls !== undefined)) return [];
    return hasTls
      ? [`${lead} set the config key tls.`, ...caRemedy(facts, config)]
      : [`${lead} remove the config key tls:`, removeConfig("tls")];
  };
  const scheme = loopbackHasTls ? "http" : "https";
  return [
    `In the server config, give the listener on ${loopback} the TLS settings of the other listener. Probes and sidecars that use it then need ${scheme}. Set ${VALUES.tlsDisable} to ${loopbackHasTls}.`,
    // Helm cannot change a variable that overrides one of the chart's: it patches the first of the two entries.
    `If ${VALUES.extraEnvironmentVars} has BAO_ADDR, remove it, and apply the values twice, because the first upgrade also deletes the chart's own BAO_ADDR.`,
    deliveryOf(config).applyValues,
    ...matchTls(!loopbackHasTls, "Before the restart,"),
    ...restart,
    "Or keep the listeners, and run Raft with a single server, without high availability:",
    setConfig({ replicas: "1" }),
    ...matchTls(loopbackHasTls, "Only in that case,"),
  ];
}

/** Returns the instructions to restart a server that does not answer, so that it gets the listeners of its config. */
export function restartForListeners(facts: StatusFacts, name: string): RemedyPart[] {
  const pod = valueOr(facts.pods, []).find((one) => one.name === name);
  if (pod === undefined || !mayReplace(facts, pod))
    return [
      "The server reads its listeners only when it starts. Before you restart it, make sure that a new pod will open the same store, which this program could not confirm.",
    ];
  return [
    "The server reads its listeners only when it starts, so restart it. It is unavailable until it is unsealed again:",
    kubectl(["delete", "pod", name]),
    "If it does not unseal itself, unseal it:",
    own("unseal"),
  ];
}

/**
 * Returns the remedy that configures the CA. It suggests the Secret with the listener's certificate, which contains
 * either the CA too, or the chain of a public CA. A key that the config names already is not suggested again.
 */
export function caRemedy(
  { statefulSet, nextPod }: Pick<StatusFacts, "statefulSet" | "nextPod">,
  { tls }: MigrationConfig,
): RemedyPart[] {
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
