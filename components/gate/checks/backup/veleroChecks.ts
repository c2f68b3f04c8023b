import { kubectl } from "../../../config/commands.ts";
import type { MigrationConfig } from "../../../config/configSchema.ts";
import type { RemedyPart } from "../../../config/remedy.ts";
import type { KeySecretView } from "../../../openbao/keys/keySecretView.ts";
import { amount } from "../../../text/text.ts";
import { hasLeftOldStore } from "../../derived/progress.ts";
import type { VeleroView } from "../../read/backup/readVelero.ts";
import type { ClusterState } from "../../read/clusterState.ts";
import { valueOr } from "../../read/observed.ts";
import { waive } from "../../waivers.ts";
import { fail, judgeObserved, notApplicable, pass, type Check, type Judgement } from "../check.ts";
import { expectedBackup, judgeVeleroBackup } from "./judgeVeleroBackup.ts";

/** A finding describes only the newest backups, because a schedule may have made hundreds. */
const SHOWN_BACKUPS = 2;

/** Checks that Velero, if it is installed, could restore the server. */
export const veleroChecks: readonly Check[] = [
  // See devantler-tech/platform#1996.
  {
    id: "velero-readable",
    stage: "cutover",
    hazard: {
      ids: ["I25"],
      loss: "the program cannot check that the Velero backup contains OpenBao's volume",
    },
    severity: "warn",
    waivable: true,
    examines: "Velero's Backups, in every namespace",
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
  // See devantler-tech/platform#1996, devantler-tech/platform#1979, devantler-tech/platform#2021.
  {
    id: "velero-backup",
    stage: "cutover",
    hazard: {
      ids: ["I25", "F30", "F31"],
      loss: "the only backup outside the volume is incomplete, out of date, or lacks OpenBao's data",
    },
    severity: "block",
    waivable: true,
    examines:
      "each Velero Backup of the namespace: its phase, its age, and whether it has the data of the present claim data-<release>-0. That takes a PodVolumeBackup or DataUpload with the claim's UID and a snapshotID, or a ready VolumeSnapshot. Without those, there must be a snapshot for each bound claim, and no reason for Velero to skip this one. That count is not enough for a Backup that is PartiallyFailed",
    judge: (state, config) =>
      judgeBackups(state, (backups) => {
        const judgements = backups.map((backup) => judgeVeleroBackup(backup, state, config));
        const accepted = judgements.find(({ verdict }) => verdict === "pass");
        if (accepted !== undefined) return accepted;
        const [newest] = judgements;
        if (newest === undefined)
          return fail("no Velero backup includes this namespace", expectedBackup(config));
        const older = judgements.length - SHOWN_BACKUPS;
        const found = [
          ...judgements.slice(0, SHOWN_BACKUPS).map((one) => one.found),
          ...(older > 0 ? [`${amount(older, "older backup")} cannot be accepted either`] : []),
        ].join("; ");
        const advice = typeof newest.remedy === "string" ? newest.remedy : undefined;
        return { ...newest, found, remedy: backupRemedy(config, state.takenAt, advice) };
      }),
    remedy: (config, now) => backupRemedy(config, now),
  },
  {
    id: "velero-key-secret",
    stage: "cutover",
    hazard: {
      ids: ["I25"],
      loss: "a server that you restore from that backup stays sealed, unless you have its keys in another place",
    },
    severity: "warn",
    waivable: true,
    examines:
      "the resource filters and label selectors of the Backups that check velero-backup accepts, and the labels and age of the key Secret",
    judge: (state, config) =>
      judgeBackups(state, (backups) => {
        const secret = `the Secret ${config.keySecret.name}`;
        const expected = `a Velero backup that has both the data and ${secret}`;
        if (!hasUnsealKey(valueOr(state.keySecret, undefined)))
          return notApplicable("no unseal key was found in a Secret");
        const accepted = backups.filter((one) => judgeVeleroBackup(one, state, config).verdict === "pass");
        const backup = accepted.find((one) => one.keySecretExclusions.length === 0) ?? accepted[0];
        if (backup === undefined) return notApplicable("check velero-backup accepts no backup");
        const { name, keySecretExclusions } = backup;
        return keySecretExclusions.length === 0
          ? pass(`the spec of ${name} includes ${secret}`, expected)
          : fail(`${name} lacks ${secret}, because ${keySecretExclusions.join(", and ")}`, expected);
      }),
    remedy: ({ keySecret }) =>
      `Make sure that you have the keys of the Secret ${keySecret.name} outside this cluster. Or take a new Velero backup that includes this Secret, but then anyone who can read the backup can also unseal its data.`,
  },
];

function judgeBackups(state: ClusterState, judge: (backups: readonly VeleroView[]) => Judgement): Judgement {
  if (hasLeftOldStore(state)) return notApplicable("the cutover has already begun");
  // A user with permissions in only one namespace cannot list Backups. Check velero-readable reports that.
  if (!state.velero.known) return notApplicable("Velero's Backups could not be listed");
  const backups = state.velero.value;
  return backups === undefined ? notApplicable("Velero is not installed") : judge(backups);
}

function hasUnsealKey(secret: KeySecretView | undefined): boolean {
  return Object.values(secret?.unsealKeys ?? {}).some(({ present }) => present);
}

function backupRemedy(config: MigrationConfig, now: string, advice?: string): RemedyPart[] {
  return [
    advice ??
      `Take a Velero backup of the namespace ${config.namespace} with its volumes while the server runs, and read its warnings.`,
    "If you have another backup of the volume, waive this check:",
    waive("velero-backup", "The volume has another backup", config, now),
  ];
}
