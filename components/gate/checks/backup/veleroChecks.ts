import { kubectl } from "../../../config/commands";
import type { MigrationConfig } from "../../../config/configSchema";
import type { RemedyPart } from "../../../config/remedy";
import { amount } from "../../../text/text";
import { hasLeftOldStore } from "../../derived/progress";
import { waive } from "../../waivers";
import { fail, judgeObserved, notApplicable, pass, unclear, type Check } from "../check";
import { judgeAge } from "./judgeAge";

/** Maximum age of a Velero backup. Two days allow a daily backup to miss one run. */
const VELERO_HOURS = 48;

/** Checks that Velero, if it is installed, could restore the server. */
export const veleroChecks: readonly Check[] = [
  // See github.com/devantler-tech/platform#1996.
  {
    id: "velero-readable",
    stage: "cutover",
    hazard: {
      ids: ["I25"],
      loss: "the program cannot check that the Velero backup contains OpenBao's volume",
    },
    severity: "warn",
    waivable: true,
    observe: "Velero's Backups, in every namespace",
    judge: ({ velero }) => {
      const expected = "permission to list Velero's Backups, if Velero is installed";
      if (!velero.known && velero.failure === "forbidden") return fail(velero.why, expected);
      return judgeObserved(velero, expected, (backups) =>
        pass(backups === undefined ? "Velero is not installed" : "the Backups can be listed", expected),
      );
    },
    remedy: [
      "Ask for permission to list Velero's Backups, or have somebody check the newest one. This is the request that failed:",
      kubectl(["get", "backups.velero.io"], "all-namespaces"),
    ],
  },
  // See github.com/devantler-tech/platform#1996, #1979, #2021.
  {
    id: "velero-backup",
    stage: "cutover",
    hazard: {
      ids: ["I25", "F30", "F31"],
      loss: "the only backup outside the volume is incomplete, out of date, or lacks OpenBao's data",
    },
    severity: "block",
    waivable: true,
    observe:
      "the newest Velero Backup of the namespace: its phase, its age, and the volumes that it contains. A volume counts if there is a pod volume backup, a data upload or a VolumeSnapshot for it, or if there are as many snapshots as bound PersistentVolumeClaims",
    judge: (state, config) => {
      const { release } = config;
      const expected = `a Completed Velero backup, at most ${VELERO_HOURS} hours old, with the volume data of ${release}-0`;
      if (hasLeftOldStore(state)) return notApplicable("the cutover has already begun");
      // A user with permissions in only one namespace cannot list Backups. Check velero-readable reports
      // that.
      if (!state.velero.known) return notApplicable("Velero's Backups could not be listed");
      if (state.velero.value === undefined) return notApplicable("Velero is not installed");
      const { newest } = state.velero.value;
      if (newest === undefined) return fail("no Velero backup includes this namespace", expected);
      if (newest.phase !== "Completed") return fail(`${newest.name} is ${newest.phase}`, expected);
      if (newest.lostLocation !== undefined)
        return fail(`${newest.name} is stored at ${newest.lostLocation}, which is Unavailable`, expected, [
          "Repair that BackupStorageLocation, or take a backup to one that is Available.",
          ...waiveVelero(config, state.takenAt),
        ]);
      const hasDataVolume = newest.volumes.some((one) =>
        [`${release}-0/data`, `data-${release}-0`].includes(one),
      );
      if (!hasDataVolume && newest.snapshots.completed === 0) {
        return fail(
          `${newest.name} contains ${newest.volumes.join(", ") || "no volume"} of this namespace`,
          expected,
        );
      }
      const age = judgeAge(state, newest.completedAt, VELERO_HOURS, newest.name, expected);
      if (hasDataVolume || age.verdict === "fail") return age;
      const { attempted, completed, errors, claims, own = [], narrowed } = newest.snapshots;
      const found = `${newest.name} contains ${completed} of ${amount(attempted, "volume snapshot")}`;
      if (completed < attempted || errors > 0) return fail(`${found}, ${amount(errors, "error")}`, expected);
      // If there are as many volume snapshots as bound PersistentVolumeClaims, and the Backup's spec excludes
      // nothing, then one of the snapshots is of the server's data volume.
      const taken = own.includes(`data-${release}-0`);
      if (claims !== undefined && taken && completed >= claims && narrowed.length === 0)
        return pass(`${found}, one for each of ${amount(claims, "bound claim")}`, expected);
      const counted =
        claims === undefined ? "claims that could not be counted" : amount(claims, "bound claim");
      const exclusions = narrowed.length === 0 ? "" : `, and its spec has ${narrowed.join(", ")}`;
      return unclear(
        `${found} for ${counted}${exclusions}, so the volume of ${release}-0 may be missing`,
        expected,
      );
    },
    remedy: (config, now) => [
      `Take a Velero backup of the namespace ${config.namespace} with its volumes while the server runs, and read its warnings.`,
      ...waiveVelero(config, now),
    ],
  },
];

function waiveVelero(config: MigrationConfig, now: string): RemedyPart[] {
  return [
    "If you have another backup of the volume, waive this check:",
    waive("velero-backup", "The volume has another backup", config, now),
  ];
}
