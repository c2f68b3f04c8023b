import { amount } from "../../../text/text.ts";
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
import { reaches } from "../../../config/configSchema.ts";
import {
  cutoverIsUnderWay,
  endsOutage,
  isDataMigrated,
  hasLanded,
  hasLeftOldStore,
  migrationIn,
  server0,
} from "../../derived/progress.ts";
import { hasRun, isSetAside } from "../../../run/setAside.ts";
import type { ClaimTemplateView } from "../../../cluster/readWorkload.ts";
import { claimsWithoutVolume, type WantedClaim } from "./followerVolumes.ts";
import {
  classOf,
  isMadeByHand,
  type ClaimView,
  type StorageClassView,
} from "../../read/storage/readStorage.ts";
import type { ClusterState } from "../../read/clusterState.ts";
import { withFollowersDue } from "../shared/withFollowersDue.ts";
import { leftoversRemedy, scaledDownRemedy } from "../rollback/rollbackRemedies.ts";
import { docsPath, kubectl } from "../../../config/commands.ts";
import { applyValues, stayWithOneNode } from "../shared/remedyParts.ts";
import { CLAIM_IN_DELETION } from "../../../server/successor/references.ts";
import type { Remedy } from "../../../config/remedy.ts";
import type { OpenEbsVolume } from "../../read/storage/readOpenEbs.ts";
import { bytesOf } from "../../../cluster/fields.ts";
import { serverValues } from "../shared/valuesRemedy.ts";
import { claimSizeCheck } from "./claimSizeCheck.ts";
import { headlessService } from "../../../chart/objects.ts";
import { VALUES } from "../../../chart/values.ts";
import { FILE_STORAGE } from "../../../sources/fileStorage/fileStorage.ts";
import { sourceKind } from "../../../sources/sourceKinds.ts";

const GIB = 1024 ** 3;
/**
 * The free space, in bytes, that Raft needs in addition. An empty Raft store preallocates two files of 16
 * MiB, and the same amount again is reserved for the log.
 */
export const RAFT_FLOOR = 64 * 1024 ** 2;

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
  {
    id: "storage-class",
    stage: "every",
    hazard: { ids: ["F37"], loss: "the followers' pods stay Pending, because they get no volume" },
    severity: "block",
    waivable: false,
    followersOnly: true,
    examines: "the StorageClass of each volumeClaimTemplate",
    judge: withFollowersDue(({ statefulSet, storageClasses, claims }) => {
      const expected =
        "every volumeClaimTemplate names a StorageClass that exists, or there is a default one";
      return judgeExisting(statefulSet, "the StatefulSet", expected, (set) =>
        judgeObserved(storageClasses, expected, (classes) =>
          failIfAny(
            set.claimTemplates
              .filter((one) => !classes.some(({ name }) => name === classOf(one, classes)))
              .filter((one) => !isBoundByName(one, classes, valueOr(claims, [])))
              .map(
                ({ name, storageClass }) =>
                  `${name}: no ${storageClass === undefined ? "default StorageClass" : `"${storageClass}"`}`,
              ),
            "all exist",
            expected,
          ),
        ),
      );
    }),
    remedy: [
      "Create the missing StorageClass, or mark one as the default. This lists them:",
      kubectl(["get", "storageclass"], "cluster"),
    ],
  },
  // See kubernetes.io, Persistent Volumes: static provisioning.
  {
    id: "free-volumes",
    stage: "every",
    hazard: { ids: ["F37"], loss: "the followers' pods stay Pending, because they get no volume" },
    severity: "block",
    waivable: true,
    followersOnly: true,
    examines:
      "the Available PersistentVolumes, if a claim template's StorageClass does not provision volumes",
    judge: withFollowersDue((state, { release, replicas }) => {
      const expected = "a free volume for each claim of each follower, accessible from that follower's node";
      const set = valueOr(state.statefulSet, undefined);
      const wanted = findClaimsNeedingVolumes(state, release, replicas);
      if (set === undefined || wanted.length === 0)
        return notApplicable("no volume has to be created by hand");
      // A migration in progress may have begun with a Role that cannot list PersistentVolumes, and must be
      // able to finish with that Role.
      if (!state.freeVolumes.known && isDataMigrated(state)) return notApplicable(state.freeVolumes.why);
      return judgeObserved(state.freeVolumes, expected, (free) => {
        const taken = valueOr(state.pods, []).map(({ node }) => node);
        const left = claimsWithoutVolume(wanted, free, set, valueOr(state.nodes, []), taken);
        if (left[0] === undefined) return pass(amount(wanted.length, "volume"), expected);
        const { storageClass, template } = left[0];
        const spreadAdvice =
          set.spreadKeys.length > 0
            ? ` Put each follower's local volumes on a different node, and none on ${taken.join(" or ")}.`
            : "";
        return fail(
          `no provisioner creates volumes of storage class "${storageClass}", and there is no free volume for ${shortList(left.map(({ name }) => name))}`,
          expected,
          [
            `Create a PersistentVolume for each of these claims, as you did for ${template.name}-${release}-0. It needs storageClassName "${storageClass}", at least ${template.size}, and an empty folder that the server's user can write to.${spreadAdvice}`,
            ...stayWithOneNode(),
          ],
        );
      });
    }),
    remedy: `Create a PersistentVolume for each claim of each follower. To count them, this check needs permission to list persistentvolumes (${docsPath("security.md#kubernetes-permissions")}).`,
  },
  claimSizeCheck,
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
  {
    id: "data-room",
    stage: "backup",
    hazard: {
      ids: ["F33", "F34"],
      loss: "the volume fills up during the copy, while the server is stopped, and the new store is left incomplete",
    },
    severity: "block",
    waivable: true,
    examines: "the kubelet's usage statistics for the claim data-<release>-0",
    judge: (state, { release }) => {
      const copies = state.method.copiesEntries;
      const { roomFactor } = sourceKind(server0(state)?.seal.storageType) ?? FILE_STORAGE;
      const expected = copies
        ? `free space for the backup copy, the Raft store and its log: ${roomFactor} times the used space`
        : "free space for a new Raft store next to the old one: as much as is used now, plus Raft's log";
      if (hasLeftOldStore(state)) return notApplicable("the data was copied already");
      if (state.method.keepsStore) return notApplicable("this migration method does not copy the store");
      if (!copies && valueOr(state.release, undefined)?.mode !== "raft")
        return notApplicable("no old Raft store is kept next to the new one");
      // The kubelet counts a complete or partial backup copy as used space. Only step file-copy can tell that
      // copy from the data.
      if (copies && migrationIn(state).step("file-copy").hasRun)
        return notApplicable(
          "the backup copy has begun, and its step file-copy measures the free space itself",
        );
      const fallbackNote = copies
        ? "step file-copy measures the data"
        : "no step measures the space, so check yourself that a second copy of the store fits";
      // A user with permissions in only one namespace cannot query the kubelets. Step file-copy measures the
      // free space itself before it copies anything.
      if (!state.volumeUse.known) return notApplicable(`${state.volumeUse.why}; ${fallbackNote}`);
      return judgeObserved(state.volumeUse, expected, (list) => {
        const use = list.find((one) => one.claim === `data-${release}-0`);
        if (use === undefined)
          return notApplicable(`the kubelet reported no usage for the data volume; ${fallbackNote}`);
        const size = bytesOf(valueOr(state.claims, []).find((one) => one.name === use.claim)?.size ?? "");
        if (size !== undefined && use.capacityBytes > 2 * size) {
          return notApplicable(
            `the volume shares a disk with ${formatGib(use.availableBytes)} free; ${fallbackNote}`,
          );
        }
        const needed = (copies ? roomFactor : 1) * use.usedBytes + RAFT_FLOOR;
        const found = `${formatGib(use.availableBytes)} free, ${formatGib(needed)} needed`;
        // The used space includes any outdated files from before a conversion, which are far larger than the database.
        if (use.availableBytes < needed && sourceKind(server0(state)?.seal.storageType)?.isDatabase === true)
          return notApplicable(`the volume may also have other files; ${fallbackNote}`);
        return use.availableBytes >= needed ? pass(found, expected) : fail(found, expected);
      });
    },
    remedy: ({ release }) =>
      `Expand the claim data-${release}-0 before the cutover. Its StorageClass must have allowVolumeExpansion. The next preview then shows how the followers get the same size.`,
  },
  // See hashicorp/vault#18943; suxess-it/kubriX#519.
  {
    id: "audit-room",
    stage: "every",
    hazard: {
      ids: ["I34", "F35"],
      loss: "a full audit volume blocks every request, while the pod's probes still pass",
    },
    severity: "block",
    waivable: true,
    examines:
      "the kubelet's usage statistics for the audit volumes. The migration's own requests are logged, too, so a volume that also has less than 1 GiB free stops the stages backup to land",
    judge: (state, config) => {
      const { volumeUse, claims, pods } = state;
      const mayFillUp =
        reaches(config.stage, "backup") &&
        !hasLanded(state) &&
        !endsOutage(state, config) &&
        valueOr(volumeUse, []).some(
          ({ claim, availableBytes, capacityBytes }) =>
            claim.startsWith(`audit-${config.release}-`) &&
            availableBytes < Math.min(2 ** 30, capacityBytes / 10),
        );
      const expected = "at least 10 % free on every audit volume";
      const judgement = judgeObserved(claims, expected, (list) => {
        const audit = list.filter((claim) => claim.template === "audit");
        if (audit.length === 0) return notApplicable("no audit volume");
        return judgeObserved(volumeUse, expected, (uses) => {
          const measured = uses.filter((use) => audit.some((claim) => claim.name === use.claim));
          if (measured.length === 0) return unread("the kubelets reported no usage statistics", expected);
          const free = (use: (typeof uses)[number]) => use.availableBytes / Math.max(1, use.capacityBytes);
          const full = measured
            .filter((use) => free(use) < 0.1)
            .map((use) => `${use.claim} on ${use.node}: ${Math.floor(free(use) * 100)} % free`);
          const running = valueOr(pods, [])
            .filter((pod) => pod.phase === "Running")
            .map((pod) => pod.ordinal);
          const unmeasured = audit
            .filter((claim) => running.includes(claim.ordinal))
            .filter((claim) => !measured.some((use) => use.claim === claim.name))
            .map((claim) => `no usage statistics for ${claim.name}`);
          return full.length === 0 && unmeasured.length > 0
            ? unclear(
                shortList(unmeasured),
                expected,
                "If the pod has just started, run the preview again in a few minutes. Otherwise check the free space yourself, because its kubelet does not report it.",
              )
            : failIfAny(
                [...full, ...unmeasured],
                `${amount(measured.length, "volume")} with enough free space`,
                expected,
              );
        });
      });
      return { ...judgement, isOnlyWarning: !mayFillUp };
    },
    remedy: "Rotate the audit log or move it away, or expand the volume.",
  },
];

/**
 * Returns true if a PersistentVolumeClaim from this template is already bound with the template's storage
 * class name. Statically provisioned volumes bind by that name, so the StorageClass object need not exist.
 */
function isBoundByName(
  template: ClaimTemplateView,
  classes: readonly StorageClassView[],
  claims: readonly ClaimView[],
): boolean {
  return claims.some(
    (one) =>
      one.template === template.name &&
      one.phase === "Bound" &&
      one.storageClass === classOf(template, classes),
  );
}

/**
 * Returns the followers' PersistentVolumeClaims that are not bound yet and whose volumes have to be created
 * by hand.
 */
function findClaimsNeedingVolumes(state: ClusterState, release: string, replicas: number): WantedClaim[] {
  if (!state.storageClasses.known) return [];
  const [classes, claims] = [state.storageClasses.value, valueOr(state.claims, [])];
  const templates = (valueOr(state.statefulSet, undefined)?.claimTemplates ?? []).filter(
    (one) => isMadeByHand(one, classes) && isBoundByName(one, classes, claims),
  );
  return Array.from({ length: replicas - 1 }, (_, at) => at + 1)
    .flatMap((ordinal) =>
      templates.map((template) => ({
        name: `${template.name}-${release}-${ordinal}`,
        ordinal,
        template,
        storageClass: classOf(template, classes),
      })),
    )
    .filter(({ name }) => !claims.some((one) => one.name === name && one.phase === "Bound"));
}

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

function formatGib(bytes: number): string {
  return `${(bytes / GIB).toFixed(2)} GiB`;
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
