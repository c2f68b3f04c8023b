// Diagnoses a server that is running but gives no usable answer. It may still serve its clients, so no
// finding here claims that it is down, and a remedy restarts it only if its listeners have to change.
import { docsPath, kubectl, removeConfig, setConfig } from "../../config/commands.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import type { RemedyPart } from "../../config/remedy.ts";
import { RATE_LIMIT_REMEDY } from "../../openbao/quota/rateLimited.ts";
import type { RequestFailure } from "../../openbao/requestFailure.ts";
import { shortList } from "../checks/check.ts";
import { valueOr } from "../read/observed.ts";
import type { StatusFacts } from "../read/readStatusFacts.ts";
import { moreTime } from "../unreadRemedy.ts";
import type { Finding } from "./finding.ts";
import { caRemedy, describeMixedTls, mixedTlsRemedy, restartForListeners } from "./listenerRemedies.ts";
import { admitPeers, describeDenial } from "../../openbao/config/proxyProtocol.ts";
import { deliveryOf } from "../../release/deliveryOf.ts";
import { showLog } from "./remedies.ts";
import { headlessService } from "../../chart/objects.ts";

/**
 * Returns the finding for the way in which the request to the server failed.
 * @param why the error message of the failed request
 * @param seen the pod's events and log lines, which are shown only if the cause is unknown
 */
export function silentServer(
  facts: StatusFacts,
  config: MigrationConfig,
  {
    pod,
    requestFailure,
    why,
    seen,
  }: { pod: string; requestFailure: RequestFailure; why: string; seen: readonly string[] },
): Finding {
  const finding = (
    cause: string,
    remedy: readonly RemedyPart[],
    evidence: readonly string[] = [],
  ): Finding => ({
    state: "unknown",
    cause,
    evidence,
    remedy,
  });
  const {
    caSecret = "",
    caKey = "",
    serverName = `${pod}.${headlessService(config.release)}`,
  } = config.tls ?? {};
  const kind = withListener(requestFailure, facts, config);
  switch (kind) {
    case "listener-has-tls":
    case "listener-has-no-tls":
      return finding(...tlsMismatch(facts, config, pod, kind === "listener-has-tls"));
    case "loopback-denied": {
      const peer = requestFailure.kind === "loopback-denied" ? requestFailure.peer : "";
      return finding(
        `this program has not connected to ${pod}, because ${describeDenial(`${peer}, from which a port-forward connects`)}`,
        [
          admitPeers(peer),
          deliveryOf(config).applyValues,
          "From then until the restart, run no command of this program: it would connect, and the old listener would close.",
          ...restartForListeners(facts, pod),
        ],
        [readiness(facts, pod)],
      );
    }
    case "ca-unreadable":
      return finding(
        `no CA certificate can be read from key ${caKey} of Secret ${caSecret}`,
        caRemedy(facts, config),
        [why],
      );
    case "certificate-untrusted":
      return finding(
        `the certificate of ${pod} is not signed by the CA in key ${caKey} of Secret ${caSecret}`,
        [
          "If the certificate was renewed, the server may still present the old one: it reads its files only at a start or on SIGHUP.",
          ...caRemedy(facts, config),
        ],
      );
    case "certificate-expired":
      return finding(`the certificate of ${pod} has expired, or is not valid yet`, [
        "Check this machine's clock, and renew the certificate. Once the pod has the new file, this makes the server load it without a restart:",
        kubectl(["exec", pod, "--", "sh", "-c", "kill -HUP $(pidof bao)"]),
      ]);
    case "certificate-name": {
      const names = requestFailure.kind === "certificate-name" ? requestFailure.dnsNames : [];
      const chosen = serverNameAmong(names, config);
      return finding(
        `the certificate of ${pod} does not contain the name ${serverName}`,
        chosen === undefined
          ? [`Issue the certificate again with the DNS name *.${headlessService(config.release)}.`]
          : [
              "The server itself needs no change. Let this program and the new nodes check a name that the certificate has:",
              setConfig({ "tls.serverName": chosen }),
            ],
        [`The configured CA has signed it, and its DNS names are: ${shortList(names) || "none"}.`],
      );
    }
    case "client-certificate-required":
      return finding(`${pod} accepts only clients that present a certificate, and this program has none`, [
        "Switch tls_require_and_verify_client_cert off in the listener of the server config until the migration has landed.",
      ]);
    case "port-forward-forbidden":
      return finding(`your Kubernetes user may not open a port-forward to ${pod}`, [
        `Ask for the verbs get and create on pods/portforward. ${docsPath("security.md#kubernetes-permissions")} has the whole Role.`,
      ]);
    case "rate-limited":
      return finding(why, RATE_LIMIT_REMEDY);
    case "timeout":
      return finding(`${pod} gave ${why}`, waitLonger(pod, config), [readiness(facts, pod), ...seen]);
    case "no-connection":
    case "unexpected-reply":
      return finding(
        `${pod} runs, but does not answer through a port-forward`,
        [
          "The server may still be starting, or its listener may not include 127.0.0.1:8200, which a port-forward needs. Its log shows both:",
          showLog(pod, "current"),
        ],
        [`The request failed: ${why}`, readiness(facts, pod), ...seen],
      );
  }
}

/** Returns the cause and the remedy if the server and the config key tls disagree about TLS. */
function tlsMismatch(
  facts: StatusFacts,
  config: MigrationConfig,
  pod: string,
  hasTls: boolean,
): [string, RemedyPart[]] {
  const { mixedTls, hasTls: nextHasTls, configChangedAt = 0 } = valueOr(facts.nextPod, undefined) ?? {};
  const listens = `${pod} listens ${hasTls ? "with" : "without"} TLS`;
  const restart = restartForListeners(facts, pod);
  if (mixedTls !== undefined && config.replicas > 1)
    return [describeMixedTls(mixedTls), mixedTlsRemedy(mixedTls, facts, config, restart)];
  const isOlder = valueOr(facts.pods, []).some((one) => one.name === pod && one.createdAt < configChangedAt);
  if (isOlder && nextHasTls === !hasTls)
    return [`${listens}, because it was started before the server config changed`, restart];
  const where = mixedTls === undefined ? "" : ` on ${mixedTls.loopback}, which this program connects to`;
  return hasTls
    ? [`${listens}${where}, but the stack's config has no tls settings`, caRemedy(facts, config)]
    : [
        `${listens}${where}, but the stack's config has tls settings`,
        ["Remove the settings:", removeConfig("tls")],
      ];
}

/**
 * Refines the kind of failure with the server config. If the listener and this program disagree about TLS,
 * the listener may simply close the connection, and only the config reveals the mismatch.
 */
function withListener(
  { kind }: RequestFailure,
  facts: StatusFacts,
  { tls }: MigrationConfig,
): RequestFailure["kind"] {
  const hasTls = valueOr(facts.nextPod, undefined)?.hasTls;
  if (kind !== "no-connection" || hasTls === undefined || hasTls === (tls !== undefined)) return kind;
  return hasTls ? "listener-has-tls" : "listener-has-no-tls";
}

function readiness(facts: StatusFacts, pod: string): string {
  const isReady = valueOr(facts.pods, []).some(({ name, ready }) => name === pod && ready);
  return isReady
    ? "Kubernetes reported the pod as ready when this check began."
    : "The server's process is running, but Kubernetes reports the pod as not ready.";
}

function waitLonger(pod: string, config: MigrationConfig): RemedyPart[] {
  return [
    "The server may be short of CPU or waiting for its disk. This is no reason to restart it. Read its log:",
    showLog(pod, "current"),
    ...moreTime(config),
  ];
}

/**
 * Chooses one of the certificate's DNS names for TLS verification. The name of the release's Service is
 * preferred, because a renewed certificate most likely still contains it.
 */
export function serverNameAmong(
  dnsNames: readonly string[],
  { release }: Pick<MigrationConfig, "release">,
): string | undefined {
  const names = dnsNames.map((name) => name.replace(/^\*/, `${release}-0`));
  const isOfService = (name: string): boolean => name.split(".")[0] === release;
  return names.find(isOfService) ?? names.find((name) => name !== "localhost") ?? names[0];
}
