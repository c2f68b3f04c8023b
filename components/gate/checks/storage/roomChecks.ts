import { amount } from "../../../text/text.ts";
import {
  fail,
  failIfAny,
  notApplicable,
  pass,
  judgeObserved,
  shortList,
  unclear,
  unread,
  type Check,
} from "../check.ts";
import { valueOr } from "../../read/observed.ts";
import { reaches } from "../../../config/configSchema.ts";
import { endsOutage, hasLanded, hasLeftOldStore, migrationIn, server0 } from "../../derived/progress.ts";
import { bytesOf } from "../../../cluster/fields.ts";
import { FILE_STORAGE } from "../../../sources/fileStorage/fileStorage.ts";
import { sourceKind } from "../../../sources/sourceKinds.ts";

const GIB = 1024 ** 3;
/**
 * The free space, in bytes, that Raft needs in addition. An empty Raft store preallocates two files of 16
 * MiB, and the same amount again is reserved for the log.
 */
export const RAFT_FLOOR = 64 * 1024 ** 2;

/** Checks the free space on the data volume and on the audit volumes. */
export const roomChecks: readonly Check[] = [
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

function formatGib(bytes: number): string {
  return `${(bytes / GIB).toFixed(2)} GiB`;
}
