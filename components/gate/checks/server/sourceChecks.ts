import { docsPath, kubectl, own, setConfig } from "../../../config/commands.ts";
import { reaches } from "../../../config/configSchema.ts";
import {
  fail,
  failIfAny,
  notApplicable,
  pass,
  judgeObserved,
  judgeExisting,
  unclear,
  type Check,
  shortList,
} from "../check.ts";
import { diagnose, remedyWithWarning } from "../../diagnosis/diagnosis.ts";
import { unsealMethodIn } from "../../derived/seal.ts";
import { diagnosePod } from "../../diagnosis/podDiagnosis.ts";
import { CHECK_RAFT_CONTENT } from "../shared/remedyParts.ts";
import { revertChange } from "../../diagnosis/revertChange.ts";
import { SOURCE_CHECK, whyHealthIsNotNeeded } from "../../diagnosis/stopsRun.ts";
import { valueOr } from "../../read/observed.ts";
import {
  cutoverIsUnderWay,
  hasValuesAheadOfStop,
  isDataMigrated,
  replicasAreUnderWay,
  sealIsChanging,
  standbysAreRestarting,
  server0,
} from "../../derived/progress.ts";
import { getsClusterValues } from "../../derived/raftSource.ts";
import { withServer } from "../shared/withServer.ts";
import { classifyStorage, isSource } from "../../../sources/sourceKinds.ts";
import { amount } from "../../../text/text.ts";
import { pathOf, VALUES } from "../../../chart/values.ts";
import { ALREADY_MIGRATED } from "../../../run/rollbackRefusals.ts";
import { recordsOf } from "../../../cluster/stepRecords.ts";

const SEAL_CHANGES = "the seal is being changed, and step seal-migration unseals the servers itself";

/** Checks the state of the running servers, and whether they can be migrated. */
export const sourceChecks: readonly Check[] = [
  // See openbao/openbao#1423.
  {
    id: "source-unsealed",
    stage: "every",
    hazard: {
      ids: ["H2", "F73", "F24", "I18"],
      loss: "the program cannot confirm that the store is intact unless the server is running and unsealed",
    },
    severity: "block",
    waivable: false,
    examines: "the diagnosis of the server, which the status command also shows",
    judge: (state, config) => {
      const expected = "an initialised, unsealed server that would also survive a restart";
      const diagnosis = diagnose(state, config);
      const why = whyHealthIsNotNeeded(state, diagnosis);
      if (why !== undefined) return notApplicable(why);
      return judgeExisting(state.statefulSet, "the StatefulSet", expected, () =>
        judgeObserved(state.pods, expected, () => {
          const { state: serverState, cause } = diagnosis;
          const remedy = remedyWithWarning(diagnosis);
          // The run itself sets the label that the Service for the active node lacks.
          // The checks of the later stages judge the other servers.
          const isOfOther = diagnosis.hangs === true || serverState === "cut-off";
          const isFirstWell = isOfOther && diagnosis.served === true && server0(state)?.seal.sealed === false;
          // The cutover continues with the values for Raft that it has applied.
          const isInCutover = serverState === "breaks-on-restart" && hasValuesAheadOfStop(state);
          if (serverState === "available" || serverState === "no-endpoint" || isFirstWell || isInCutover)
            return pass(`${config.release}-0 is unsealed`, expected);
          if (serverState === "old-values")
            return notApplicable("check old-values-again reports this problem");
          return {
            ...(serverState === "unknown" ? unclear : fail)(cause, expected),
            ...(remedy.length > 0 && { remedy }),
          };
        }),
      );
    },
    remedy: [
      `Never initialise the server. The status names the cause and its remedy, and ${docsPath("emergency.md")} leads to each rescue:`,
      own("status"),
    ],
  },
  {
    id: SOURCE_CHECK,
    stage: "every",
    hazard: {
      ids: ["H2", "I12"],
      loss: "the first stages would change the cluster for a migration that cannot be completed",
    },
    severity: "block",
    waivable: false,
    explains: "all",
    examines: "the storage type and the version of the first server, before the cutover",
    judge: (state, config) => {
      const expected = "a storage and a version of OpenBao that this release migrates";
      const { refusal } = diagnose(state, config);
      if (refusal !== undefined) return fail(refusal, expected);
      return server0(state) === undefined
        ? notApplicable("the first server gave no answer")
        : pass("nothing rules this server out", expected);
    },
    remedy:
      "Change nothing. Do not downgrade OpenBao or switch its storage, because the server may then not open its store.",
  },
  {
    id: "carry-fits-storage",
    stage: "cutover",
    hazard: {
      ids: ["H2", "F19"],
      loss: "a migration method that cannot read the server's storage copies nothing, but reports success",
    },
    severity: "block",
    waivable: false,
    explains: ["server-config"],
    examines: "storage_type of the first server",
    judge: (state, config) => {
      if (cutoverIsUnderWay(state)) return notApplicable("the cutover is in progress");
      const { copiesEntries, sources, oneNode } = state.method;
      if (!copiesEntries && isDataMigrated(state)) return notApplicable("the data has already been migrated");
      const expected = `storage ${sources.join(" or ")} for the migration method "${config.carry}"${oneNode ? ", with one replica and one Raft node" : ""}`;
      return withServer(state, expected, ({ storageType }) => {
        if (classifyStorage(storageType) === "foreign")
          return notApplicable("no migration method reads this storage");
        const replicas = valueOr(state.statefulSet, undefined)?.replicas ?? 1;
        const token = valueOr(state.token, undefined);
        const peers = token === undefined ? 1 : valueOr(token.peers, []).length;
        const found = `storage "${storageType}"${oneNode ? `, ${amount(replicas, "replica")}, ${amount(peers, "Raft node")}` : ""}`;
        const good = sources.includes(storageType) && (!oneNode || (replicas === 1 && peers === 1));
        if (good) return pass(found, expected);
        if (isSource(storageType))
          return fail(found, expected, [
            "This storage is copied by the default migration method:",
            setConfig({ carry: "migrate" }),
          ]);
        return replicas === 1 && peers === 1
          ? fail(found, expected, [
              CHECK_RAFT_CONTENT,
              "The server is on Raft already. To keep its store, save a snapshot, and only add nodes:",
              setConfig({ carry: "none", "snapshot.file": "raft.snap" }),
            ])
          : fail(found, expected, "The server is a Raft cluster already, so there is nothing to migrate.");
      });
    },
    remedy:
      "Set config key carry to migrate for file storage and PebbleDB, and to none or restore for one node on Raft.",
  },
  // See openbao-helm values.yaml (OnDelete); devantler-tech/platform#1982, devantler-tech/platform#1965.
  {
    id: "values-match-store",
    stage: "every",
    hazard: {
      ids: ["I1", "I4", "F56"],
      loss: "the Helm values select another storage than the one that has the data, so OpenBao starts empty after its next restart",
    },
    severity: "block",
    waivable: false,
    examines: "the mode in the release's Helm values, against the storage type of the running server",
    judge: (state, { helmRelease }) => {
      const expected = `standalone values on the old storage, or ${pathOf(VALUES.raft).slice(1).join(".")} values on storage raft`;
      // Check server-config no longer runs once the data is on Raft, but each run still converts the
      // standalone server config to a Raft config. So an error in that conversion has to be reported here.
      const fault = valueOr(state.serverConfig, undefined)?.fault;
      if (
        fault !== undefined &&
        isDataMigrated(state) &&
        valueOr(state.release, undefined)?.mode === "standalone"
      )
        return fail(fault, expected);
      if (cutoverIsUnderWay(state)) return notApplicable("the cutover is in progress");
      if (sealIsChanging(state)) return notApplicable(SEAL_CHANGES);
      return judgeExisting(state.release, "the release", expected, ({ mode }) =>
        withServer(state, expected, ({ storageType }) => {
          const found = `${mode} values, storage "${storageType}"`;
          const fits = storageType === "raft" ? mode === "raft" : mode === "standalone";
          const selectsRaft = valueOr(state.serverConfig, undefined)?.storage === "raft";
          if (fits || (storageType === "raft" && selectsRaft && getsClusterValues(state)))
            return pass(found, expected);
          if (hasValuesAheadOfStop(state))
            return pass(`${found}, as the cutover needs them before the stop`, expected);
          const hasParentChart = helmRelease?.dependency !== undefined;
          const hint =
            "; the parent chart's values.yaml is not read, so the HelmRelease has to set these values";
          return fail(`${found}${hasParentChart ? hint : ""}`, expected);
        }),
      );
    },
    remedy: (config, _now, state) => [
      "Do not restart the pod. The migration changes these values itself.",
      ...revertChange(
        state,
        config,
        state &&
          valueOr(state.release, undefined)?.mode === "raft" &&
          isSource(server0(state)?.seal.storageType),
      ),
    ],
  },
  {
    id: "move-journalled",
    stage: "every",
    hazard: {
      ids: ["F5"],
      loss: "a run from a new Pulumi stack stops at the start of the cutover, because there is nothing to migrate",
    },
    // The check finds a server that is on Raft although its journal records no migration. That is only a warning:
    // the stack that did the migration remembers its steps as done, and runs none of them again.
    severity: "warn",
    waivable: true,
    examines:
      "the release's server mode and whether it is paused, the storage type, and whether the journal records the start of a cutover (step pause)",
    judge: (state, { stage }) => {
      const expected = "a journal that records the migration";
      const { method, release, journal } = state;
      if (!method.copiesEntries || !isDataMigrated(state) || !reaches(stage, "cutover"))
        return notApplicable(
          "no migration from the old storage has been completed, so the journal need not record one",
        );
      return judgeExisting(release, "the release", expected, ({ mode, pausedByUs }) =>
        judgeObserved(journal, expected, (entries) =>
          mode !== "raft" || pausedByUs || recordsOf(entries).step("pause").hasRun
            ? pass("there is no unrecorded migration", expected)
            : fail(
                "the server runs on Raft, the release is not paused, and the journal records no migration",
                expected,
              ),
        ),
      );
    },
    remedy: ALREADY_MIGRATED,
  },
  // See openbao-helm values.yaml (OnDelete); devantler-tech/platform#1965.
  {
    id: "pod-revision",
    stage: "cutover",
    hazard: {
      ids: ["I4", "I40"],
      loss: "the cutover replaces the pod, which activates a change that the server has never run with",
    },
    severity: "warn",
    waivable: true,
    examines: "each pod's revision, compared with the StatefulSet's updateRevision",
    judge: (state) => {
      const expected = "every pod on the StatefulSet's updateRevision";
      if (cutoverIsUnderWay(state)) return notApplicable("the cutover is in progress");
      // The values for Raft have made a new revision, but the merge may have brought other changes, too.
      if (hasValuesAheadOfStop(state)) {
        const onlyRaft = "no change of the containers other than the node id for Raft";
        return judgeObserved(state.pendingContainers, onlyRaft, (changes) =>
          failIfAny(changes, "only the node id is new", onlyRaft),
        );
      }
      return judgeExisting(state.statefulSet, "the StatefulSet", expected, (set) =>
        judgeObserved(state.pods, expected, (pods) =>
          failIfAny(
            pods
              .filter((pod) => pod.revision !== set.updateRevision)
              .map(({ name }) => {
                const fields = valueOr(state.pendingFields, undefined)?.[name] ?? [];
                return fields.length > 0
                  ? `a restart of ${name} changes ${shortList(fields)}`
                  : `${name} is older than the pod template, from which a setting may have been removed`;
              }),
            set.updateRevision,
            expected,
          ),
        ),
      );
    },
    // The remedy does not advise a restart. The running pod is serving clients, and nothing shows that a new
    // pod would start with the pending change.
    remedy: ({ release }) => [
      "Compare the running pod with the StatefulSet's template. If you do not want the difference, revert it in the Helm values.",
      kubectl(["describe", `pod/${release}-0`, `statefulset/${release}`]),
    ],
  },
  // See openbao-helm _helpers.tpl openbao.replicas.
  {
    id: "replicas-numeric",
    stage: "every",
    hazard: {
      ids: ["I35", "H5"],
      loss: "if the replica count is not a number, the chart starts three servers at once",
    },
    severity: "block",
    waivable: false,
    examines: `${VALUES.replicas} in the release's Helm values`,
    judge: ({ release }) => {
      const expected = `${VALUES.replicas} is not set, or is an odd number without quotes`;
      return judgeExisting(release, "the release", expected, ({ haReplicas }) => {
        if (haReplicas.kind === "absent") return pass("absent", expected);
        const count = haReplicas.number ?? 0;
        return haReplicas.kind === "number" && Number.isInteger(count) && count % 2 === 1
          ? pass(haReplicas.shown, expected)
          : fail(`${haReplicas.kind === "text" ? "the text " : ""}${haReplicas.shown}`, expected);
      });
    },
    remedy: `Write ${VALUES.replicas} as an odd number without quotes, also where a variable is substituted into it.`,
  },
  // See mojaloop/project#4326; openbao/openbao#2274.
  {
    id: "one-cluster",
    stage: "every",
    hazard: {
      ids: ["I27", "I28", "F51"],
      loss: "the servers form two separate clusters, and some writes go to the wrong one",
    },
    severity: "block",
    waivable: false,
    examines: "cluster id and leader of every server that answers",
    judge: (state) => {
      const expected = "one cluster id and at most one leader";
      const answering = Object.entries(state.servers).flatMap(([pod, status]) =>
        status.known ? [{ pod, ...status.value }] : [],
      );
      if (answering.length === 0) return notApplicable("no server answers");
      const ids = [...new Set(answering.flatMap(({ seal }) => seal.clusterId ?? []))];
      const leaders = answering
        .filter((one) => one.isLeader && one.seal.storageType === "raft")
        .map((one) => one.pod);
      if (ids.length > 1) return fail(`cluster ids ${ids.join(", ")}`, expected);
      if (leaders.length > 1) return fail(`leaders ${leaders.join(", ")}`, expected);
      return pass(`${amount(ids.length, "cluster id")}, ${amount(leaders.length, "Raft leader")}`, expected);
    },
    remedy: "Change nothing, and keep every volume, until you know which of the stores has your data.",
  },
  // See devantler-tech/platform#1964, devantler-tech/platform#2055.
  {
    id: "servers-unsealed",
    stage: "verify",
    hazard: { ids: ["I7", "I20"], loss: "a sealed server behind the Service answers clients with 503" },
    severity: "block",
    waivable: true,
    examines: "seal-status of every server",
    judge: (state, config) => {
      if (!isDataMigrated(state)) return notApplicable("the data is not on Raft yet");
      if (replicasAreUnderWay(state)) return notApplicable("the replicas are being added");
      if (cutoverIsUnderWay(state) && !state.method.keepsStore)
        return notApplicable("step unseal-0 has not unsealed the server yet");
      if (standbysAreRestarting(state) && unsealMethodIn(state, config) !== "people")
        return notApplicable("step failover-drill was restarting the standbys, and unseals them");
      const pods = Object.keys(state.servers);
      const findings = pods.flatMap((pod) => diagnosePod(state, config, pod) ?? []);
      const remedy = findings.flatMap((finding) => [...finding.evidence, ...finding.remedy]);
      const causes = findings.map(({ cause }) => cause);
      return {
        ...failIfAny(causes, `${pods.length} unsealed`, "every server unsealed"),
        ...(remedy.length > 0 && { remedy }),
      };
    },
    remedy: "Follow the finding, which has the cause and the remedy for each server.",
  },
];
