import { WRITE_KEEPING_MODES, TO_OLD_STORAGE, requestedRollbackMode } from "../../../config/rollbackMode.ts";
import { missingVotePaths } from "../../../openbao/raftVotes.ts";
import { firstHasEveryWrite, otherModeRefusal } from "../../../run/state/rollbackProgress.ts";
import {
  fail,
  notApplicable,
  pass,
  failIfAny,
  judgeObserved,
  judgeExisting,
  unclear,
  type Check,
  type Judgement,
} from "../check.ts";
import { valueOr } from "../../read/observed.ts";
import type { ReleaseView } from "../../read/readRelease.ts";
import type { ClusterState } from "../../read/clusterState.ts";
import { valuesTag } from "../server/versionChecks.ts";
import { finishRollback, leaveRollback, startRaft } from "./rollbackRemedies.ts";
import { docsPath, kubectl, rollback, setConfig } from "../../../config/commands.ts";
import { writePolicy } from "../shared/remedyParts.ts";
import { CLAIM_IN_DELETION } from "../../../server/successor/references.ts";
import { deliveryOf } from "../../../release/deliveryOf.ts";
import { keyPlaceNoun } from "../../../openbao/keys/keySource.ts";
import { hasKeyFileFault, NO_KEY_FILE } from "../keys/keyChecks.ts";
import { newestProof } from "../../../openbao/keys/unsealMethod.ts";
import { isFirstClaimReplaced } from "../../derived/replacedVolume.ts";
import { WAY_BACK_CHECK } from "../../../run/stepInput.ts";
import { waive } from "../../waivers.ts";
import { activePod } from "../../read/server/readServers.ts";
import { versionNumbers } from "../../../text/version.ts";
import { VALUES } from "../../../chart/values.ts";
import type { MigrationConfig } from "../../../config/configSchema.ts";
import { formatAge, landedRefusal, methodRefusal } from "../../../run/rollbackRefusals.ts";
import { deriveState } from "../../../run/state/deriveState.ts";
import {
  isDataMigrated,
  server0,
  isPausedBeforeStop,
  hasLanded,
  migrationIn,
} from "../../derived/progress.ts";
import { type MigrationState, isOldStorage } from "../../../run/state/migrationState.ts";
import { FILE_STORAGE, FILES_AT_ROOT, lacksFileStorage } from "../../../sources/fileStorage/fileStorage.ts";

const STAY_ON_RAFT = [
  "Stay on Raft, and repair the cluster there. Turn the rollback off:",
  setConfig({ rollback: "false" }),
];

/**
 * Checks the preconditions of a rollback. The first check is the exception: it blocks the migration while a
 * rollback is unfinished.
 */
export const rollbackChecks: readonly Check[] = [
  {
    id: "rollback-finished",
    stage: "every",
    hazard: {
      ids: ["F67", "F68"],
      loss: "the migration would continue from a state that is partly rolled back",
    },
    severity: "block",
    waivable: false,
    examines:
      "how far an unfinished rollback has progressed according to the journal, and whether OpenBao is available on Raft",
    judge: (state) => {
      const expected = "no unfinished rollback";
      return judgeObserved(state.journal, expected, () => {
        const { isUnderWay, cancellable } = migrationIn(state).rollback;
        if (!isUnderWay) return pass("none", expected);
        if (cancellable === "now")
          return pass("a rollback had begun but changed nothing, so it is cancelled", expected);
        if (cancellable === "never")
          return fail("a rollback has begun, and has changed too much to be cancelled", expected);
        return migrationIn(state).hasRaftLeader
          ? pass(
              "a rollback had stopped the server, but OpenBao is available on Raft again, so the rollback is cancelled",
              expected,
            )
          : fail("a rollback has begun and stopped the server; Raft's files are untouched", expected);
      });
    },
    remedy: (config, _now, state) =>
      state === undefined
        ? "Finish the rollback in the mode in which it began. If it has not touched Raft's files, you can instead start and unseal the servers, which cancels it. The finding has the commands."
        : leaveRollback(state, config),
  },
  {
    id: "rollback-not-landed",
    stage: "rollback",
    hazard: { ids: ["F79"], loss: "every write since the cutover would be lost" },
    severity: "block",
    waivable: false,
    examines:
      "whether the journal records that the server was stopped and the release resumed, and this program's annotations on the HelmRelease that mark it as suspended and record the old Helm values",
    judge: (state) => {
      const expected = "a migration that has not completed stage land";
      return judgeObserved(state.journal, expected, () =>
        judgeExisting(state.release, "the release", expected, (release) => {
          const migration = migrationIn(state);
          const isOwn = state.method.keepsStore && release.haReplicas.number === 1;
          const resumed =
            release.mode === "raft" && !isOwn && !release.pausedByUs && !migration.rollback.isUnderWay;
          // A server that was one Raft node is never stopped, and may have had values for Raft before. So a
          // missing record does not show that its migration is complete.
          const forgotten = !state.method.keepsStore && isJournalLostAfterLanding(state, release, migration);
          return hasLanded(state) || resumed || forgotten
            ? fail(landedRefusal(migration, new Date(state.takenAt)), expected)
            : pass("stage land is not complete", expected);
        }),
      );
    },
    remedy: STAY_ON_RAFT,
  },
  {
    id: "rollback-every-write",
    stage: "rollback",
    rollbackModes: WRITE_KEEPING_MODES,
    hazard: { ids: ["F43", "F70"], loss: "the remaining node may lack writes that Raft has acknowledged" },
    severity: "block",
    waivable: false,
    explains: ["rollback-vote-rights"],
    examines:
      "whether the cluster has a leader, and, in the journal, whether any follower was a voter and how far a rollback in another mode has progressed",
    judge: (state, config) => {
      const expected = "a Raft leader, or the first server as the only voter";
      const rollbackMode = requestedRollbackMode(config) ?? "keep-writes";
      return judgeObserved(state.journal, expected, () => {
        const conflict = otherModeRefusal(migrationIn(state), rollbackMode);
        if (conflict !== undefined)
          return fail(
            "a rollback in another mode is in progress",
            "none",
            finishRollback(migrationIn(state)),
          );
        if (migrationIn(state).hasRaftLeader) return pass("the cluster has a leader", expected);
        const isOnOldStore = isOldStorage(migrationIn(state), server0(state)?.seal.storageType);
        if (rollbackMode === "one-node" && (isOnOldStore || !state.method.keepsStore))
          return isOnOldStore
            ? fail("the server runs on the old storage", "a Raft cluster with a leader", [
                "There is nothing to roll back. Turn the rollback off:",
                setConfig({ rollback: "false" }),
              ])
            : fail("the Raft cluster has no leader", "a Raft cluster with a leader");
        if (isOnOldStore) return notApplicable("the server runs on the old storage");
        return firstHasEveryWrite(migrationIn(state))
          ? pass("no other voter", expected)
          : fail("the Raft cluster has no leader", expected);
      });
    },
    remedy: (config, _now, state) => [
      "Only a leader knows which volume has every write, so OpenBao has to be available on Raft before this rollback.",
      ...(state === undefined ? ["Start and unseal the servers."] : startRaft(state, config)),
      `If Raft cannot be repaired, ${docsPath("rollback.md")} describes what the other rollback modes would lose.`,
    ],
  },
  {
    id: "rollback-vote-rights",
    stage: "rollback",
    rollbackModes: WRITE_KEEPING_MODES,
    hazard: {
      ids: ["F27"],
      loss: "the followers would remain voters, and could accept writes that the first server lacks",
    },
    severity: "block",
    waivable: false,
    examines: "the capabilities of the program's token on the paths that turn a follower into a non-voter",
    judge: (state) => {
      const expected = "a token that may turn the followers into non-voters";
      const token = valueOr(state.token, undefined);
      if (token === undefined || valueOr(token.peers, []).length < 2)
        return notApplicable("the Raft cluster has no follower");
      return judgeObserved(token.capabilities, expected, (capabilities) =>
        failIfAny(
          missingVotePaths((path) => capabilities[path] ?? []).map((path) => `${path} needs update`),
          "the token has all required capabilities",
          expected,
        ),
      );
    },
    remedy: ["Update the token's policy:", writePolicy()],
  },
  {
    id: "rollback-old-values",
    stage: "rollback",
    rollbackModes: TO_OLD_STORAGE,
    hazard: {
      ids: ["F96"],
      loss: "the rollback does not know which Helm values to restore, so the server could start with the wrong ones",
    },
    severity: "block",
    waivable: false,
    examines: "the server mode in the HelmRelease's values, and the annotation that records the old values",
    judge: (state) => {
      const expected =
        "standalone Helm values, or the record of them that this program made at the start of the cutover";
      return judgeExisting(state.release, "the release", expected, (view) => {
        if (view.mode === "standalone") return pass("standalone", expected);
        if (view.keepsOriginalValues) return pass(`${view.mode}, old values recorded`, expected);
        return judgeObserved(state.journal, expected, () =>
          isJournalLostAfterLanding(state, view, migrationIn(state))
            ? notApplicable("the migration has completed stage land")
            : fail(`the Helm values select ${view.mode}, and the old values are not recorded`, expected),
        );
      });
    },
    remedy: (config) => deliveryOf(config).advice.restoreStandalone,
  },
  {
    id: "rollback-file-data",
    stage: "rollback",
    rollbackModes: TO_OLD_STORAGE,
    hazard: { ids: ["I18", "F38"], loss: "the standalone server would start without its data" },
    severity: "block",
    waivable: false,
    examines:
      "the claim data-<release>-0, and whether the journal records a cleanup. The rollback's Job checks the files themselves",
    judge: (state, { release }) => {
      const name = `data-${release}-0`;
      const expected = `claim ${name} is Bound and still contains the old store`;
      return judgeObserved(state.claims, expected, (claims) =>
        judgeObserved(state.journal, expected, () => {
          const claim = claims.find((one) => one.name === name);
          if (claim === undefined)
            return fail(`no claim ${name}`, expected, [
              "If you still have its PersistentVolume or a backup of it, create the claim again from that. Otherwise this rollback is not possible, so turn it off:",
              setConfig({ rollback: "false" }),
            ]);
          if (claim.terminating) return fail("the claim is being deleted", expected, CLAIM_IN_DELETION);
          if (claim.phase !== "Bound") return fail(claim.phase || "the claim has no phase", expected);
          const migration = migrationIn(state);
          const otherMethod = methodRefusal(
            state.method,
            migration.oldStore,
            server0(state)?.seal.storageType ?? FILE_STORAGE.type,
          );
          if (otherMethod !== undefined)
            return fail(
              "this rollback mode does not fit the migration method that was used",
              "a migration from file storage or PebbleDB",
              `Set the config key carry to the value that the migration used, if you have changed it. Otherwise follow ${docsPath("data-paths.md#rolling-back")}. The old store is still complete on the volume of the first server, so do not delete that volume.`,
            );
          return migration.oldStore.isDeleted
            ? fail("the optional cleanup has deleted the old store", expected, STAY_ON_RAFT)
            : pass(`volume ${claim.volume}`, expected);
        }),
      );
    },
    remedy: ({ release }) => [
      "The rollback needs the old store on this PersistentVolumeClaim. This shows its state:",
      kubectl(["describe", "pvc", `data-${release}-0`]),
    ],
  },
  {
    id: "rollback-same-volume",
    stage: "rollback",
    rollbackModes: TO_OLD_STORAGE,
    hazard: {
      ids: ["I18", "F38"],
      loss: "the rollback would stop OpenBao, and then find no old store on the volume",
    },
    severity: "block",
    waivable: true,
    examines: "when the claim data-<release>-0 was created, and when the cutover stopped the old server",
    judge: (state, { release }) => {
      const expected = "the claim on which the old server ran";
      return isFirstClaimReplaced(state)
        ? fail(`claim data-${release}-0 was created after the cutover`, expected)
        : pass("no sign of a newer claim", expected);
    },
    remedy: (config, now) => [
      "The old store was lost with the earlier volume. The data on Raft is not affected, so stay on Raft, and turn the rollback off:",
      setConfig({ rollback: "false" }),
      "Only if the new claim has all files of the earlier volume, confirm that instead:",
      waive("rollback-same-volume", "The new claim has all files of the earlier volume", config, now),
    ],
  },
  {
    id: "rollback-key",
    stage: "rollback",
    rollbackModes: ["discard-writes"],
    hazard: {
      ids: ["F24", "F26"],
      loss: "the Raft servers are stopped, and the stored key cannot unseal the old store",
    },
    severity: "block",
    waivable: false,
    examines: "whether the key Secret or the key file still contains the key that step key-proof tested",
    judge: (state, config) => {
      const expected = "the unseal key that step key-proof tested on the old store";
      if (!isDataMigrated(state)) return notApplicable("no server runs on Raft");
      if (!state.method.copiesEntries)
        return notApplicable("step rollback-key tests the old keys before the servers are stopped");
      if (config.unseal === "people") return notApplicable("no stored key is used");
      return judgeObserved(state.keyProof, expected, (proof) => {
        if (proof === undefined) return notApplicable("no key has been tested");
        if (hasKeyFileFault(state)) return notApplicable(NO_KEY_FILE);
        return proof.sameKey
          ? pass(`tested at ${proof.provenAt}`, expected)
          : fail(
              `the unseal key in the ${keyPlaceNoun(config)} is not the key that unseals the old store`,
              expected,
            );
      });
    },
    remedy: (config) =>
      `Keep a copy of the present unseal key, because Raft needs it. Then put the key from before the cutover into the ${keyPlaceNoun(config)}. A rekey on Raft did not change the key of the old store.`,
  },
  {
    id: "rollback-shares",
    stage: "rollback",
    rollbackModes: ["discard-writes"],
    hazard: {
      ids: ["F24"],
      loss: "the Raft servers are stopped, and the key holders' shares cannot unseal the old store",
    },
    severity: "block",
    waivable: true,
    skippedInOutage: true,
    examines: "whether key holders replace the stored key that was tested on the old store",
    judge: (state, config) => {
      const proof = newestProof(migrationIn(state))?.observed;
      if (config.unseal !== "people" || !state.method.copiesEntries || proof?.fingerprint === undefined)
        return notApplicable("key holders do not replace a stored key");
      const serves = activePod(state.servers) !== undefined;
      if (!serves || !isDataMigrated(state)) return notApplicable("no server is active on Raft");
      return fail(
        "a stored key was tested on the old store, but the key holders' shares were not",
        "the key shares from before the cutover",
      );
    },
    remedy: (config, now) => [
      "The old store needs the key shares from before the cutover, because a rekey on Raft did not change its key. If the key holders have those shares, confirm it:",
      waive("rollback-shares", "The key holders have the shares from before the cutover", config, now),
      "Otherwise keep the writes, which also keeps the present key:",
      rollback("keep-writes"),
    ],
  },
  // See openbao/openbao#2846; OpenBao's notice that file storage is deprecated.
  {
    id: WAY_BACK_CHECK,
    stage: "rollback",
    rollbackModes: TO_OLD_STORAGE,
    hazard: {
      ids: ["I12", "F39"],
      loss: "openbao-0 would not start on its old store, because the image or the default config of another chart does not fit its storage",
    },
    severity: "block",
    waivable: true,
    isAnnounced: true,
    examines: `the chart that the rollback applies, ${VALUES.imageTag} and ${VALUES.standaloneConfig} in the Helm values and in Helm's history, and the pods' images`,
    judge: judgeWayBack,
    remedy: (config) => [
      `Set ${VALUES.imageTag} to the full version that the old server ran. The rollback sets the server config itself.`,
      deliveryOf(config).applyValues,
    ],
  },
  {
    id: "rollback-loss",
    stage: "rollback",
    rollbackModes: ["discard-writes"],
    hazard: { ids: ["F81"], loss: "writes that were made on Raft are not in the old store" },
    severity: "warn",
    waivable: true,
    examines: "when the old server was stopped according to the journal, and whether the data is on Raft",
    judge: (state) => judgeLostWrites(state),
    remedy: (config, _now, state) => {
      const migration = state === undefined ? deriveState([]) : migrationIn(state);
      const canKeep =
        config.carry === "migrate" &&
        !migration.oldStore.isReplaced &&
        otherModeRefusal(migration, "keep-writes") === undefined;
      return [
        "If you accept that loss, there is nothing to do. Raft's files stay on the volumes, in the folder rolled-back.",
        ...(canKeep ? ["To keep the writes, roll back like this instead:", rollback("keep-writes")] : []),
      ];
    },
  },
];

/**
 * Returns true if the migration seems to be complete (stage land is done) and the journal ConfigMap was lost
 * afterwards. Stage land removes the record of the old Helm values, so nothing then shows which storage the
 * server used before.
 */
function isJournalLostAfterLanding(
  state: ClusterState,
  { mode, keepsOriginalValues }: ReleaseView,
  { oldStore, rollback }: MigrationState,
): boolean {
  const isOnOldStore = isOldStorage(migrationIn(state), server0(state)?.seal.storageType);
  return (
    mode === "raft" &&
    !keepsOriginalValues &&
    !isOnOldStore &&
    oldStore.lastWrittenAt === undefined &&
    !rollback.isUnderWay
  );
}

function judgeWayBack(state: ClusterState, config: MigrationConfig): Judgement {
  const { kind } = migrationIn(state).oldStore.source ?? FILES_AT_ROOT;
  const expected = `a server config for ${kind.name}, and OpenBao ${kind.neededVersion}`;
  const isOnOldStore = isOldStorage(migrationIn(state), server0(state)?.seal.storageType);
  if (
    isOnOldStore &&
    isOldStorage(
      migrationIn(state),
      valueOr(state.renderedStorage, undefined) ?? server0(state)?.seal.storageType,
    )
  )
    return notApplicable("the server runs on the old storage");
  const version = server0(state)?.seal.version;
  if (migrationIn(state).oldStore.source === undefined && isDataMigrated(state) && lacksFileStorage(version))
    return fail("the journal does not say which storage the old server had", "the record of stage backup", [
      "Only the journal records the old store, so restore it from a backup of the cluster. Or go back to one node on Raft, which keeps every write:",
      rollback("one-node"),
    ]);
  return judgeExisting(state.wayBack, "the release", expected, ({ chart, pinned, obstacle }) => {
    if (obstacle !== undefined) return fail(obstacle.why, expected, obstacle.remedy);
    const tag = valuesTag(state);
    if (tag !== undefined && versionNumbers(tag).length < 2)
      return unclear(`${VALUES.imageTag} ${tag} names no version`, expected);
    if (pinned.length === 0) return pass(`the server starts on the old storage with ${chart}`, expected);
    const who = deliveryOf(config).userAppliesValues ? "asks you for" : "sets";
    return pass(`${chart} may have other defaults, so the rollback ${who} ${pinned.join(" and ")}`, expected);
  });
}

function judgeLostWrites(state: ClusterState) {
  const expected = "no writes since the cutover to Raft";
  return judgeObserved(state.journal, expected, () => {
    const { lastWrittenAt } = migrationIn(state).oldStore;
    if (lastWrittenAt === undefined && !isDataMigrated(state))
      return notApplicable("the server was not stopped");
    const mayHaveStarted =
      migrationIn(state).step("roll").hasStarted ||
      (migrationIn(state).copiesInPod && !isPausedBeforeStop(state));
    if (!mayHaveStarted && !isDataMigrated(state)) return pass("no server has run on Raft", expected);
    if (lastWrittenAt === undefined)
      return unclear("the journal does not say when the server was stopped", expected);
    const age = formatAge(lastWrittenAt, new Date(state.takenAt));
    return fail(
      `the old store was last current at ${age}, and everything written since then is lost`,
      expected,
    );
  });
}
