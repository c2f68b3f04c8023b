import { amount } from "../../../text/text.ts";
import type { MigrationConfig } from "../../../config/configSchema.ts";
import {
  fail,
  failIfAny,
  notApplicable,
  pass,
  judgeObserved,
  unread,
  type Check,
  type Judgement,
} from "../check.ts";
import { valueOr } from "../../read/observed.ts";
import {
  cutoverIsUnderWay,
  isDataMigrated,
  server0,
  migrationHasBegun,
  endsOutage,
  recordsIn,
} from "../../derived/progress.ts";
import type { KeyShape } from "../../../openbao/keys/keySecretView.ts";
import type { ClusterState } from "../../read/clusterState.ts";
import { shareNames } from "../../../openbao/keys/keySecret.ts";
import type { SealStatus } from "../../../openbao/openBaoStatus.ts";
import { unsealMethodIn } from "../../derived/seal.ts";
import { MIGRATION_METHODS } from "../../../config/migrationMethod.ts";
import type { Remedy } from "../../../config/remedy.ts";
import { keyWriters } from "./keyWriters.ts";
import { docsPath, setConfig } from "../../../config/commands.ts";
import { askToSet } from "../../../config/remedy.ts";
import { runStage } from "../shared/remedyParts.ts";
import { keyPlaceNoun, SAVE_PRESENT_KEY, addRightKey } from "../../../openbao/keys/keySource.ts";

/**
 * Checks the format of the Secret with the unseal key and the root token. Whether the key really unseals this
 * store is tested later, by step key-proof.
 */
export const keyChecks: readonly Check[] = [
  {
    id: "key-secret-present",
    stage: "every",
    hazard: { ids: ["F25", "I2"], loss: "after the server restarts, nothing can unseal it" },
    severity: "block",
    waivable: false,
    alsoRollback: true,
    blocksOtherChecks: true,
    examines: "whether the key Secret exists and has the keys that the program uses. No value is reported",
    judge: (state, config) => {
      const { keySecret, namespace } = state;
      const { name } = config.keySecret;
      const wanted = [...new Set(keysUsed(state, config))];
      if (wanted.length === 0) return notApplicable(NOT_USED);
      const listed = wanted.map((key) => `"${key}"`).join(" and ");
      const expected = `Secret "${name}" with ${wanted.length === 1 ? "key" : "keys"} ${listed}`;
      if (namespace.known && namespace.value === undefined) {
        return unread("the namespace does not exist", expected);
      }
      return judgeObserved(keySecret, expected, (secret) => {
        // A guess would hide the other forms of the key from somebody who has to end an outage.
        const guess = endsOutage(state, config) ? undefined : suggestKeySecret(state, config);
        if (!secret.present) return fail("no such Secret", expected, guess);
        const shapes = { ...secret.unsealKeys, [config.keySecret.rootToken]: secret.rootToken };
        const missing = wanted.filter((key) => shapes[key]?.present !== true);
        if (missing.length > 0 && secret.initOutput !== undefined)
          return suggestInitOutputKey(secret.initOutput, missing, config, expected);
        return failIfAny(
          missing.map((key) => `key "${key}" is missing`),
          wanted.length === 1 ? "the key exists" : "the keys exist",
          expected,
        );
      });
    },
    remedy: (config, _now, state) => [
      `Put the missing keys into the Secret ${config.keySecret.name}, or put the names of its existing keys into the config keys keySecret.unsealKey and keySecret.rootToken. If another Secret contains them, name that Secret.`,
      ...askToSet("keySecret.name", "the name of that Secret"),
      ...(state === undefined || unsealMethodIn(state, config) === "secret"
        ? [
            "If key holders have the key shares, set this instead:",
            setConfig({ unseal: "people" }),
            ...askToSet("keyFile", "the path of a file with the key shares, if you have them all"),
          ]
        : []),
      ...(state === undefined || expectsTokenInSecret(state, config)
        ? askToSet("tokenFile", "the path of a file with the token, if it is not in a Secret")
        : []),
    ],
  },
  {
    id: "unseal-key-shape",
    stage: "every",
    hazard: { ids: ["F25"], loss: "the unseal hook fails without an error, and the server stays sealed" },
    severity: "block",
    waivable: false,
    alsoRollback: true,
    examines: "the format, encoding and length of the stored unseal key, and whether it is a placeholder",
    judge: (state, config) => {
      const several = typeof config.keySecret.unsealKey !== "string";
      const one = several ? "key shares" : "one key";
      const expected = `${one} of 16 to 64 bytes as hex or base64, without a second layer of base64, or everything that bao operator init printed`;
      if (newKeysAreDue(state)) return notApplicable(NEW_KEYS);
      if (unsealMethodIn(state, config) !== "secret" || config.keyFile !== undefined)
        return notApplicable(NOT_USED);
      return judgeObserved(state.keySecret, expected, ({ unsealKeys, sharesProblem }) => {
        const shapes = Object.entries(unsealKeys);
        if (shapes.some(([, { present }]) => !present)) return notApplicable(NO_SECRET);
        const found = shapes.flatMap(([name, shape]) => {
          const fault = keyProblem(shape);
          return fault === undefined ? [] : [`${several ? `key "${name}"` : "the unseal key"} ${fault}`];
        });
        if (found.length === 0 && sharesProblem !== undefined)
          return fail(
            sharesProblem,
            expected,
            "In the config key keySecret.unsealKey, list only different shares of the server's present unseal key. If one is missing, add it to the Secret under a new name.",
          );
        return failIfAny(
          found,
          shapes.map(([, { decodedBytes }]) => `${decodedBytes} bytes`).join(", "),
          expected,
        );
      });
    },
    remedy: ({ keySecret }) =>
      `Store the unseal key in the Secret ${keySecret.name} exactly as OpenBao printed it at its initialisation, or store that whole output. ${describeKeyCopy(keySecret.name)}`,
  },
  {
    id: "seal-one-share",
    stage: "backup",
    hazard: {
      ids: ["F24"],
      loss: "the stored key shares cannot unseal the store, so OpenBao stays down after the cutover stops it",
    },
    severity: "block",
    waivable: false,
    examines: "seal type, shares and threshold of the first server",
    judge: (state, config) => {
      const shapes = Object.values(valueOr(state.keySecret, undefined)?.unsealKeys ?? {});
      const shareCount =
        shapes.reduce((sum, { count }) => sum + count, 0) || shareNames(config.keySecret).length;
      const expected = `a threshold of at most ${shareCount}, which is the number of key shares that the config names in the Secret`;
      if (cutoverIsUnderWay(state)) return notApplicable("the cutover is in progress");
      const seal = server0(state)?.seal;
      if (seal !== undefined && unsealMethodIn(state, config) !== "secret")
        return judgeExternalUnseal(state, seal);
      if (config.keyFile !== undefined) return notApplicable("check key-file counts the key shares");
      if (seal === undefined) return unread("the first server did not answer", expected);
      // The key shares in the Secret can only be counted if each of its keys can be parsed.
      if (shapes.some((shape) => !shape.present || shapeProblem(shape) !== undefined))
        return notApplicable("the key Secret has to be readable first");
      if (!seal.initialized && state.method.fromSnapshotFile)
        return notApplicable("the snapshot file replaces the server's store");
      if (!seal.initialized) return unread("the first server is not initialised", expected);
      const found = `${seal.type}, ${amount(seal.shares, "share")}, threshold ${seal.threshold}`;
      return seal.threshold <= shareCount ? pass(found, expected) : fail(found, expected);
    },
    remedy: ({ carry }) =>
      MIGRATION_METHODS[carry].startsEmpty
        ? "This migration method needs enough unseal key shares in the key Secret. List their names in the config key keySecret.unsealKey. With auto-unseal, set the config key carry to migrate or none."
        : [
            "Put enough key shares into the key Secret, and list their names in the config key keySecret.unsealKey. Or let key holders enter them whenever a server has to be unsealed:",
            setConfig({ unseal: "people" }),
          ],
  },
  {
    id: "key-proven",
    stage: "cutover",
    hazard: {
      ids: ["F24", "F26"],
      loss: "the server is stopped, and the stored key cannot unseal it again",
    },
    severity: "block",
    waivable: false,
    examines: "whether the key Secret or the key file still contains the key that step key-proof tested",
    judge: (state, config) => {
      const expected = "the same unseal key that step key-proof tested on this store";
      if (isDataMigrated(state)) return notApplicable("the key has already unsealed the store on Raft");
      if (!state.method.copiesEntries)
        return notApplicable(
          "this migration method tests the unseal key against the Raft snapshot, or creates new keys",
        );
      if (unsealMethodIn(state, config) !== "secret")
        return notApplicable(
          "no unseal key is stored, so the trial migration on a copy of the data tests the seal",
        );
      return judgeObserved(state.keyProof, expected, (proof) => {
        // Passing here is safe, because step stop checks again and refuses to stop the server with an
        // untested key.
        if (proof === undefined) return notApplicable("stage backup has not tested the key yet");
        if (hasKeyFileFault(state)) return notApplicable(NO_KEY_FILE);
        return proof.sameKey
          ? pass(`tested at ${proof.provenAt}`, expected)
          : fail(
              `the key in the ${keyPlaceNoun(config)} has changed since it was tested at ${proof.provenAt}`,
              expected,
            );
      });
    },
    remedy: (config) => [
      `${config.keyFile === undefined ? `${SAVE_PRESENT_KEY} Then put the tested key back into the Secret. ${describeKeyCopy(config.keySecret.name)}` : `${addRightKey(config)}.`} If the new key is the right one, let stage backup test it:`,
      ...runStage(config, "backup"),
    ],
  },
  // See devantler-tech/platform#1979.
  {
    id: "key-secret-writers",
    stage: "cutover",
    hazard: {
      ids: ["I49", "F26", "H6"],
      loss: "another tool may overwrite the correct key with an old key or a placeholder",
    },
    severity: "warn",
    waivable: true,
    examines: "field managers, owner references and the owner label of the key Secret",
    judge: (state, config) => {
      const expected = "no deploy tool among the Secret's writers";
      if (keysUsed(state, config).length === 0) return notApplicable(NOT_USED);
      return judgeObserved(state.keySecret, expected, (secret) => {
        if (!secret.present) return notApplicable(NO_SECRET);
        const writers = keyWriters(secret, config.keySecret.name);
        if (writers.length === 0) return pass("no deploy tool", expected);
        const remedies = [...new Set(writers.map(({ remedy }) => remedy))];
        return fail(writers.map(({ found }) => found).join(", "), expected, remedies.flat());
      });
    },
    remedy:
      "Stop that tool from writing the Secret during the migration, or make sure that its source has the right keys. The finding has specific advice for the tool.",
  },
  {
    id: "weak-seal",
    stage: "verify",
    hazard: {
      ids: ["F100"],
      loss: "the unseal key is stored next to the data, so anyone who can read that Secret can unseal the store",
    },
    severity: "warn",
    waivable: true,
    examines: "the first server's seal, and how the server is unsealed",
    judge: (state, config) => {
      const expected = "auto-unseal or key holders, unless you accept a stored unseal key";
      const seal = server0(state)?.seal;
      if (!isDataMigrated(state)) return notApplicable("this is reported after the migration");
      if (seal === undefined) return notApplicable("the first server gave no answer");
      if (unsealMethodIn(state, config) !== "secret" || config.keyFile !== undefined)
        return pass(`${seal.type}, threshold ${seal.threshold}`, expected);
      const storedShares = seal.threshold === 1 ? "one share" : `${seal.threshold} key shares`;
      return fail(
        `${storedShares} in a Secret ${seal.threshold === 1 ? "unseals" : "unseal"} the store`,
        expected,
      );
    },
    remedy: `After stage land, stage harden can replace the stored key with auto-unseal or with key holders. ${docsPath("seals.md")} explains the config key harden.`,
  },
];

const NOT_USED = "the program does not use the key Secret";

/** Returns the names of the keys in the key Secret that this program needs. */
function keysUsed(state: ClusterState, config: MigrationConfig): string[] {
  const { keySecret, keyFile } = config;
  if (keyFile !== undefined) return [];
  return [
    ...(unsealMethodIn(state, config) === "secret" ? shareNames(keySecret) : []),
    ...(expectsTokenInSecret(state, config) ? [keySecret.rootToken] : []),
  ];
}

/**
 * Returns true if the key Secret has to contain the token. Once the cutover has begun, somebody else may have
 * taken over from an operator who had a token file, so check root-token-shape asks for a token instead.
 */
export function expectsTokenInSecret(state: ClusterState, { tokenFile }: MigrationConfig): boolean {
  return tokenFile === undefined && !migrationHasBegun(state);
}

/**
 * Returns the failure for a Secret that has the complete output of `bao operator init` under `key`, while the
 * config names other keys. The remedy points the config at `key`.
 */
function suggestInitOutputKey(
  key: string,
  missing: readonly string[],
  { keySecret }: MigrationConfig,
  expected: string,
): Judgement {
  const settings = [
    ...(shareNames(keySecret).some((name) => missing.includes(name)) ? ["unsealKey"] : []),
    ...(missing.includes(keySecret.rootToken) ? ["rootToken"] : []),
  ];
  return fail(
    `${missing.map((name) => `key "${name}" is missing`).join(", ")}; key "${key}" contains everything that bao operator init printed`,
    expected,
    [
      "Name that key in the config:",
      setConfig(Object.fromEntries(settings.map((setting) => [`keySecret.${setting}`, key]))),
    ],
  );
}

/**
 * Judges a server that uses auto-unseal or key holders. A migration method that starts with an empty store needs an
 * unseal key that this program can read, so it fails. For key holders, the config's validation already
 * rejects that combination.
 */
function judgeExternalUnseal({ method }: ClusterState, { type, threshold, shares }: SealStatus): Judgement {
  const expected = "a seal that the migration method supports";
  return method.startsEmpty
    ? fail(
        `the servers unseal themselves (${type}), and the migration method ${method.name} needs an unseal key`,
        expected,
      )
    : pass(`${type}, ${amount(shares, "share")}, threshold ${threshold}`, expected);
}

function keyProblem(shape: KeyShape): string | undefined {
  const bytes = shape.decodedBytes;
  const size = bytes === 0 ? "is neither hex nor base64" : `has ${bytes} bytes`;
  return shapeProblem(shape) ?? (bytes >= 16 && bytes <= 64 ? undefined : size);
}

/**
 * The reason that checks give for skipping a missing key, so that only check key-secret-present reports it.
 */
export const NO_SECRET = "the key is missing (see check key-secret-present)";
export const NO_KEY_FILE = "the key file is not usable (see check key-file)";
export const NEW_KEYS = "step init will store the new keys in the key Secret";

/**
 * Returns true if the step that initialises a new, empty store (migration method reseed) has started but not
 * finished. That step empties the key Secret before it creates the new keys, so an empty Secret must not
 * block the next run (F15).
 */
export function newKeysAreDue({ method, journal }: ClusterState): boolean {
  const migration = recordsIn(journal);
  return method.makesNewKeys && migration.step("init").hasStarted && !migration.step("init").result;
}

/** Returns true if the config names a key file, and that file has no usable key. */
export function hasKeyFileFault({ keySecret }: ClusterState): boolean {
  return valueOr(keySecret, undefined)?.keyFile?.fault !== undefined;
}

export function shapeProblem(shape: KeyShape): string | undefined {
  return (
    shape.fault ??
    (shape.doubleBase64 ? "is base64-encoded twice: decode it once before you store it" : undefined)
  );
}

function describeKeyCopy(secret: string): string {
  return `From stage backup on, a Secret whose name begins with ${secret}-kept has a copy (${docsPath("security.md#where-secrets-are-stored")}).`;
}

/**
 * Returns a remedy that suggests the Secret which most likely contains the keys, or undefined if there is no
 * candidate.
 */
function suggestKeySecret({ keySecretsNear }: ClusterState, config: MigrationConfig): Remedy | undefined {
  const [likely] = valueOr(keySecretsNear, []);
  if (likely === undefined) return undefined;
  const { name, unsealKeys, rootToken } = likely;
  const keys = unsealKeys.map(
    (key, at) => [`keySecret.unsealKey${unsealKeys.length === 1 ? "" : `[${at}]`}`, key] as const,
  );
  return [
    `Judging by the names of its keys, Secret "${name}" in namespace ${config.namespace} may be the right one. If so, name it in the config:`,
    setConfig({
      "keySecret.name": name,
      ...Object.fromEntries(keys),
      ...(rootToken !== undefined && { "keySecret.rootToken": rootToken }),
    }),
  ];
}
