import {
  fail,
  notApplicable,
  pass,
  judgeObserved,
  judgeExisting,
  unclear,
  type Check,
  type Judgement,
} from "../check.ts";
import { tagOf, versionIn } from "../../../openbao/imageTag.ts";
import type { SealStatus } from "../../../openbao/openBaoStatus.ts";
import { takenVersions, versionFit, versionsOf } from "../../../sources/sourceKinds.ts";
import { valueOr } from "../../read/observed.ts";
import {
  cutoverIsUnderWay,
  hasValuesAheadOfStop,
  selectsRaft,
  isDataMigrated,
  server0,
  migrationIn,
} from "../../derived/progress.ts";
import type { ClusterState } from "../../read/clusterState.ts";
import { isStandalone } from "../../derived/raftSource.ts";
import { withServer } from "../shared/withServer.ts";
import type { MigrationConfig } from "../../../config/configSchema.ts";
import { removeConfig } from "../../../config/commands.ts";
import { askToSet } from "../../../config/remedy.ts";
import { applyValues, restartServer } from "../shared/remedyParts.ts";
import { isExact, plainVersion, versionNumbers } from "../../../text/version.ts";
import { VALUES } from "../../../chart/values.ts";
import { isFileStorage, FILES_AT_ROOT } from "../../../sources/fileStorage/fileStorage.ts";

const REFUSED = "check source-supported refuses this server";
/** OpenBao 2.7 has removed file storage, seals and plugins, so that upgrade belongs after the migration. */
const UPGRADE_TO = "2.6";
const TAG_IS_NOT_ENOUGH = `The tag alone does not keep the file storage, because the chart's default config selects PebbleDB from chart 0.30 on. Write the server's config, with storage "file", into ${VALUES.standaloneConfig}, or pin the chart to an exact version before 0.30.`;

/** Checks the server's config, its listener's TLS settings, and the OpenBao version. */
export const versionChecks: readonly Check[] = [
  {
    id: "server-config",
    stage: "cutover",
    hazard: {
      ids: ["F106", "I27"],
      loss: "after the old server is stopped, the new server does not start on Raft, or runs without an audit log",
    },
    severity: "block",
    waivable: false,
    examines: "the standalone server config in the Helm values, converted to a Raft config in memory",
    judge: (state) => {
      const expected = "a server config that can be converted to a Raft config";
      const isConverted = state.method.copiesEntries
        ? cutoverIsUnderWay(state) && selectsRaft(state)
        : !state.method.keepsStore && valueOr(state.release, undefined)?.mode === "raft";
      if (isConverted) return notApplicable("the release is on Raft already");
      return judgeObserved(state.serverConfig, expected, (config) => {
        if (config === undefined) {
          return isDataMigrated(state)
            ? notApplicable("the release is on Raft")
            : unclear("no server config was found", expected);
        }
        // Once the user has applied the values for Raft, the rendered config is the converted one.
        const fault = hasValuesAheadOfStop(state) ? config.renderedFault : config.fault;
        if (fault !== undefined) return fail(fault, expected);
        const devices = config.auditDevices.join(", ") || "none";
        return pass(`storage ${config.storage ?? "?"}, audit ${devices}`, expected);
      });
    },
    remedy: (config, _now, state) => [
      state !== undefined && hasValuesAheadOfStop(state)
        ? `Correct ${VALUES.raftConfig} in the Helm values. Do not restart the server.`
        : state?.method.keepsStore === true && !isStandalone(state, config)
          ? `Correct ${VALUES.raftConfig} in the Helm values.`
          : `Correct ${VALUES.standaloneConfig} in the Helm values.`,
      "If the setting is in an additional config file, correct it there.",
      applyValues(config),
    ],
  },
  {
    id: "listener-tls",
    // This check applies to every stage, not only to stage cutover. If it fails, no server answers, and every
    // check that queries a server would report a misleading cause.
    stage: "every",
    hazard: {
      ids: ["F61"],
      loss: "the program and the followers use HTTP where the listener expects TLS, so no request succeeds and no follower joins",
    },
    severity: "block",
    waivable: true,
    blocksOtherChecks: true,
    examines: "tls_disable of the listener that a port-forward reaches, compared with the config key tls",
    judge: (state, { tls }) => {
      const expected =
        "openbao-migration:tls set exactly if the listener uses TLS, and a listener that does not require client certificates";
      if (isDataMigrated(state)) return notApplicable("the data is on Raft already");
      return judgeObserved(state.serverConfig, expected, (server) => {
        if (server?.forwardedTls === undefined) return notApplicable("no listener is known");
        const hasTls = server.forwardedTls;
        // The verdict is never "pass" for such listeners, because a single server may have a waiver for this check.
        if (server.mixedTls !== undefined)
          return notApplicable("only one of two listeners uses TLS (see check server-addresses)");
        const found = `TLS is ${hasTls ? "on" : "off"}, openbao-migration:tls is ${tls === undefined ? "not set" : "set"}`;
        if (!hasTls && tls !== undefined)
          return fail(found, expected, ["Remove the config key tls:", removeConfig("tls")]);
        if (hasTls && tls === undefined) return fail(found, expected);
        if (hasTls && server.clientCerts === true)
          return fail(
            "tls_require_and_verify_client_cert: this program has no client certificate",
            expected,
            "Turn off tls_require_and_verify_client_cert in the listener until the migration is done.",
          );
        return pass(found, expected);
      });
    },
    remedy: [...askToSet("tls.caSecret", "the name of the Secret with the CA of the listener's certificate")],
  },
  {
    id: "plaintext-listener",
    stage: "verify",
    hazard: {
      ids: ["F101"],
      loss: "anyone who can read the network traffic between clients and OpenBao can read tokens and secrets. Raft's traffic on port 8201 is always encrypted",
    },
    severity: "warn",
    waivable: true,
    isReminder: true,
    examines: "tls_disable of the API listener in the server config",
    judge: (state) => {
      const expected = "a listener with TLS, unless you accept unencrypted traffic inside the cluster";
      const tls = valueOr(state.serverConfig, undefined)?.tls;
      if (!isDataMigrated(state) || tls === undefined)
        return notApplicable("this is reported after the migration");
      return tls
        ? pass("TLS is on", expected)
        : fail("the listener has no TLS, as before the migration", expected);
    },
    remedy:
      "After stage land, give the listener tls_cert_file and tls_key_file (https://openbao.org/docs/configuration/listener/tcp/).",
  },
  // See openbao/openbao#2466, openbao/openbao#2467, openbao/openbao#2846.
  {
    id: "version-source",
    stage: "cutover",
    hazard: {
      ids: ["I11", "I12"],
      loss: "the server may not open its store after the migration, as OpenBao 2.5.0 does not",
    },
    severity: "block",
    waivable: false,
    examines: `version of the first server, of the StatefulSet's image, and ${VALUES.imageTag} of the values`,
    judge: (state, config) =>
      cutoverIsUnderWay(state)
        ? notApplicable("the cutover is in progress")
        : withServer(state, "a version that this program migrates", (seal) =>
            judgeVersions(state, config, seal),
          ),
    remedy:
      "Upgrade a version that is too old. Never downgrade OpenBao, because an older version may not open the store.",
  },
  // See OpenBao's notice that file storage is deprecated.
  {
    id: "version-target",
    stage: "cutover",
    hazard: {
      ids: ["I12", "F39"],
      loss: "the new pod would run a different OpenBao version than the one that wrote the data",
    },
    severity: "block",
    waivable: true,
    examines: `the image in the StatefulSet's template and ${VALUES.imageTag} in the Helm values, compared with the running version`,
    judge: (state) => {
      const expected = "an image of the running version";
      if (cutoverIsUnderWay(state)) return notApplicable("the cutover is in progress");
      return judgeExisting(state.statefulSet, "the StatefulSet", expected, (set) =>
        withServer(state, expected, ({ version }) => {
          const tag = tagOf(set.image);
          if (tag === undefined) return unclear(`image "${set.image}" names no version`, expected);
          const found = `image tag ${tag}, running ${version}`;
          if (!isTagOf(tag, version)) return fail(found, expected);
          const wanted = valuesTag(state);
          if (wanted === undefined) return pass(found, expected);
          // The Helm values of a suspended release can contain an image tag that has not been applied yet.
          // The cutover would apply it.
          const next = tagOf(`x:${wanted}`);
          if (next === undefined)
            return unclear(`${VALUES.imageTag} "${wanted}" in the values names no version`, expected);
          return isTagOf(next, version)
            ? pass(found, expected)
            : fail(`${VALUES.imageTag} ${next} in the values, running ${version}`, expected);
        }),
      );
    },
    remedy: (config, _now, state) => ["Migrate first, and upgrade afterwards.", ...pinVersion(config, state)],
  },
  // See openbao/openbao#2846; OpenBao's notice that file storage is deprecated.
  {
    id: "version-pinned",
    stage: "cutover",
    hazard: {
      ids: ["I12"],
      loss: "an update of the chart or the image brings another OpenBao version, or another storage, to the server's next restart",
    },
    severity: "warn",
    waivable: true,
    examines: `${VALUES.imageTag}, ${VALUES.standaloneConfig} and the chart's version in the release`,
    judge: (state) => {
      const expected = `an exact chart version, or a full version in ${VALUES.imageTag} and a server config of your own`;
      return judgeExisting(state.release, "the release", expected, (release) => {
        const tag = valuesTag(state);
        if (tag !== undefined && versionNumbers(tag).length < 3 && !tag.includes("@sha256:"))
          return fail(`${VALUES.imageTag} ${tag}`, expected);
        const chart = `chart ${release.chart} ${release.chartVersion}`.trim();
        if (isExact(release.chartVersion)) return pass(chart, expected);
        if (tag === undefined) return fail(`${chart}, and no tag`, expected);
        return needsDefaultConfig(state)
          ? fail(`${chart}, and the chart's default server config`, expected)
          : pass(`${VALUES.imageTag} ${tag}`, expected);
      });
    },
    remedy: (config, _now, state) => pinVersion(config, state),
  },
];

/** Returns true if the server's file storage depends on the chart's default config. */
function needsDefaultConfig(state: ClusterState): boolean {
  const hasOwnConfig = valueOr(state.release, undefined)?.hasStandaloneConfig === true;
  const isFromFiles = isFileStorage((migrationIn(state).oldStore.source ?? FILES_AT_ROOT).kind.type);
  const mayReturn = state.method.copiesEntries && cutoverIsUnderWay(state) && isFromFiles;
  return !hasOwnConfig && (mayReturn || isFileStorage(server0(state)?.seal.storageType));
}

function pinVersion(config: MigrationConfig, state: ClusterState | undefined): string[] {
  const running = state && server0(state)?.seal.version;
  const version = running === undefined ? "the running version" : `version ${plainVersion(running)}`;
  return [
    `Set ${VALUES.imageTag} to your registry's tag for ${version} until stage land is done.`,
    ...(state === undefined || needsDefaultConfig(state) ? [TAG_IS_NOT_ENOUGH] : []),
    applyValues(config),
  ];
}

/** Returns server.image.tag from the release's Helm values, or undefined if the chart's default applies. */
export function valuesTag(state: ClusterState): string | undefined {
  const tag = valueOr(state.release, undefined)?.imageTag;
  if (tag === undefined || tag.kind === "absent" || tag.text === "") return undefined;
  return tag.text ?? tag.shown;
}

function judgeVersions(
  state: ClusterState,
  config: MigrationConfig,
  { version, storageType }: SealStatus,
): Judgement {
  const kind = versionsOf(storageType);
  if (kind === undefined) return notApplicable(REFUSED);
  const expected = takenVersions(kind);
  const fit = versionFit(kind, version);
  if (fit === undefined) return unclear(`version "${version}"`, expected);
  if (fit === "too-new") return notApplicable(REFUSED);
  if (fit !== "taken")
    return fail(version, expected, [
      `Upgrade OpenBao first. Set ${VALUES.imageTag} to your registry's tag for the newest release of ${UPGRADE_TO}.`,
      applyValues(config),
      ...restartServer(config, state),
    ]);
  // Two more versions matter. With updateStrategy OnDelete, the pod template can have a different
  // image than the running pod, and this program's Jobs use the template's image. The cutover
  // applies the Helm values, so their image tag takes effect then.
  const next = [
    [tagOf(valueOr(state.statefulSet, undefined)?.image ?? ""), "image tag", "in the template"],
    [tagOf(`x:${valuesTag(state) ?? ""}`), VALUES.imageTag, "in the values"],
  ] as const;
  const wrong = next.find(([tag = ""]) => (versionFit(kind, tag) ?? "taken") !== "taken");
  if (wrong === undefined) return pass(version, expected);
  const [tag, what, where] = wrong;
  return fail(`${what} ${tag} ${where}, running ${version}`, expected, [
    "Do not restart the server with that image.",
    ...pinVersion(config, state),
  ]);
}

/**
 * Returns true if the tag names exactly this version. A tag such as 2.5 does not, because another node may
 * pull a different patch release for it.
 */
function isTagOf(tag: string, version: string): boolean {
  return tag === versionIn(version);
}
