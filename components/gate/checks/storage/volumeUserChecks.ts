import type { MigrationConfig } from "../../../config/configSchema.ts";
import { docsPath } from "../../../config/commands.ts";
import type { RemedyPart } from "../../../config/remedy.ts";
import { hasLanded, willStopServer } from "../../derived/progress.ts";
import type { ClusterState } from "../../read/clusterState.ts";
import { valueOr } from "../../read/observed.ts";
import type { VolumeUsersView } from "../../read/volumeUsers/readVolumeUsers.ts";
import { SNAPSHOTS_PAGE, volumeFindings, type VolumeFinding } from "../../read/volumeUsers/volumeFindings.ts";
import type { VolumeUser } from "../../read/volumeUsers/volumeUser.ts";
import { waive } from "../../waivers.ts";
import { fail, judgeObserved, pass, shortList, unread, type Check, type Judgement } from "../check.ts";
import { afterVerify, untilLanded } from "../shared/untilLanded.ts";

export const VOLUME_USERS_CHECK = "volume-users";

const EXPECTED =
  "scheduled Raft snapshots if anything copies the data volume, and the same readers for the audit log of every server";

/** Checks that what backs up the first server, or exports its audit log, has a successor that works on Raft. */
export const volumeUserChecks: readonly Check[] = [
  // See openbao.org, Storage: backups.
  {
    id: VOLUME_USERS_CHECK,
    stage: "land",
    hazard: {
      ids: ["F89", "I24", "I34"],
      loss: "on Raft, a copy of the data volume's files is not a reliable backup, and the first server's audit log lacks the requests that another leader has served",
    },
    severity: "block",
    waivable: true,
    skippedInOutage: true,
    examines:
      "CronJobs, pods and their workloads that mount claim data-<release>-0 or audit-<release>-0, sidecars on the data volume, and CronJobs that read either volume or the first pod's log with kubectl. Also the annotations of K8up, Velero, Kasten and Stash, and, if you may list them, the Schedules of K8up and Velero, VolSync's ReplicationSources and Velero's Backups. A user of the data volume is accepted once a workload or a backup hook takes Raft snapshots",
    judge: untilLanded((state, config) =>
      judgeObserved(state.volumeUsers, EXPECTED, (view) => judgeUsers(view, state, config)),
    ),
    remedy:
      "Between the stages verify and land, schedule Raft snapshots, and copy whatever reads the first server's audit log for each other server. The finding has the commands.",
  },
];

function judgeUsers(view: VolumeUsersView, state: ClusterState, config: MigrationConfig): Judgement {
  const hasSnapshots = valueOr(state.unsealers, undefined)?.schedulesSnapshots === true;
  // Until the server is stopped, check volume-writers reports the pods that can write to its data.
  const isReported = ({ source }: VolumeUser): boolean =>
    source.type === "workload" && source.staysWriting && willStopServer(state);
  const users = view.users.filter((one) => !isReported(one) && !(one.volume === "data" && hasSnapshots));
  const findings = volumeFindings({ ...view, users }, config);
  if (findings.length === 0)
    return view.unread[0] === undefined ? pass("none", EXPECTED) : unread(view.unread[0], EXPECTED);
  // A script may print the server's log for another purpose, and that log need not have an audit device.
  const certain = users.filter(({ source }) => !(source.type === "workload" && source.access === "logs"));
  return {
    ...fail(shortList(findings.map(({ found }) => found)), EXPECTED, remedyFor(findings, state, config)),
    isOnlyWarning: volumeFindings({ ...view, users: certain }, config).length === 0,
  };
}

function remedyFor(
  findings: readonly VolumeFinding[],
  state: ClusterState,
  config: MigrationConfig,
): RemedyPart[] {
  const audit = findings.filter(({ volume }) => volume === "audit");
  const hasData = audit.length < findings.length;
  return [
    ...(hasData && willStopServer(state)
      ? ["The migration does not pause a backup operator, so run the cutover when no backup is due."]
      : []),
    ...afterVerify(state, config),
    ...(hasData
      ? [
          `Schedule Raft snapshots with the CronJob in ${docsPath(SNAPSHOTS_PAGE)}. Stage land then tells you how to stop the old backup.`,
        ]
      : []),
    ...audit.flatMap(({ found, fix, commands }) => [
      findings.length > 1 ? `${found}. ${fix}` : fix,
      ...commands,
    ]),
    ...(hasLanded(state)
      ? []
      : [
          "If you do not rely on what was found, or have replaced it in a way that this check cannot see, waive the check:",
          waive(VOLUME_USERS_CHECK, "Backups and audit logs are covered otherwise", config, state.takenAt),
        ]),
  ];
}
