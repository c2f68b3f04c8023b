import type { V1StatefulSet } from "@kubernetes/client-node";
import { docsPath } from "../../../config/commands.ts";
import { reaches, type MigrationConfig } from "../../../config/configSchema.ts";
import type { RemedyPart } from "../../../config/remedy.ts";
import { missingLogs, ownVolumes, type VolumePath } from "../../../openbao/config/volumePaths.ts";
import { recordedNodeCount } from "../../../run/state/growth.ts";
import { OWN_FILES_CHECK } from "../../../run/stepInput.ts";
import { absentMaker } from "../../../server/fileMakers.ts";
import { missingFileRemedy, valuesForFiles } from "../../../server/missingFileRemedy.ts";
import type { ClusterState } from "../../read/clusterState.ts";
import { fail, failIfAny, notApplicable, pass, judgeObserved, shortList, type Check } from "../check.ts";
import { valueOr } from "../../read/observed.ts";
import {
  cutoverIsUnderWay,
  endsOutage,
  isDataMigrated,
  isPastStage,
  migrationIn,
} from "../../derived/progress.ts";
import { applyValues, restartServer, stayWithOneNode } from "../shared/remedyParts.ts";
import { keepRest, VALUES } from "../../../chart/values.ts";

const PROVIDE_FILES = [
  `Put certificates, keys and credentials into a Secret in ${VALUES.extraVolumes}, and plugins into the server's image. For a folder, add an init container that mounts the volume and creates it (${VALUES.extraInitContainers}). If a path changes, also change it in the server config.`,
  keepRest(VALUES.extraVolumes, VALUES.extraInitContainers),
];

function remedyOnRaft(change: readonly RemedyPart[]): RemedyPart[] {
  return [
    "No trial migration has tested a new server, because the cutover ran with a single one. If an init container already provides these files, waive this check.",
    ...change,
    `Your values from before the cutover would take OpenBao down, so apply the change as ${docsPath("troubleshooting.md#changing-helm-values")} describes. Skip the last step there, which replaces the pods: the running server has the files.`,
    ...stayWithOneNode(),
  ];
}

/**
 * Checks the server's config for additional config files, and for settings and files that only work on the
 * first server.
 */
export const configChecks: readonly Check[] = [
  // See openbao command/server/config.go, Merge; hashicorp/vault-helm#175.
  {
    id: "config-beside",
    // This check applies to every stage, not only to stage cutover, so that the first preview reports the
    // problem. The earlier stages are of no use to a server that cannot be migrated.
    stage: "every",
    hazard: {
      ids: ["I51", "I4"],
      loss: "the other file or the variable overrides the Raft config that this program writes. After the cutover stops it, the server starts on its old storage, starts empty, or does not start at all",
    },
    severity: "block",
    waivable: true,
    explains: ["store-place"],
    examines: `the -config arguments of the server's container (${VALUES.extraArgs}), the files that they name, and environment variables that configure Raft storage`,
    judge: (state) => {
      const expected = "no storage block and no Raft storage setting outside the chart's own server config";
      if (isDataMigrated(state)) return notApplicable("the data is on Raft already");
      // If the server is already on Raft, its storage block is not changed, so it may be in any file.
      const keepsStorageBlock = state.method.keepsStore || valueOr(state.release, undefined)?.mode === "raft";
      // During the cutover, an unreadable config must not block the run, because that would prolong the
      // outage.
      if (cutoverIsUnderWay(state) && !state.serverConfig.known)
        return notApplicable("the cutover is in progress");
      return judgeObserved(state.serverConfig, expected, (config) => {
        if (config === undefined)
          return notApplicable("the server config was not found (see check server-config)");
        const { files, variables } = config;
        const findings = [
          ...files.flatMap(({ path, readable, hasStorage }) => {
            if (!readable) return [`${path} is not in a Secret or ConfigMap, so this program cannot read it`];
            return hasStorage && !keepsStorageBlock ? [`${path} has a storage block`] : [];
          }),
          ...variables.map((name) => `variable ${name} is set`),
        ];
        return failIfAny(
          findings,
          files.map(({ path }) => `read: ${path}`).join(", ") || "no other config file",
          expected,
        );
      });
    },
    remedy: (config, _now, state) =>
      state?.method.keepsStore === true
        ? [
            `Set each named variable in the storage block of the server config instead, in lower case and without BAO_RAFT_, such as node_id for BAO_RAFT_NODE_ID. Keep its value, and remove the variable from ${VALUES.extraEnvironmentVars} in the same change. If a file cannot be read, mount it from a Secret with ${VALUES.extraVolumes}. The running server needs no restart for this.`,
            keepRest(VALUES.extraVolumes),
            applyValues(config),
          ]
        : [
            `Move the storage block into ${VALUES.standaloneConfig}, and delete it from the other file. That block has no credentials, and the running server needs no restart for this. If a file cannot be read, mount it from a Secret with ${VALUES.extraVolumes}. Remove the named variables from ${VALUES.extraEnvironmentVars}.`,
            keepRest(VALUES.standaloneConfig, VALUES.extraVolumes),
            applyValues(config),
          ],
  },
  // See openbao vault/audit.go, validateAuditFromConfig; openbao-helm _helpers.tpl, openbao.args.
  {
    id: "audit-same-text",
    stage: "cutover",
    hazard: {
      ids: ["F36"],
      loss: "no other server can become the leader, because its audit blocks differ from the stored ones, which contain the first server's name or address",
    },
    severity: "block",
    waivable: true,
    examines: "the audit blocks in the rendered server config, if the server is already on Raft",
    judge: (state) => {
      const expected = "audit blocks with the same text in each pod";
      if (state.method.keepsStore || valueOr(state.release, undefined)?.mode !== "raft")
        return notApplicable("this program writes the first server's values into the audit blocks itself");
      if (cutoverIsUnderWay(state)) return notApplicable("the cutover is in progress");
      return judgeObserved(state.serverConfig, expected, (config) =>
        config?.podWord === undefined
          ? pass("the text is the same in each pod", expected)
          : fail(
              `an audit block contains ${config.podWord}, which the chart replaces with a different text in each pod`,
              expected,
            ),
      );
    },
    remedy: (config, _now, state) => [
      `In the audit blocks of ${VALUES.raftConfig}, write the text that the running server has there, such as ${config.release}-0 in place of HOSTNAME.`,
      applyValues(config),
      ...restartServer(config, state),
    ],
  },
  // See hashicorp/vault#8998; openbao builtin/audit/file, open.
  {
    id: OWN_FILES_CHECK,
    stage: "cutover",
    hazard: {
      ids: ["I52"],
      loss: "the other servers start with empty volumes. A server without its certificate or log folder does not start, and the mounts of a missing plugin are unavailable while that server is the leader",
    },
    severity: "block",
    waivable: true,
    followersOnly: true,
    isDueAgain: addsUntestedFollowers,
    examines:
      "paths in the server config and of audit devices that exist only on the first server's volumes, and what init containers create there",
    judge: (state, migration) => {
      const expected =
        "only files that every server has: in its image, in a Secret, or created by an init container";
      if (cutoverIsUnderWay(state)) return notApplicable("the cutover is in progress");
      return judgeObserved(state.serverConfig, expected, (config) => {
        if (config === undefined)
          return notApplicable("the server config was not found (see check server-config)");
        const layout = valueOr(state.fileLayout, {});
        const missing = [...config.missing, ...missingApiLogs(state, layout, config.missing)].filter(
          (one) => !isCreatedByStep(state, one),
        );
        const certain = missing.filter((one) => one.isDownloaded !== true && !isLeftToTrial(state, one));
        if (missing.length === 0) return pass("no file exists only on the first server's volumes", expected);
        // The verdict is not "pass", because only the trial shows whether those files are created.
        if (certain.length === 0)
          return notApplicable(`a new server or its init containers may create ${describePaths(missing)}`);
        const areLogs = certain.every(({ setting }) => setting === "file_path");
        const logs = certain.map(({ path }) => ({ kind: "log" as const, path }));
        if (isPastStage(state, "cutover")) {
          const change = areLogs ? valuesForFiles(migration, layout, logs) : PROVIDE_FILES;
          return fail(describePaths(certain), expected, remedyOnRaft(change));
        }
        const remedy = areLogs ? missingFileRemedy(migration, layout, logs) : undefined;
        return fail(describePaths(certain), expected, remedy);
      });
    },
    remedy: (config, _now, state) => [...PROVIDE_FILES, applyValues(config), ...restartServer(config, state)],
  },
];

/** Returns true if this run adds followers after a cutover with replicas 1, for which neither this check nor a trial has judged them. */
function addsUntestedFollowers(state: ClusterState, config: MigrationConfig): boolean {
  const migration = migrationIn(state);
  const wasAlone =
    recordedNodeCount(migration) === 1 ||
    migration.step("trial-cutover").result?.observed.isForOneServer === true;
  const areDue = config.replicas > 1 && reaches(config.stage, "replicas") && !isPastStage(state, "replicas");
  return wasAlone && areDue && !endsOutage(state, config);
}

/**
 * Returns the logs of the audit devices that were enabled through the API, and whose folder a new server lacks. An init
 * container may create a folder that its command does not name. The trial migration tests that, but none follows the cutover.
 */
function missingApiLogs(
  state: ClusterState,
  layout: V1StatefulSet,
  declared: readonly VolumePath[],
): VolumePath[] {
  const { token } = state;
  const logs = token.known ? (valueOr(token.value.auditLogs, undefined) ?? []) : [];
  const paths = logs.map(({ path }) => path).filter((path) => !declared.some((one) => one.path === path));
  const inits = layout.spec?.template.spec?.initContainers?.map(({ name }) => name) ?? [];
  return missingLogs(paths, ownVolumes(layout)).filter(({ path, mayBePrepared }) =>
    isPastStage(state, "cutover")
      ? absentMaker(layout, { kind: "log", path }, inits) === undefined
      : !mayBePrepared,
  );
}

/** The steps follower-N create the folder of an audit log, if a Job can mount the volume while the server is using it. */
function isCreatedByStep({ claims }: ClusterState, { setting, volume }: VolumePath): boolean {
  const unshared = valueOr(claims, []).filter((one) => one.accessModes.includes("ReadWriteOncePod"));
  return (
    setting === "file_path" && volume === "audit" && !unshared.some(({ template }) => template === volume)
  );
}

/** The trial migration runs the init containers on empty volumes, and then tests the plugins and the audit logs. */
function isLeftToTrial(state: ClusterState, { setting, volume, mayBePrepared }: VolumePath): boolean {
  const isTested = ["plugin_directory", "file_path"].includes(setting) && volume !== "hostPath";
  return state.method.copiesEntries && !isPastStage(state, "cutover") && mayBePrepared && isTested;
}

function describePaths(paths: readonly VolumePath[]): string {
  return shortList(paths.map(({ setting, path, volume }) => `${setting} ${path} on the ${volume} volume`));
}
