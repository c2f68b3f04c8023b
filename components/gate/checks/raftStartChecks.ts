import type { PeerCertificate } from "node:tls";
import { identityError } from "../../cluster/certificateNames";
import type { MountView } from "../../cluster/readWorkload";
import {
  fail,
  problems,
  notApplicable,
  pass,
  seen,
  seenObject,
  shortList,
  unclear,
  unread,
  type Check,
} from "./check";
import { valueOr } from "../read/observed";
import { cutoverIsUnderWay, hasMoved, server0 } from "../progress";
import { shortages } from "../read/quota";
import type { ClusterState } from "../read/clusterState";
import { amount } from "../../cluster/text";
import { setConfig } from "../../config/commands";
import { askToSet } from "../../config/remedy";
import { applyValues, restartServer, stayWithOneNode, showQuotas } from "./remedyParts";

/** What the chart and the server need on Raft, and not on file storage: they would be missed with the server down. */
export const raftStartChecks: readonly Check[] = [
  {
    id: "raft-services",
    stage: "cutover",
    hazard: {
      ids: ["F54"],
      loss: "the API server refuses the Services -active and -standby, and the flip fails after the stop; or no client finds the leader",
    },
    severity: "block",
    waivable: true,
    observe: "server.service of the values, and ResourceQuotas against the Services that the chart adds",
    judge: (snapshot) => {
      const expected = "a Service of the leader, no fixed cluster IP, and room for what the chart adds";
      if (isOnRaft(snapshot)) return notApplicable("the release is on Raft already");
      return seenObject(snapshot.release, "the release", expected, ({ addedServices }) => {
        const { count, type, clusterIp, active } = addedServices;
        if (!active) return fail("the Service of the leader is off, or its pod gets no label", expected);
        if (clusterIp) return fail("server.service.clusterIP is set, and would be given to each", expected);
        const amounts = {
          services: count,
          "count/services": count,
          ...(type !== "ClusterIP" && { "services.nodeports": count }),
          ...(type === "LoadBalancer" && { "services.loadbalancers": count }),
        };
        return seen(snapshot.quotas, expected, (quotas) =>
          problems(shortages(quotas, [{ amounts }]), `room for ${count}`, expected),
        );
      });
    },
    remedy: [
      "Leave server.service.active and server.serviceAccount.serviceDiscovery enabled, and remove server.service.clusterIP from the Helm values. If a quota is named, raise it. This shows the quotas:",
      showQuotas(),
    ],
    source: "openbao-helm templates/server-ha-active-service.yaml",
  },
  {
    id: "service-account-token",
    stage: "cutover",
    hazard: {
      ids: ["F59"],
      loss: "the server ends at its start on Raft, where it registers itself by the token, after the old store was stopped",
    },
    severity: "block",
    waivable: false,
    observe: "whether the first server has the token of its ServiceAccount, and may read it",
    judge: (snapshot) => {
      const expected = "a token at /var/run/secrets/kubernetes.io/serviceaccount that the server can read";
      if (isOnRaft(snapshot)) return notApplicable("the release is on Raft already");
      return seen(snapshot.pods, expected, (pods) => {
        const first = pods.find(({ ordinal }) => ordinal === 0);
        if (first === undefined) return notApplicable("no server runs");
        if (first.token === "none") return fail("no such mount", expected);
        return first.token === "readable"
          ? pass("mounted", expected)
          : fail(
              "the pod runs as root, so the token's file is root's, but the server runs as user openbao",
              expected,
            );
      });
    },
    remedy: (config, _now, state) => [
      "If the token is not mounted, set automountServiceAccountToken to true on the server's ServiceAccount. If only root can read it, set server.statefulSet.securityContext.pod.fsGroup to 1000.",
      applyValues(config),
      ...restartServer(config, state),
    ],
    source:
      'openbao serviceregistration/kubernetes; the chart\'s own config has service_registration "kubernetes"',
  },
  {
    id: "join-ca",
    stage: "cutover",
    hazard: {
      ids: ["F61"],
      loss: "the server ends at its start on Raft, where it reads this file and never did before; or no follower joins",
    },
    severity: "block",
    waivable: true,
    observe: "the file of the CA for retry_join, against what the server's container mounts",
    judge: (snapshot, { tls }) => {
      const expected = `a file of Secret "${tls?.caSecret ?? "?"}", whose CA was proved`;
      if (tls === undefined || isOnRaft(snapshot)) return notApplicable("no TLS, or on Raft already");
      const file = valueOr(snapshot.serverConfig, undefined)?.joinCa;
      if (file === undefined) return notApplicable("no such file is known");
      return seenObject(snapshot.statefulSet, "the StatefulSet", expected, ({ mounts }) => {
        const mount = mountOf(file, mounts);
        if (mount === undefined) return fail(`${file} lies in no mount of the server's container`, expected);
        return mount.kind === "secret" && mount.name === tls.caSecret
          ? pass(file, expected)
          : fail(`${file} is of ${mount.kind} "${mount.name}"`, expected);
      });
    },
    remedy: ({ tls }) => [
      `Mount the Secret ${tls?.caSecret ?? "of the config key tls.caSecret"} into the server with server.volumes and server.volumeMounts.`,
      ...askToSet("tls.caFile", "the path of the CA file in the pod"),
    ],
    source: "openbao physical/raft JoinConfig, which reads leader_ca_cert_file at each start",
  },
  {
    id: "certificate-names",
    stage: "cutover",
    hazard: {
      ids: ["I53", "F61"],
      loss: "one node is on Raft, and no other can join: the certificate that all servers share is not valid for their names",
    },
    severity: "block",
    waivable: true,
    observe: "the names in the certificate that the first server shows, against those of all servers",
    judge: (snapshot, { tls, release, replicas }) => {
      const names = Array.from({ length: replicas }, (_, n) => `${release}-${n}.${release}-internal`);
      const expected = `a certificate for ${names.join(", ")}`;
      if (tls === undefined || cutoverIsUnderWay(snapshot)) return notApplicable("no TLS, or under way");
      if (tls.serverName !== undefined) return notApplicable(`all servers are asked for ${tls.serverName}`);
      const file = valueOr(snapshot.serverConfig, undefined)?.certFile ?? "";
      const mounts = valueOr(snapshot.statefulSet, undefined)?.mounts ?? [];
      if (mountOf(file, mounts)?.kind === "other") return notApplicable("each pod may get one of its own");
      const subjectaltname = server0(snapshot)?.certificateNames;
      if (server0(snapshot) === undefined) return unread("the first server gave no answer", expected);
      if (subjectaltname === undefined) return unclear("the first server showed no certificate", expected);
      // Go, and so a follower, does not look at the common name.
      const certificate = { subjectaltname } as PeerCertificate;
      const missing = names.filter((name) => identityError(name, certificate) !== undefined);
      if (missing.length === 0) return pass("the names of all", expected);
      const shared = /DNS:([a-z0-9][-a-z0-9.]*)(?:,|$)/.exec(subjectaltname)?.[1];
      return fail(
        shortList(missing.map((name) => `no ${name}`)),
        expected,
        shared === undefined
          ? undefined
          : [
              `Let all servers be verified by a name that the certificate has. Or issue a new certificate for *.${release}-internal.`,
              setConfig({ "tls.serverName": shared }),
            ],
      );
    },
    remedy: (config, _now, state) => [
      `Issue a certificate with these DNS names, or with *.${config.release}-internal, and put it into the server's TLS Secret.`,
      ...restartServer(config, state),
      "Or keep the certificate, and let all servers be verified by one of its names.",
      ...askToSet("tls.serverName", "that name"),
    ],
    source: "hashicorp/vault#12982",
  },
  {
    id: "shared-claims",
    stage: "cutover",
    hazard: {
      ids: ["I42", "F37"],
      loss: "a follower on another node waits for a volume that the first server holds: one node on Raft remains",
    },
    severity: "block",
    waivable: true,
    followersOnly: true,
    observe: "access modes of the claims that the StatefulSet's template names itself",
    judge: (snapshot) => {
      const expected = "claims that several nodes can mount";
      return seenObject(snapshot.statefulSet, "the StatefulSet", expected, ({ mounts }) => {
        const shared = mounts.filter(({ kind }) => kind === "claim").map(({ name }) => name);
        if (shared.length === 0) return notApplicable("it names none");
        return seen(snapshot.claimModes, expected, (modes) =>
          problems(
            shared.filter((name) => !(modes[name] ?? []).some((mode) => mode.endsWith("Many"))),
            amount(shared.length, "claim"),
            expected,
          ),
        );
      });
    },
    remedy: [
      "Remove these claims from server.volumes, or give them volumes with ReadWriteMany or ReadOnlyMany.",
      ...stayWithOneNode(),
    ],
    source: "kubernetes.io/docs/concepts/storage/persistent-volumes, access modes",
  },
];

/** The nearest mount around a file. */
function mountOf(file: string, mounts: readonly MountView[]): MountView | undefined {
  const around = mounts.filter(({ path }) => file === path || file.startsWith(`${path}/`));
  return around.sort((a, b) => b.path.length - a.path.length)[0];
}

function isOnRaft(snapshot: ClusterState): boolean {
  return (
    hasMoved(snapshot) || cutoverIsUnderWay(snapshot) || valueOr(snapshot.release, undefined)?.mode === "raft"
  );
}
