import { isEntryOf, lastDone } from "../../cluster/journal";
import { amount, shellWord } from "../../cluster/text";
import type { MigrationConfig } from "../../config/configSchema";
import { fail, problems, notApplicable, pass, seen, unclear, type Check, type Judgement } from "./check";
import { valueOr } from "../read/observed";
import { cutoverIsUnderWay, hasMoved, server0 } from "../progress";
import type { KeySecretView, KeyShape } from "../read/keySecretView";
import type { ClusterState } from "../read/clusterState";
import { shareNames } from "../../openbao/keys/keySecret";
import type { SealStatus } from "../../openbao/openBaoStatus";
import { unsealMethodIn } from "../seal";

/** The key Secret, by its looks; that the key opens THIS store is proven by step key-proof. */
export const keyChecks: readonly Check[] = [
  {
    id: "key-secret-present",
    stage: "every",
    hazard: { ids: ["F25", "I2"], loss: "after the restart nothing can open the store" },
    severity: "block",
    waivable: false,
    alsoRollback: true,
    blinds: true,
    observe: "the key Secret and its keys that are used (present or not; never a value)",
    judge: (snapshot, config) => {
      const { keySecret, namespace } = snapshot;
      const { name } = config.keySecret;
      const wanted = [...new Set(keysUsed(snapshot, config))];
      if (wanted.length === 0) return notApplicable(NOT_USED);
      const listed = wanted.map((key) => `"${key}"`).join(" and ");
      const expected = `Secret "${name}" with ${wanted.length === 1 ? "key" : "keys"} ${listed}`;
      if (namespace.known && namespace.value === undefined) {
        return unclear("the namespace does not exist", expected);
      }
      return seen(keySecret, expected, (secret) => {
        if (!secret.present)
          return { ...fail("no such Secret", expected), ...likelySecret(snapshot, config) };
        const shapes = { ...secret.unsealKeys, [config.keySecret.rootToken]: secret.rootToken };
        const missing = wanted.filter((key) => shapes[key]?.present !== true);
        if (missing.length > 0 && secret.initOutput !== undefined)
          return pointAt(secret.initOutput, missing, config, expected);
        return problems(
          missing.map((key) => `key "${key}" is missing`),
          wanted.length === 1 ? "the key is there" : "the keys are there",
          expected,
        );
      });
    },
    remedy:
      "pulumi config set --plaintext --path openbao-migration:keySecret.name NAME, and keySecret.unsealKey and keySecret.rootToken likewise; or put the unseal key into the Secret. If people hold the key shares, set openbao-migration:unseal to people; for a token in a file, set openbao-migration:tokenFile",
    source: "docs/codes.md F25",
  },
  {
    id: "unseal-key-shape",
    stage: "every",
    hazard: { ids: ["F25"], loss: "the unseal hook fails in silence and the server stays sealed" },
    severity: "block",
    waivable: false,
    alsoRollback: true,
    observe: "shape of the stored unseal key: placeholder, form, encoding, length",
    judge: (snapshot, config) => {
      const several = typeof config.keySecret.unsealKey !== "string";
      const one = several ? "key shares" : "one key";
      const expected = `${one} of 16 to 64 bytes as hex or base64, encoded once, or all that bao operator init printed`;
      if (newKeysAreDue(snapshot)) return notApplicable(NEW_KEYS);
      if (unsealMethodIn(snapshot, config) !== "secret") return notApplicable(NOT_USED);
      return withSecret(snapshot, expected, ({ unsealKeys, sharesProblem }) => {
        const shapes = Object.entries(unsealKeys);
        if (shapes.some(([, { present }]) => !present)) return notApplicable(NO_SECRET);
        const found = shapes.flatMap(([name, shape]) => {
          const fault = keyProblem(shape);
          return fault === undefined ? [] : [`${several ? `key "${name}"` : "it"} ${fault}`];
        });
        if (found.length === 0 && sharesProblem !== undefined) found.push(sharesProblem);
        return problems(
          found,
          shapes.map(([, { decodedBytes }]) => `${decodedBytes} bytes`).join(", "),
          expected,
        );
      });
    },
    remedy:
      "store the key, or the whole output, as `bao operator init` printed it: kubectl create secret generic ... --from-file; from stage backup on the Secret NAME-kept-... has a copy (docs/security.md#where-secrets-lie)",
    source: "docs/codes.md F25",
  },
  {
    id: "seal-one-share",
    stage: "backup",
    hazard: {
      ids: ["I45", "F24"],
      loss: "the stored key shares do not open the store, so the server stays down after the stop",
    },
    severity: "block",
    waivable: false,
    observe: "seal type, shares and threshold of the first server",
    judge: (snapshot, config) => {
      const shapes = Object.values(valueOr(snapshot.keySecret, undefined)?.unsealKeys ?? {});
      const length = shapes.reduce((sum, { count }) => sum + count, 0) || shareNames(config.keySecret).length;
      const expected = `a threshold of at most ${length}, as many key shares as the config names in the Secret`;
      if (cutoverIsUnderWay(snapshot)) return notApplicable("the cutover is under way");
      const seal = server0(snapshot)?.seal;
      if (seal !== undefined && unsealMethodIn(snapshot, config) !== "secret")
        return unsealedByOthers(snapshot, seal);
      if (seal === undefined) return unclear("the first server gave no answer", expected);
      // Only a key that can be read tells how many key shares it holds.
      if (shapes.some((shape) => !shape.present || shapeProblem(shape) !== undefined))
        return notApplicable("the key Secret has to be readable first");
      if (!seal.initialized && snapshot.path.fromSnapshotFile)
        return notApplicable("the snapshot at hand takes the source's place");
      if (!seal.initialized) return unclear("the first server is not initialised", expected);
      const found = `${seal.type}, ${amount(seal.shares, "share")}, threshold ${seal.threshold}`;
      return seal.threshold <= length ? pass(found, expected) : fail(found, expected);
    },
    remedy:
      "name the key shares in openbao-migration:keySecret.unsealKey, a list; or set openbao-migration:unseal to people, who are asked when a server has to be unsealed. With auto-unseal, set openbao-migration:carry to migrate or none",
  },
  {
    id: "key-proven",
    stage: "cutover",
    hazard: {
      ids: ["F24", "F26"],
      loss: "the server is stopped, and the key in the Secret does not open it again",
    },
    severity: "block",
    waivable: false,
    observe: "the proof of step key-proof in the journal, against the key that the Secret holds now",
    judge: (snapshot, config) => {
      const expected = "the key that step key-proof proved to open this store";
      if (hasMoved(snapshot)) return notApplicable("the key has opened the store on Raft");
      if (!snapshot.path.fromFileStorage)
        return notApplicable("the snapshot is its proof, or the store gets new keys");
      if (unsealMethodIn(snapshot, config) !== "secret")
        return notApplicable("the trial on a copy proves the seal");
      return seen(snapshot.keyProof, expected, (proof) => {
        // Step stop asks again, so that no run gets past it unproven.
        if (proof === undefined) return notApplicable("stage backup proves it");
        return proof.sameKey
          ? pass(`proven ${proof.provenAt}`, expected)
          : fail(`another key: the Secret was written after the proof of ${proof.provenAt}`, expected);
      });
    },
    remedy:
      "put the proven key back from its copy, the Secret NAME-kept-... (docs/security.md#where-secrets-lie), or let `pulumi up` with openbao-migration:stage backup prove the new one",
    source: "docs/codes.md F24, F26",
  },
  {
    id: "key-secret-writers",
    stage: "cutover",
    hazard: {
      ids: ["I49", "F26", "H6"],
      loss: "a writer in Git puts an old or placeholder key over the right one",
    },
    severity: "warn",
    waivable: true,
    observe: "field managers and the owner label of the key Secret",
    judge: (snapshot, config) => {
      const expected = "no deploy tool among the Secret's writers";
      if (keysUsed(snapshot, config).length === 0) return notApplicable(NOT_USED);
      return withSecret(snapshot, expected, (secret) => {
        if (!secret.present) return notApplicable(NO_SECRET);
        const tools = secret.managers.filter((one) =>
          /kustomize-controller|helm-controller|argocd|external-secrets|^helm$/.test(one),
        );
        const owner = secret.owner === undefined ? [] : [`owned by Kustomization ${secret.owner}`];
        return problems([...tools.map((one) => `written by ${one}`), ...owner], "no deploy tool", expected);
      });
    },
    remedy:
      "kubectl annotate secret NAME kustomize.toolkit.fluxcd.io/reconcile=disabled, or drop it from Git",
    source: "platform#1979",
  },
  {
    id: "weak-seal",
    stage: "verify",
    hazard: { ids: ["F24"], loss: "whoever reads one Secret can open the store: 1-of-1 beside it" },
    severity: "warn",
    waivable: true,
    observe: "seal of the first server, and who opens it",
    judge: (snapshot, config) => {
      const expected = "known and accepted, or a stronger seal after the move";
      const seal = server0(snapshot)?.seal;
      if (!hasMoved(snapshot) || seal === undefined) return notApplicable("told after the move");
      if (unsealMethodIn(snapshot, config) !== "secret")
        return pass(`${seal.type}, threshold ${seal.threshold}`, expected);
      const held = seal.threshold === 1 ? "one share" : `${seal.threshold} key shares`;
      return fail(`${held} in a Secret ${seal.threshold === 1 ? "opens" : "open"} the store`, expected);
    },
    remedy:
      "after stage land, let stage harden put auto-unseal in the key's place: set openbao-migration:harden (docs/seals.md), then openbao-migration:stage harden",
  },
];

const NOT_USED = "nothing of the key Secret is used";

/** Names of the Secret's keys that this program reads. */
function keysUsed(snapshot: ClusterState, config: MigrationConfig): string[] {
  const { keySecret, tokenFile } = config;
  return [
    ...(unsealMethodIn(snapshot, config) === "secret" ? shareNames(keySecret) : []),
    ...(tokenFile === undefined ? [keySecret.rootToken] : []),
  ];
}

/** The Secret has all that an init printed, in another key than the config names. */
function pointAt(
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
    `${missing.map((name) => `key "${name}" is missing`).join(", ")}; key "${key}" holds what bao operator init printed`,
    expected,
    settings
      .map((setting) => `pulumi config set --plaintext --path openbao-migration:keySecret.${setting} ${key}`)
      .join("; "),
  );
}

/** A new store needs a key that this program has. Config rules refuse the same of people. */
function unsealedByOthers({ path }: ClusterState, { type, threshold, shares }: SealStatus): Judgement {
  const expected = "a seal that the data path can move";
  return path.startsEmpty
    ? fail(`the servers unseal themselves (${type}), and carry ${path.name} needs an unseal key`, expected)
    : pass(`${type}, ${amount(shares, "share")}, threshold ${threshold}`, expected);
}

function keyProblem(shape: KeyShape): string | undefined {
  const bytes = shape.decodedBytes;
  const size = bytes === 0 ? "is neither hex nor base64" : `has ${bytes} bytes`;
  return shapeProblem(shape) ?? (bytes >= 16 && bytes <= 64 ? undefined : size);
}

/** One cause, one finding. */
export const NO_SECRET = "key-secret-present asks for it first";
export const NEW_KEYS = "step init puts the new keys there";

/** A reseed's step init empties the Secret before it makes new keys: a run that died in between goes on (hazard F15). */
export function newKeysAreDue({ path, journal }: ClusterState): boolean {
  const entries = valueOr(journal, []);
  return path.makesNewKeys && entries.some(isEntryOf("init", "act")) && !lastDone(entries, "init");
}

export function withSecret(
  snapshot: ClusterState,
  expected: string,
  judge: (secret: KeySecretView) => Judgement,
): Judgement {
  return seen(snapshot.keySecret, expected, judge);
}

export function shapeProblem(shape: KeyShape): string | undefined {
  return shape.fault ?? (shape.doubleBase64 ? "is base64 twice: decode it once before storing" : undefined);
}

/** A remedy with the Secret that looks like the right one; nothing where none does. */
function likelySecret(
  { keySecretsNear }: ClusterState,
  config: MigrationConfig,
): Pick<Judgement, "remedy" | "steps"> {
  const [likely] = valueOr(keySecretsNear, []);
  if (likely === undefined) return {};
  const { name, unsealKeys, rootToken } = likely;
  const values = [
    ["name", name],
    ...unsealKeys.map((key, at) => [unsealKeys.length === 1 ? "unsealKey" : `unsealKey[${at}]`, key]),
    ...(rootToken === undefined ? [] : [["rootToken", rootToken]]),
  ];
  return {
    remedy: `by the names of its keys, Secret "${name}" in namespace ${config.namespace} may be the right one. If so:`,
    steps: values.map(
      ([key, value = ""]) =>
        `pulumi config set --path 'openbao-migration:keySecret.${key}' ${shellWord(value)}`,
    ),
  };
}
