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
import { peerOf } from "../../../openbao/openBaoStatus.ts";
import { valueOr } from "../../read/observed.ts";
import { cutoverIsUnderWay, isDataMigrated, migrationIn } from "../../derived/progress.ts";
import { hasRun, isSetAside } from "../../../run/setAside.ts";
import type { ClusterState } from "../../read/clusterState.ts";
import { leftoversRemedy, scaledDownRemedy } from "../rollback/rollbackRemedies.ts";
import { kubectl } from "../../../config/commands.ts";
import { applyValues } from "../shared/remedyParts.ts";
import { CLAIM_IN_DELETION } from "../../../server/successor/references.ts";
import type { Remedy } from "../../../config/remedy.ts";
import type { OpenEbsVolume } from "../../read/storage/readOpenEbs.ts";
import { bytesOf } from "../../../cluster/fields.ts";
import { serverValues } from "../shared/valuesRemedy.ts";
import { followerVolumeChecks } from "./followerVolumeChecks.ts";
import { headlessService } from "../../../chart/objects.ts";
import { VALUES } from "../../../chart/values.ts";

/** Checks the servers' volumes, and the StatefulSet fields that could make the Helm upgrade fail. */
export const volumeChecks: readonly Check[] = [
  {
    id: "data-claim-bound",
    stage: "backup",
    hazard: { ids: ["F37", "F38"], loss: "the data is not on the volume that the program would copy" },
    severity: "block",
    waivable: false,
    explains: ["next-pod-starts"],
    examines: "the PersistentVolumeClaim data-<release>-0 and its phase",
    judge: ({ claims }, { release }) => {
      const name = `data-${release}-0`;
      const expected = `claim ${name} is Bound`;
      return judgeObserved(claims, expected, (list) => {
        const claim = list.find((one) => one.name === name);
        if (claim === undefined) return fail(`no claim ${name}`, expected);
        if (claim.terminating) return fail("the claim is being deleted", expected, CLAIM_IN_DELETION);
        return claim.phase === "Bound"
          ? pass(`volume ${claim.volume}`, expected)
          : fail(claim.phase || "the claim has no phase", expected);
      });
    },
    remedy: ({ release }) => [
      `The Helm value ${VALUES.dataStorageEnabled} must be true. This shows why the claim is not bound:`,
      kubectl(["describe", "pvc", `data-${release}-0`]),
    ],
  },
  // See verifyMountRequest in mount.go of github.com/openebs/zfs-localpv and lvm-localpv.
  {
    id: "openebs-volume-shared",
    stage: "backup",
    hazard: {
      ids: ["F37"],
      loss: "OpenEBS does not let the Jobs mount the volume beside the server, so stage backup times out without a copy",
    },
    severity: "block",
    waivable: true,
    examines:
      "spec.shared of the ZFSVolume or LVMVolume behind data-<release>-0, or its StorageClass if that object cannot be read",
    judge: (state, { release }) => {
      if (!state.method.copiesEntries || isDataMigrated(state))
        return notApplicable("no old store is copied");
      const claim = valueOr(state.claims, []).find(({ name }) => name === `data-${release}-0`);
      const volume = valueOr(state.volumes, []).find(({ name }) => name === claim?.volume)?.openEbs;
      if (volume === undefined) return notApplicable("no volume of OpenEBS ZFS or LVM was found");
      const expected = 'an OpenEBS volume with shared: "yes", which a second pod can mount';
      const what = `${volume.resource} ${volume.name}`;
      const storageClass = valueOr(state.storageClasses, []).find(({ name }) => name === claim?.storageClass);
      if ((volume.object ?? storageClass)?.isShared === true) return pass(`${what} is shared`, expected);
      const found =
        volume.object === undefined
          ? "cannot be read, and its StorageClass does not make it shared"
          : "is not shared";
      return fail(`${what} ${found}`, expected, shareVolumeRemedy(volume));
    },
    remedy: shareVolumeRemedy({ resource: "zfsvolumes.zfs.openebs.io", name: "VOLUME" }),
  },
  // See dc-tec/openbao-operator#341; hashicorp/vault#31732.
  {
    id: "raft-leftovers",
    stage: "replicas",
    hazard: {
      ids: ["I33", "I32"],
      loss: "a follower starts with the data of an earlier attempt, and never joins",
    },
    severity: "block",
    waivable: false,
    examines: "the PersistentVolumeClaims data-<release>-N of followers that have no pod yet",
    judge: (state, config) => {
      const expected = "no data PersistentVolumeClaim for a replica that is not running";
      return judgeExisting(state.statefulSet, "the StatefulSet", expected, (set) =>
        judgeObserved(state.claims, expected, (claims) => {
          if (!state.journal.known) return unread(state.journal.why, expected);
          const migration = migrationIn(state);
          const { isUnderWay, cancellable } = migration.rollback;
          if (isUnderWay && cancellable === "never") return notApplicable("a rollback has to end first");
          const firstMissingFollower = Math.max(1, set.replicas);
          const claimsWithoutPod = claims.filter(
            ({ template, ordinal, uid }) =>
              template === "data" &&
              ordinal >= firstMissingFollower &&
              ordinal < config.replicas &&
              !isSetAside(migration, ordinal, uid),
          );
          // The claim of a follower that has run during this migration is never a leftover. If that follower is
          // a voter, somebody has scaled the cluster down. If it is not, this program has stopped its pod, and
          // the step that adds the follower starts the pod again.
          const voterClaims = claimsWithoutPod
            .filter(
              ({ ordinal }) =>
                hasRun(migration, ordinal) && mayBeVoter(state, `${config.release}-${ordinal}`),
            )
            .map(({ name }) => name);
          if (voterClaims.length > 0) {
            const found = `${voterClaims.join(", ")}: these claims belong to nodes of this Raft cluster, which was scaled down. Do not delete them`;
            return fail(
              found,
              `a StatefulSet of ${config.replicas} replicas`,
              scaledDownRemedy(state, config),
            );
          }
          if (cutoverIsUnderWay(state)) return notApplicable("the cutover is in progress");
          const leftovers = claimsWithoutPod
            .filter(({ ordinal }) => !hasRun(migration, ordinal))
            .map(({ name }) => name);
          return leftovers.length === 0
            ? pass("none", expected)
            : fail(shortList(leftovers), expected, leftoversRemedy(state, leftovers));
        }),
      );
    },
    remedy:
      "If the PersistentVolumeClaims belong to nodes of this Raft cluster, scale the StatefulSet up again and unseal the servers. If an interrupted rollback left them, finish it. Otherwise keep a copy of their data, and delete them. The finding has the commands.",
  },
  {
    id: "reclaim-policy",
    stage: "cutover",
    hazard: {
      ids: ["F38"],
      loss: "if the PersistentVolumeClaim is deleted, its volume and the only copy of the store are deleted too",
    },
    severity: "block",
    waivable: true,
    examines: "reclaim policy of the volume of data-<release>-0",
    judge: (state, { release }) => {
      const expected = "the reclaim policy Retain";
      // During the cutover, neither an expired waiver nor an unreadable volume may block the run, because
      // that would prolong the outage.
      if (cutoverIsUnderWay(state)) return notApplicable("the cutover is in progress");
      const { claims, volumes } = state;
      return judgeObserved(claims, expected, (list) =>
        judgeObserved(volumes, expected, (all) => {
          const claim = list.find((one) => one.name === `data-${release}-0`);
          const volume = all.find((one) => one.name === claim?.volume);
          if (volume === undefined)
            return unclear("the data claim's PersistentVolume was not found", expected, [
              "The claim has to be bound to an existing volume first. This shows its state:",
              kubectl(["describe", "pvc", `data-${release}-0`]),
            ]);
          return volume.reclaimPolicy === "Retain"
            ? pass("Retain", expected)
            : fail(`${volume.reclaimPolicy || "no policy"} on volume ${volume.name}`, expected, [
                "Make the volume outlive its claim:",
                kubectl(
                  [
                    "patch",
                    "pv",
                    volume.name,
                    "-p",
                    JSON.stringify({ spec: { persistentVolumeReclaimPolicy: "Retain" } }),
                  ],
                  "cluster",
                ),
              ]);
        }),
      );
    },
    remedy:
      "Set persistentVolumeReclaimPolicy of the claim's PersistentVolume to Retain. The finding has the command.",
  },
  // See openbao-helm values.yaml.
  {
    id: "claims-outlive-scaling",
    stage: "cutover",
    hazard: {
      ids: ["F38", "I33"],
      loss: "if the cutover or a rollback scales the StatefulSet to 0, Kubernetes deletes the PersistentVolumeClaim and the store on it",
    },
    severity: "block",
    waivable: false,
    examines: "persistentVolumeClaimRetentionPolicy of the StatefulSet",
    judge: ({ statefulSet }) => {
      const expected = "whenScaled: Retain and whenDeleted: Retain";
      return judgeExisting(statefulSet, "the StatefulSet", expected, (set) => {
        const found = `whenScaled: ${set.whenScaled}, whenDeleted: ${set.whenDeleted}`;
        return set.whenScaled === "Retain" && set.whenDeleted === "Retain"
          ? pass(found, expected)
          : fail(found, expected);
      });
    },
    remedy: (config) => [
      "Set these Helm values:",
      ...serverValues(config, {
        [VALUES.claimRetentionPolicy]: "{ whenDeleted: Retain, whenScaled: Retain }",
      }),
      applyValues(config),
    ],
  },
  ...followerVolumeChecks,
  // A StatefulSet's podManagementPolicy is immutable, and the chart has changed its default from Parallel to
  // OrderedReady. See the commits 81a328b and 33bdef7 of openbao/openbao-helm.
  {
    id: "immutable-fields",
    stage: "cutover",
    hazard: {
      ids: ["I6", "F55"],
      loss: "Kubernetes rejects the Helm upgrade to Raft, so that the cutover fails",
    },
    severity: "block",
    waivable: true,
    examines:
      "the StatefulSet's claim templates, pod management policy and Service name, compared with the Helm values",
    judge: ({ release, statefulSet }, config) => {
      const expected = "Helm values that match the StatefulSet's immutable fields";
      return judgeExisting(release, "the release", expected, (values) =>
        judgeExisting(statefulSet, "the StatefulSet", expected, (set) => {
          const found: string[] = [];
          const compareField = (what: string, live: string | undefined, wanted: string | undefined) => {
            if (wanted !== undefined && wanted !== "" && live !== wanted) {
              found.push(`${what}: ${live ?? "absent"} live, ${wanted} in the values`);
            }
          };
          const template = (name: string) => set.claimTemplates.find((one) => one.name === name);
          compareField("podManagementPolicy", set.podManagementPolicy, values.podManagementPolicy);
          compareField("data size", normaliseSize(template("data")?.size), normaliseSize(values.dataSize));
          compareField("data class", template("data")?.storageClass, values.dataClass);
          if (template("audit") !== undefined) {
            compareField(
              "audit size",
              normaliseSize(template("audit")?.size),
              normaliseSize(values.auditSize),
            );
            compareField("audit class", template("audit")?.storageClass, values.auditClass);
          }
          compareField("serviceName", set.serviceName, headlessService(config.release));
          return failIfAny(found, "equal", expected);
        }),
      );
    },
    remedy:
      "Set these Helm values to what the StatefulSet has now. Kubernetes does not allow these fields to change.",
  },
];

/** Returns true if the pod is a voter of the Raft cluster, or if the list of peers could not be read. */
function mayBeVoter(state: ClusterState, pod: string): boolean {
  const observedPeers = valueOr(state.token, undefined)?.peers;
  const peers = observedPeers && valueOr(observedPeers, undefined);
  return peers === undefined || peerOf(peers, pod)?.voter === true;
}

function normaliseSize(quantity: string | undefined): string | undefined {
  if (quantity === undefined) return undefined;
  return String(bytesOf(quantity) ?? quantity);
}

function shareVolumeRemedy({ resource, name, object }: OpenEbsVolume): Remedy {
  const patch = ["patch", resource, name, "--type=merge", "-p", '{"spec":{"shared":"yes"}}'];
  return [
    "Mark the volume itself as shared, because a changed StorageClass applies only to new volumes. The server keeps running, and its data is not touched:",
    kubectl(patch, { namespace: object?.namespace ?? "openebs" }),
    ...(object === undefined
      ? [
          `Change the namespace if OpenEBS is installed in another one. If you may not list ${resource} in all namespaces, have an administrator run the command, and then waive this check.`,
        ]
      : []),
  ];
}
