import type { MigrationConfig } from "../../../config/configSchema.ts";
import { SNAPSHOT } from "../../../openbao/hardenNeeds.ts";
import { RAW_STORAGE } from "../../../openbao/storageEntries/openEntries.ts";
import { valueOr } from "../../read/observed.ts";
import { SEAL_PATH, SHARES_PATH, TOKEN_PATHS } from "../../read/server/readOpenBao.ts";
import type { ClusterState } from "../../read/clusterState.ts";
import {
  cutoverIsUnderWay,
  isDataMigrated,
  replicasAreUnderWay,
  isPastStage,
  migrationIn,
} from "../../derived/progress.ts";
import { unsealMethodIn } from "../../derived/seal.ts";
import { fail, failIfAny, notApplicable, pass, judgeObserved, unclear, type Check } from "../check.ts";
import {
  NEW_KEYS,
  NO_KEY_FILE,
  NO_SECRET,
  hasKeyFileFault,
  newKeysAreDue,
  shapeProblem,
  expectsTokenInSecret,
} from "./keyChecks.ts";
import type { Snippet } from "../../../config/remedy.ts";
import { docsPath } from "../../../config/commands.ts";
import { askToSet } from "../../../config/remedy.ts";
import { waive } from "../../waivers.ts";
import { writePolicy } from "../shared/remedyParts.ts";
import { supplyToken } from "../../../openbao/keys/tokenProblem.ts";
import { replaceRejectedToken } from "./rejectedToken.ts";

/** Checks the OpenBao token, which comes from the key Secret or from a file. */
export const tokenChecks: readonly Check[] = [
  {
    id: "root-token-shape",
    stage: "every",
    hazard: {
      ids: ["F25", "F27"],
      loss: "the program cannot read OpenBao's content, so it cannot verify that everything was migrated",
    },
    severity: "block",
    waivable: false,
    skippedInOutage: true,
    blocksOtherChecks: true,
    examines: "the format and encoding of the stored token, and whether it is a placeholder",
    judge: (state, config) => {
      const expected =
        "a token as OpenBao printed it, without an extra layer of base64, or everything that bao operator init printed";
      if (newKeysAreDue(state)) return notApplicable(NEW_KEYS);
      return judgeObserved(state.keySecret, expected, ({ rootToken, unsealKeys }) => {
        if (
          !rootToken.present &&
          config.tokenFile === undefined &&
          hasKeyFileFault(state) &&
          unsealMethodIn(state, config) === "secret"
        )
          return notApplicable(NO_KEY_FILE);
        // If a token file is missing, `fault` names that file. A key that is missing from the Secret has no
        // `fault`.
        if (!rootToken.present) {
          if (rootToken.fault !== undefined) return fail(rootToken.fault, expected);
          return expectsTokenInSecret(state, config)
            ? notApplicable(NO_SECRET)
            : fail("there is no token, and the remaining steps need one", expected, supplyToken(config));
        }
        const fault = shapeProblem(rootToken);
        const sharesSecretWithKey =
          unsealMethodIn(state, config) === "secret" && (config.tokenFile ?? config.keyFile) === undefined;
        const key = sharesSecretWithKey ? unsealKeys[config.keySecret.rootToken] : undefined;
        if (key !== undefined && shapeProblem(key) !== undefined)
          return notApplicable("check unseal-key-shape reports the same unreadable value");
        return fault === undefined ? pass("a token", expected) : fail(`the token ${fault}`, expected);
      });
    },
    remedy: ({ keySecret, keyFile, tokenFile }) =>
      tokenFile === undefined
        ? [
            keyFile === undefined
              ? `Store the token as plain text in the key ${keySecret.rootToken} of the Secret ${keySecret.name}. Or keep it in a file on this machine.`
              : "Let the config key keyFile name a file with everything that OpenBao printed at its initialisation. Or keep a token in a file of its own.",
            ...askToSet("tokenFile", "the path of that file"),
          ]
        : `Store the token as plain text in the file ${tokenFile}.`,
  },
  {
    id: "token-rights",
    // This check applies to every stage, not only to stage backup, because days may pass between that stage
    // and the cutover, and the token may expire meanwhile.
    stage: "every",
    hazard: { ids: ["F27"], loss: "the run stops for lack of a permission while OpenBao is not available" },
    severity: "block",
    waivable: false,
    skippedInOutage: true,
    explains: ["vote-rights"],
    blocksOtherChecks: true,
    examines: "the capabilities of the program's token on the paths that the stages use",
    judge: (state, config) => {
      const expected = "a valid token with the root policy or the listed capabilities";
      const skipReason = whyTokenIsNotNeeded(state, config);
      if (skipReason !== undefined) return notApplicable(skipReason);
      const shape = valueOr(state.keySecret, undefined)?.rootToken;
      if (
        shape !== undefined &&
        !newKeysAreDue(state) &&
        (!shape.present || shapeProblem(shape) !== undefined)
      )
        return notApplicable("the token is missing or unreadable");
      if (valueOr(state.token, undefined)?.isRejected === true)
        return fail(
          `OpenBao rejects the token in ${usesKeyFileToken(config, state) ? "the key file" : tokenPlace(config, state)}: it was revoked, has expired, or belongs to another server`,
          "a valid token",
          replaceRejectedToken(config, state),
        );
      return judgeObserved(state.token, expected, ({ capabilities }) =>
        judgeObserved(capabilities, expected, (granted) =>
          failIfAny(
            findMissingCapabilities(granted, state, config),
            "the token has all required capabilities",
            expected,
          ),
        ),
      );
    },
    remedy: (config, _now, state) => [
      `Put a valid token into ${tokenPlace(config, state)} (${docsPath("security.md#the-token")}). It needs at least the policy that this command writes, and harden.shares needs a root token:`,
      writePolicy(),
      'A token without the policy "default" also needs this rule:',
      ruleFor("sys/capabilities-self", "update"),
    ],
  },
  // OpenBao's policy "default" contains both rules.
  {
    id: "token-lifetime",
    stage: "every",
    hazard: { ids: ["F27"], loss: "the token may expire while OpenBao is not available" },
    severity: "block",
    waivable: true,
    skippedInOutage: true,
    examines: "the remaining TTL of the program's token, from auth/token/lookup-self",
    judge: (state, config) => {
      const needed = neededTtlSeconds(config);
      const expected = `a token that never expires, or is valid for at least ${formatDuration(needed)}`;
      const skipReason = whyTokenIsNotNeeded(state, config);
      if (skipReason !== undefined) return notApplicable(skipReason);
      // Check token-rights already reports a missing or invalid token, so this check does not report it
      // again.
      const permissions = state.token.known ? state.token.value.capabilities : state.token;
      if (
        !state.token.known ||
        !permissions.known ||
        findMissingCapabilities(permissions.value, state, config).length > 0
      )
        return notApplicable("there is no valid token (see check token-rights)");
      const { ttlSeconds } = state.token.value;
      if (!ttlSeconds.known && ttlSeconds.failure === "forbidden") return unclear(ttlSeconds.why, expected);
      return judgeObserved(ttlSeconds, expected, (ttl) => {
        if (ttl === 0) return pass("the token never expires", expected);
        const left = `the token expires in ${formatDuration(ttl)}`;
        return ttl < needed ? fail(left, expected) : pass(left, expected);
      });
    },
    remedy: (config, now, state) => [
      `Put a token with a longer TTL into ${tokenPlace(config, state)}. To look up its own TTL, it needs this rule in one of its policies:`,
      ruleFor("auth/token/lookup-self", "read"),
      "If you know that the token lasts long enough, waive this check:",
      waive("token-lifetime", "The token lasts long enough", config, now),
    ],
  },
];

/** Returns a rule of an OpenBao policy in HCL, for the user to copy. */
function ruleFor(path: string, capability: string): Snippet {
  return { snippet: [`path "${path}" { capabilities = ["${capability}"] }`] };
}

function usesKeyFileToken({ keyFile, tokenFile }: MigrationConfig, state: ClusterState | undefined): boolean {
  const isInSecret = state !== undefined && valueOr(state.keySecret, undefined)?.hasToken === true;
  return keyFile !== undefined && tokenFile === undefined && !isInSecret;
}

function tokenPlace(config: MigrationConfig, state: ClusterState | undefined): string {
  if (usesKeyFileToken(config, state))
    return "a file of its own, and name that file in the config key tokenFile";
  const { keySecret, tokenFile } = config;
  return tokenFile === undefined ? `the Secret ${keySecret.name}` : `the file ${tokenFile}`;
}

/** Returns the reason why the token does not have to be checked, or undefined if it does. */
function whyTokenIsNotNeeded(
  state: ClusterState,
  { stage, replicas, cleanup }: MigrationConfig,
): string | undefined {
  if (cutoverIsUnderWay(state)) return "the cutover is in progress";
  if (!state.token.known && followersAreDue(state, replicas))
    return "the cluster has no leader until stage replicas unseals the other voters";
  // The token is valid in the store that the snapshot file will restore. It cannot be tested on the running
  // store, which may have no quorum, or be newly created and not know that token.
  if (state.method.fromSnapshotFile && !isDataMigrated(state))
    return "the token cannot be tested yet, because it belongs to the store in the snapshot file, which has not been restored";
  const isCleanedUp = migrationIn(state).step("cleanup-file-data").isDone;
  if (cleanup !== undefined && !isCleanedUp) return undefined;
  // Until the data is migrated, the token is checked even if the configured stage is done, because a later
  // stage needs it.
  return isDataMigrated(state) && isPastStage(state, stage) ? `stage ${stage} is done` : undefined;
}

/**
 * Returns true while the steps that add the followers have not all finished. During that time a restarted,
 * sealed voter can leave a cluster of two without a quorum, until its step unseals it.
 */
function followersAreDue(state: ClusterState, replicas: number): boolean {
  const last = `follower-${replicas - 1}`;
  const done = migrationIn(state).step(last).isDone;
  return replicasAreUnderWay(state) && !done;
}

function findMissingCapabilities(
  granted: Readonly<Record<string, readonly string[]>>,
  state: ClusterState,
  { stage, harden, tokenFile, backup }: MigrationConfig,
): string[] {
  const runsTrial = state.method.copiesEntries && !isDataMigrated(state);
  // If a token file is configured, the step that creates key shares uses the key Secret's token instead. That
  // token's capabilities were not queried, so they are not checked here.
  const makesShares = stage === "harden" && harden?.shares !== undefined && tokenFile === undefined;
  const paths = {
    ...TOKEN_PATHS,
    ...(makesShares && { [SHARES_PATH]: ["root"] }),
    ...(backup?.snapshotFile !== undefined && { [SNAPSHOT.path]: SNAPSHOT.capabilities }),
  };
  return Object.entries(paths).flatMap(([path, wanted]) => {
    if ([SEAL_PATH, RAW_STORAGE.path].includes(path) && !runsTrial) return [];
    const has = Object.hasOwn(granted, path) ? granted[path]! : [];
    const enough = has.includes("root") || wanted.every((one) => has.includes(one));
    const effect =
      path === RAW_STORAGE.path ? ", so it is not proven that the storage entries open on Raft" : "";
    return enough ? [] : [`${path} needs ${wanted.join("+")}, has ${has.join("+") || "nothing"}${effect}`];
  });
}

/**
 * Returns the TTL that the token needs: two hours with the default copy timeout, plus any increase of that
 * timeout, plus the time allowed for key holders to unseal.
 */
function neededTtlSeconds({ copyTimeoutSeconds, unseal, unsealTimeoutSeconds }: MigrationConfig): number {
  return 7200 + Math.max(0, copyTimeoutSeconds - 3600) + (unseal === "people" ? unsealTimeoutSeconds : 0);
}

function formatDuration(seconds: number): string {
  const minutes = Math.floor(seconds / 60);
  return minutes < 120 ? `${minutes} min` : `${Math.floor(minutes / 60)} h ${minutes % 60} min`;
}
