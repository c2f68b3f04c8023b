import { fail, failIfAny, notApplicable, pass, judgeObserved, type Check } from "../check";
import { valueOr } from "../../read/observed";
import { cutoverIsUnderWay, isDataMigrated } from "../../derived/progress";
import { applyValues, restartServer } from "../shared/remedyParts";
import { keepRest, VALUES } from "../../../chart/values";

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
      const keepsStorageBlock = valueOr(state.release, undefined)?.mode === "raft";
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
    remedy: (config) => [
      `Move the storage block into ${VALUES.standaloneConfig}, and delete it from the other file. File storage has no credentials, and the running server needs no restart for this. If a file cannot be read, mount it from a Secret with ${VALUES.extraVolumes}. Remove the named variables from ${VALUES.extraEnvironmentVars}.`,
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
      if (valueOr(state.release, undefined)?.mode !== "raft")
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
    id: "files-on-volume",
    stage: "cutover",
    hazard: {
      ids: ["I52"],
      loss: "the other servers start with empty volumes. A server without its certificate or log folder does not start, and the mounts of a missing plugin are unavailable while that server is the leader",
    },
    severity: "block",
    waivable: true,
    followersOnly: true,
    examines:
      "paths in the server config that exist only on the first server's volumes, and what init containers create there",
    judge: (state) => {
      const expected =
        "only files that every server has: in its image, in a Secret, or created by an init container";
      if (cutoverIsUnderWay(state)) return notApplicable("the cutover is in progress");
      const { claims } = state;
      return judgeObserved(state.serverConfig, expected, (config) => {
        if (config === undefined)
          return notApplicable("the server config was not found (see check server-config)");
        const unshared = valueOr(claims, []).filter((one) => one.accessModes.includes("ReadWriteOncePod"));
        // The steps follower-N create the audit log's folder themselves, provided that a Job can mount the
        // volume while the server is using it.
        const isCreatedByStep = ({ setting, volume }: (typeof config.missing)[number]) =>
          setting === "file_path" &&
          volume === "audit" &&
          !unshared.some(({ template }) => template === volume);
        return failIfAny(
          config.missing
            .filter((one) => !isCreatedByStep(one))
            .map(({ setting, path, volume }) => `${setting} ${path} on the ${volume} volume`),
          "no file exists only on the first server's volumes",
          expected,
        );
      });
    },
    remedy: (config, _now, state) => [
      `Put certificates, keys and credentials into a Secret in ${VALUES.extraVolumes}, and plugins into the server's image. For a folder, add an init container that mounts the volume and creates it (${VALUES.extraInitContainers}). Then write the new path into the server config.`,
      keepRest(VALUES.extraVolumes, VALUES.extraInitContainers),
      applyValues(config),
      ...restartServer(config, state),
    ],
  },
];
