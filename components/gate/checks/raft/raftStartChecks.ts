import type { PeerCertificate } from "node:tls";
import { identityError } from "../../../cluster/certificateNames.ts";
import type { MountView } from "../../../cluster/readWorkload.ts";
import {
  fail,
  failIfAny,
  notApplicable,
  pass,
  judgeObserved,
  judgeExisting,
  shortList,
  unclear,
  unread,
  type Check,
} from "../check.ts";
import { valueOr } from "../../read/observed.ts";
import { cutoverIsUnderWay, hasValuesAheadOfStop, server0, hasLeftOldStore } from "../../derived/progress.ts";
import { shortages } from "../../../cluster/quota.ts";
import type { ClusterState } from "../../read/clusterState.ts";
import type { RaftLacks } from "../../read/server/readServerConfig.ts";
import { isStandalone } from "../../derived/raftSource.ts";
import { amount } from "../../../text/text.ts";
import { setConfig } from "../../../config/commands.ts";
import { askToSet } from "../../../config/remedy.ts";
import { deliveryOf } from "../../../release/deliveryOf.ts";
import { applyValues, restartServer, stayWithOneNode, showQuotas } from "../shared/remedyParts.ts";
import { wholeSecurityContext } from "../shared/valuesRemedy.ts";
import { activeService, headlessService } from "../../../chart/objects.ts";
import { keepRest, VALUES } from "../../../chart/values.ts";
import { isServerExposed } from "../../derived/exposedServer.ts";

/**
 * Checks what the chart and the server need on Raft but not on the old storage. Without these checks, a problem
 * would only appear after the old server has been stopped.
 */
export const raftStartChecks: readonly Check[] = [
  // See openbao-helm templates/server-ha-active-service.yaml.
  {
    id: "raft-services",
    stage: "cutover",
    hazard: {
      ids: ["F54"],
      loss: "the API server rejects the active and standby Services, so the upgrade to Raft fails while the server is stopped, or clients cannot find the leader",
    },
    severity: "block",
    waivable: true,
    examines: `${VALUES.service} in the Helm values, and whether the ResourceQuotas allow the Services that the chart adds`,
    judge: (state, config) => {
      const expected =
        "an enabled Service for the leader, no fixed cluster IP, and enough quota for the Services that the chart adds";
      if (isOnRaft(state, ({ registration }) => registration || isStandalone(state, config)))
        return notApplicable("the release is on Raft already");
      if (hasValuesAheadOfStop(state)) {
        const service = `Service ${activeService(config.release)}`;
        const exists = valueOr(state.services, []).some(({ name }) => name === activeService(config.release));
        if (exists) return pass(`${service} exists`, expected);
        // If this program applies the values, a run may have died before they were rendered. The next run
        // applies them again, so it only matters whether that can succeed.
        if (deliveryOf(config).userAppliesValues && !isServerExposed(state, config))
          return judgeObserved(state.services, expected, () =>
            fail(`the values for Raft are applied, but there is no ${service}`, expected),
          );
      }
      return judgeExisting(state.release, "the release", expected, ({ addedServices }) => {
        const { count, type, clusterIp, active, labelsLeader } = addedServices;
        if (!labelsLeader || !(active || isServerExposed(state, config)))
          return fail(
            "the leader's Service is disabled, or the leader's pod would not get the label that the Service selects",
            expected,
          );
        if (clusterIp && count > 0)
          return fail(
            `${VALUES.serviceClusterIp} is set, and every Service would get that same address`,
            expected,
          );
        const amounts = {
          services: count,
          "count/services": count,
          ...(type !== "ClusterIP" && { "services.nodeports": count }),
          ...(type === "LoadBalancer" && { "services.loadbalancers": count }),
        };
        return judgeObserved(state.quotas, expected, (quotas) =>
          failIfAny(shortages(quotas, [{ amounts }]), `the quotas allow ${count} more Services`, expected),
        );
      });
    },
    remedy: [
      `Leave ${VALUES.service}, ${VALUES.activeService} and ${VALUES.serviceDiscovery} enabled, and remove ${VALUES.serviceClusterIp} from the Helm values. If a quota is named, raise it. This shows the quotas:`,
      showQuotas(),
    ],
  },
  // See openbao serviceregistration/kubernetes; the chart's own config has service_registration
  // "kubernetes".
  {
    id: "service-account-token",
    stage: "cutover",
    hazard: {
      ids: ["I10", "F59"],
      loss: "on Raft, the server needs the token for service registration and exits without it. By then the old server has been stopped",
    },
    severity: "block",
    waivable: false,
    examines: "whether the first server has its ServiceAccount token mounted and can read it",
    judge: (state) => {
      const expected = "a token at /var/run/secrets/kubernetes.io/serviceaccount that the server can read";
      if (isOnRaft(state, ({ registration }) => registration))
        return notApplicable("the release is on Raft already");
      return judgeObserved(state.pods, expected, (pods) => {
        const first = pods.find(({ ordinal }) => ordinal === 0);
        if (first === undefined) return notApplicable("no server runs");
        if (first.token === "none") return fail("the ServiceAccount token is not mounted", expected);
        return first.token === "readable"
          ? pass("mounted", expected)
          : fail(
              "the pod runs as root, so the token file belongs to root, but the server runs as user openbao",
              expected,
            );
      });
    },
    remedy: (config, _now, state) => [
      `If the token is not mounted, set automountServiceAccountToken to true on the server's ServiceAccount. If only root can read it, set ${VALUES.fsGroup} to 1000.`,
      ...(state !== undefined && valueOr(state.pods, [])[0]?.token === "none"
        ? []
        : wholeSecurityContext(config, state, { fsGroup: 1000 })),
      applyValues(config),
      ...restartServer(config, state),
    ],
  },
  // See openbao physical/raft JoinConfig, which reads leader_ca_cert_file at each start.
  {
    id: "join-ca",
    stage: "cutover",
    hazard: {
      ids: ["F61"],
      loss: "the server reads this CA file for the first time when it starts on Raft. It exits if the file is missing, and no follower joins if the CA is wrong",
    },
    severity: "block",
    waivable: true,
    examines: "whether the server's container mounts the CA file that retry_join uses",
    judge: (state, { tls }) => {
      const expected = `a file from Secret "${tls?.caSecret ?? "?"}", whose CA this program has verified`;
      if (tls === undefined || isOnRaft(state, ({ joins }) => joins.length > 0))
        return notApplicable("TLS is off, or the release is on Raft already");
      const file = valueOr(state.serverConfig, undefined)?.joinCa;
      if (file === undefined) return notApplicable("no CA file for retry_join is known");
      return judgeExisting(state.statefulSet, "the StatefulSet", expected, ({ mounts }) => {
        const mount = findMount(file, mounts);
        if (mount === undefined)
          return fail(`${file} is not in any volume mount of the server's container`, expected);
        return mount.kind === "secret" && mount.name === tls.caSecret
          ? pass(file, expected)
          : fail(`${file} comes from ${mount.kind} "${mount.name}"`, expected);
      });
    },
    remedy: ({ tls }) => [
      `Mount the Secret ${tls?.caSecret ?? "of the config key tls.caSecret"} into the server with ${VALUES.volumes} and ${VALUES.volumeMounts}.`,
      keepRest(VALUES.volumes, VALUES.volumeMounts),
      ...askToSet("tls.caFile", "the path of the CA file in the pod"),
    ],
  },
  // See hashicorp/vault#12982.
  {
    id: "certificate-names",
    stage: "cutover",
    hazard: {
      ids: ["I53", "F61"],
      loss: "after the cutover no follower can join, because the certificate that all servers share is not valid for their names",
    },
    severity: "block",
    waivable: true,
    examines: "the names in the first server's certificate, compared with the DNS names of all servers",
    judge: (state, { tls, release, replicas }) => {
      const names = Array.from({ length: replicas }, (_, n) => `${release}-${n}.${headlessService(release)}`);
      const expected = `a certificate for ${names.join(", ")}`;
      if (tls === undefined || cutoverIsUnderWay(state))
        return notApplicable("TLS is off, or the cutover is in progress");
      if (tls.serverName !== undefined)
        return notApplicable(`all servers are verified with the name ${tls.serverName}`);
      const file = valueOr(state.serverConfig, undefined)?.certFile ?? "";
      const mounts = valueOr(state.statefulSet, undefined)?.mounts ?? [];
      if (findMount(file, mounts)?.kind === "other")
        return notApplicable("each pod may get its own certificate");
      const subjectaltname = server0(state)?.certificateNames;
      if (server0(state) === undefined) return unread("the first server did not answer", expected);
      if (subjectaltname === undefined) return unclear("the first server presented no certificate", expected);
      // Only the subject alternative names count, because Go's TLS client, which a follower uses, ignores the
      // common name.
      const certificate = { subjectaltname } as PeerCertificate;
      const missing = names.filter((name) => identityError(name, certificate) !== undefined);
      if (missing.length === 0) return pass("the certificate covers all servers", expected);
      const shared = /DNS:([a-z0-9][-a-z0-9.]*)(?:,|$)/.exec(subjectaltname)?.[1];
      return fail(
        shortList(missing.map((name) => `no ${name}`)),
        expected,
        shared === undefined
          ? undefined
          : [
              `Let all servers be verified by a name that the certificate has. Or issue a new certificate for *.${headlessService(release)}.`,
              setConfig({ "tls.serverName": shared }),
            ],
      );
    },
    remedy: (config, _now, state) => [
      `Issue a certificate with these DNS names, or with *.${headlessService(config.release)}, and put it into the server's TLS Secret.`,
      ...restartServer(config, state),
      "Or keep the certificate, and let all servers be verified by one of its names.",
      ...askToSet("tls.serverName", "that name"),
    ],
  },
  // See kubernetes.io/docs/concepts/storage/persistent-volumes, access modes.
  {
    id: "shared-claims",
    stage: "cutover",
    hazard: {
      ids: ["I42", "F37"],
      loss: "a follower on another node waits for a volume that is attached to the first server, so Raft runs with only one node",
    },
    severity: "block",
    waivable: true,
    followersOnly: true,
    examines:
      "the access modes of the PersistentVolumeClaims that the StatefulSet's pod template mounts by name",
    judge: (state) => {
      const expected = "PersistentVolumeClaims that several nodes can mount";
      return judgeExisting(state.statefulSet, "the StatefulSet", expected, ({ mounts }) => {
        const shared = mounts.filter(({ kind }) => kind === "claim").map(({ name }) => name);
        if (shared.length === 0)
          return notApplicable("the pod template mounts no PersistentVolumeClaim by name");
        return judgeObserved(state.claimModes, expected, (modes) =>
          failIfAny(
            shared.filter((name) => !(modes[name] ?? []).some((mode) => mode.endsWith("Many"))),
            amount(shared.length, "claim"),
            expected,
          ),
        );
      });
    },
    remedy: [
      `Remove these PersistentVolumeClaims from ${VALUES.volumes} and ${VALUES.volumeMounts}, or give them volumes with ReadWriteMany or ReadOnlyMany.`,
      ...stayWithOneNode(),
    ],
  },
];

/** Returns the innermost volume mount that contains the file. */
function findMount(file: string, mounts: readonly MountView[]): MountView | undefined {
  const containing = mounts.filter(({ path }) => file === path || file.startsWith(`${path}/`));
  return containing.sort((a, b) => b.path.length - a.path.length)[0];
}

/** @param isAdded says whether the values for a cluster give a single Raft node what the check is about */
function isOnRaft(state: ClusterState, isAdded: (lacks: RaftLacks) => boolean): boolean {
  if (hasLeftOldStore(state)) return true;
  const lacks = valueOr(state.serverConfig, undefined)?.raftLacks;
  if (state.method.keepsStore && lacks !== undefined) return !isAdded(lacks);
  return valueOr(state.release, undefined)?.mode === "raft" && !hasValuesAheadOfStop(state);
}
