import { docsPath, removeConfig, setConfig } from "../../../config/commands";
import type { RemedyPart } from "../../../config/remedy";
import { SNAPSHOTS_PAGE, volumeFindings, type VolumeFinding } from "../../read/volumeUsers/volumeFindings";
import type { Volume } from "../../read/volumeUsers/volumeUser";
import { valueOr } from "../../read/observed";
import { MOVER } from "../../read/storage/readDataVolume";
import type { ClusterState } from "../../read/clusterState";
import {
  hasValuesAheadOfStop,
  isDataMigrated,
  isPastOldServer,
  isPastStage,
  server0,
} from "../../derived/progress";
import { fail, failIfAny, notApplicable, pass, judgeObserved, shortList, type Check } from "../check";
import { haSteps, storeSteps } from "./storeRemedies";
import { applyValues, CHECK_RAFT_CONTENT, DO_NOT_RESTART, keepsStorage } from "../shared/remedyParts";
import { selectorMatchesLabels } from "../../../cluster/selector";
import { isStandalone } from "../../derived/raftSource";
import { isAtLeast } from "../../../text/version";
import { VALUES } from "../../../chart/values";

const BEGUN = "the cutover has stopped the old server";

/** Checks where the store is located, and which other pods can access its files. */
export const storeLocationChecks: readonly Check[] = [
  // See openbao-helm _helpers.tpl, openbao.volumeclaims; openbao physical/raft/fsm.go.
  {
    id: "store-place",
    // This check applies to every stage, not only to stage backup: its remedy restarts the server, so the
    // first preview should report the problem.
    stage: "every",
    hazard: {
      ids: ["I17", "I18"],
      loss: "the migration does not find the store, or the additional servers have no volume for their own stores",
    },
    severity: "block",
    waivable: false,
    explains: [
      "data-claim-bound",
      "immutable-fields",
      "reclaim-policy",
      "shared-claims",
      "files-on-volume",
      "volume-users",
    ],
    examines: "the path in the storage block, compared with the volume mounts of the server's container",
    judge: (state, config) => {
      const { release, replicas } = config;
      const claim = `data-${release}-0`;
      const expected = `the store at the top of the claim ${claim}, which the chart creates`;
      const place = valueOr(state.storePlace, undefined);
      if (isPastOldServer(state)) return notApplicable(BEGUN);
      if (place === undefined) return notApplicable("the server config names no folder for the store");
      const { path, on, words: volumeDescription, folder } = place;
      // With the migration method "none", which keeps the existing Raft store, no Job reads the store, so it
      // may stay in a subfolder. But only OpenBao 2.7 and later create that folder on a follower's empty volume.
      const createsFolder = isAtLeast(server0(state)?.seal.version ?? "", "2.7");
      const mayStay = state.method.keepsStore && (replicas === 1 || place.isPrepared || createsFolder);
      if (on === "data" && !place.isOwn && (folder === "" || mayStay)) {
        if (!place.hasMover) return pass(path, expected);
        const remedy = [
          `Once the server has started with it and serves your secrets, remove ${MOVER} from ${VALUES.extraInitContainers}.`,
          applyValues(config),
        ];
        return fail(
          `the init container ${MOVER} is still there, and would run on each new server`,
          expected,
          remedy,
        );
      }
      const image = valueOr(state.statefulSet, undefined)?.image ?? "";
      const found = `the store ${path} is ${folder === "" ? "on" : `in the folder "${folder}" of`} ${volumeDescription}${place.isOwn ? `, which ${VALUES.volumes} names` : ""}`;
      const goal = {
        data: `Move the store to the top of the claim ${claim}, where the chart expects it. The server has to restart for that.`,
        other: `Copy the store to the claim ${claim}, and leave ${volumeDescription} as it is. The server has to restart for that.`,
        pod: `DO NOT RESTART THE SERVER YET: the store would be lost. Copy it to the claim ${claim}.`,
      }[on];
      const steps = keepsStorage(state) ? storeSteps(place, config, image) : [DO_NOT_RESTART];
      const backups =
        on === "other"
          ? `From then on, ${volumeDescription} no longer gets any writes. Point every tool that backs it up at the claim ${claim}, or its backups will be out of date without any error.`
          : `The store's files then have a new location. Update every tool that backs them up to use the top of the claim ${claim}.`;
      return fail(found, expected, [goal, ...steps, backups]);
    },
    remedy: `Move the store to the top of the chart's data volume, and point your backup tools at the new location. The finding has the steps. Do not just enable ${VALUES.dataStorage} or change the path: the server would start empty.`,
  },
  // See openbao-helm _helpers.tpl, openbao.mode.
  {
    id: "standalone-on-raft",
    stage: "every",
    hazard: {
      ids: ["I4", "I35"],
      loss: "in standalone mode the chart runs only one server, so no follower can be added",
    },
    severity: "block",
    waivable: false,
    explains: [
      "values-match-store",
      "carry-fits-storage",
      "server-config",
      "raft-join",
      "move-journalled",
      // With the default migration method, the following checks mistake a server on Raft for one that was already
      // migrated.
      "one-disruption-budget",
      "plaintext-listener",
      "weak-seal",
    ],
    examines: "the storage block of a release in standalone mode",
    judge: (state, config) => {
      const expected = "the migration method none for a Raft node in standalone mode";
      const lacks = valueOr(state.serverConfig, undefined)?.raftLacks;
      if (isPastOldServer(state)) return notApplicable(BEGUN);
      if (state.method.keepsStore) return notApplicable("this program switches the mode itself");
      if (lacks === undefined || hasValuesAheadOfStop(state) || !isStandalone(state, config))
        return pass("the mode fits the storage block", expected);
      return fail(`${VALUES.standaloneConfig} has storage "raft"`, expected, [
        CHECK_RAFT_CONTENT,
        "The data is on Raft already. To keep the store, save a snapshot, and only add nodes:",
        ...(state.method.startsEmpty ? (["reseed", "snapshot"] as const) : [])
          .filter((key) => config[key] !== undefined)
          .map(removeConfig),
        setConfig({ carry: "none", "snapshot.file": "raft.snap" }),
        ...(state.method.startsEmpty
          ? [`The migration method ${config.carry} needs HA mode first.`, ...haSteps(lacks, config, state)]
          : []),
      ]);
    },
    remedy: "Set the config key carry to none. The cutover then switches the mode itself.",
  },
  {
    id: "volume-writers",
    stage: "cutover",
    hazard: {
      ids: ["F22"],
      loss: "another pod that mounts the data volume could write to the store while it is being copied, and nothing would verify those writes",
    },
    severity: "block",
    waivable: false,
    examines: "pods that can write to the claim data-<release>-0, other than the server's and those of Jobs",
    judge: (state, { release }) => {
      const expected = `no other pod that can write to claim data-${release}-0`;
      if (!willStopServer(state))
        return notApplicable("the server will not be stopped, or the step that stops it checks this itself");
      return judgeObserved(state.volumeUsers, expected, ({ writingPods }) =>
        failIfAny(
          writingPods.map((name) => `pod ${name}`),
          "none",
          expected,
        ),
      );
    },
    remedy:
      "Stop that pod, for example by scaling its Deployment to 0. Or let it mount the claim with readOnly: true.",
  },
  // See openbao.org, Storage: backups.
  {
    id: "volume-users",
    stage: "every",
    hazard: {
      ids: ["F89", "I24", "I34"],
      loss: "on Raft, a copy of the data volume's files is not a reliable backup, and the first server's audit log lacks the requests that another leader has served",
    },
    severity: "warn",
    waivable: true,
    examines:
      "CronJobs, pods and their workloads that mount claim data-<release>-0 or audit-<release>-0, sidecars on the data volume, and CronJobs that read either volume or the first pod's log with kubectl. Also the annotations of K8up, Velero, Kasten and Stash, and, if you may list them, the Schedules of K8up and Velero, VolSync's ReplicationSources and the newest Velero Backup",
    judge: (state, config) => {
      const expected =
        "backups that use Raft snapshots, nothing else that accesses the data volume, and the same readers for the audit log of every server";
      return judgeObserved(state.volumeUsers, expected, (view) => {
        // Until the server is stopped, check volume-writers reports the pods that can write to its data.
        const users = view.users.filter(
          ({ source }) => !(source.type === "workload" && source.staysWriting && willStopServer(state)),
        );
        const findings = [...volumeFindings({ ...view, users }, config), ...veleroFindings(state)];
        if (findings.length === 0) return pass("none", expected);
        return fail(shortList(findings.map(({ found }) => found)), expected, volumeRemedy(findings, state));
      });
    },
    remedy:
      "After stage land, replace a backup of the data volume with Raft snapshots, and copy whatever reads the first server's audit log for each other server. The finding has the commands.",
  },
];

function willStopServer(state: ClusterState): boolean {
  return !state.method.keepsStore && !isDataMigrated(state) && !isPastOldServer(state);
}

function volumeRemedy(findings: readonly VolumeFinding[], state: ClusterState): RemedyPart[] {
  const has = (volume: Volume): boolean => findings.some((one) => one.volume === volume);
  const timing = [
    "Make these changes after stage land.",
    ...(has("audit") ? ["The other servers and their claims do not exist before stage replicas."] : []),
    ...(has("data") && willStopServer(state)
      ? ["The migration does not pause a backup operator, so run the cutover when no backup is due."]
      : []),
  ];
  return [
    ...(isPastStage(state, "land") ? [] : [timing.join(" ")]),
    ...findings.flatMap(({ found, fix, commands }) => [
      findings.length > 1 ? `${found}. ${fix}` : fix,
      ...commands,
    ]),
  ];
}

/** Describes the file system backup and the hooks of the newest Velero Backup, which need no annotation. */
function veleroFindings({ velero, statefulSet }: ClusterState): VolumeFinding[] {
  const backup = valueOr(velero, undefined)?.[0];
  if (backup === undefined) return [];
  const labels = valueOr(statefulSet, undefined)?.podLabels ?? {};
  return [
    ...(backup.copies.some(({ kind }) => kind === "PodVolumeBackup") ? ["copies the data volume"] : []),
    ...(backup.hookSelectors.some((one) => selectorMatchesLabels(one, labels))
      ? ["runs a command in the server's pod"]
      : []),
  ].map((effect) => ({
    volume: "data",
    found: `Velero ${effect} (Backup ${backup.name})`,
    fix: `Schedule Raft snapshots, and rely on them instead: ${docsPath(SNAPSHOTS_PAGE)}`,
    commands: [],
  }));
}
