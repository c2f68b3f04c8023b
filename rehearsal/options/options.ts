import { WRITE_KEEPING_MODES, type WriteKeepingMode } from "../../components/config/rollbackMode";
import { parseArgs } from "node:util";
import { METHOD_NAMES, type MethodName } from "../../components/config/migrationMethod";
import { DELIVERIES, type Delivery, usesDelivery } from "../../components/config/deliveryConfig";
import { STAGES, type Stage } from "../../components/config/configSchema";
import { deliveryInfo } from "../../components/release/deliveryInfo";
import { backendProblem } from "./backend";
import { DEFAULT_FAILURES, FAILURES, parseFailures, type FailureName } from "./failures";
import { REHEARSED_PATHS, type SourceStorageKind } from "./rehearsedPath";
import { NAMESPACES, namesOf, PLATFORM_NAMES, PROBES, type SourceNames, TOKENS } from "../objects/names";
import {
  type Hardening,
  parseHardening,
  ONE_KEY,
  parseSeal,
  SEALS,
  sealText,
  type SourceSeal,
  type Hook,
  hookOf,
  HOOKS,
} from "./seal";
import { HELP_HINT } from "./usage";
import { roundTripProblem } from "./roundTrip";
import { AFTER_ROLLBACK, LAST_STAGES, untilProblems } from "./lastStage";

const BEFORE_LAND: readonly Stage[] = STAGES.slice(0, STAGES.indexOf("land"));

const HISTORIES = ["new", "upgraded"] as const;

export const MOST_KEYS = 200_000;
export const RELEASE_NAME = /^[a-z]([-a-z0-9]{0,18}[a-z0-9])?$/;

export interface RehearsalOptions {
  /**
   * The Pulumi stack whose server the rehearsal imitates. The other options are derived from that server
   * before they are parsed.
   */
  readonly like?: string;
  /** Number of KV secrets in the source, which is the OpenBao installation that the rehearsal migrates. */
  readonly keys: number;
  readonly seed: string;
  /** Number of OpenBao namespaces in the source server, besides the root namespace. */
  readonly namespaces: number;
  /** Version or binary of the OpenBao that is migrated. @default OPENBAO_VERSION */
  readonly openbao?: string;
  /**
   * "upgraded" if an older OpenBao creates the source server's store, and the version `openbao` then takes it
   * over.
   */
  readonly history: (typeof HISTORIES)[number];
  /**
   * Version or binary of the older OpenBao that creates the store with `--history upgraded`. @default
   * OPENBAO_VERSION
   */
  readonly madeBy?: string;
  /** Folder or archive of the official chart. @default this project's small stand-in chart */
  readonly chart?: string;
  /** File with the user's own Helm values, which override those of the source server. */
  readonly values?: string;
  /** File with the Kubernetes objects that the user's Helm values refer to, such as Secrets. */
  readonly objects?: string;
  /** Kubeconfig context of the user's own cluster. If it is set, the rehearsal builds no cluster. */
  readonly context?: string;
  /** URL of the Pulumi backend that stores the stack. @default a folder of this run */
  readonly backend?: string;
  /** The round trip time that is added between the program and the API server, in milliseconds. @default 0 */
  readonly roundTripMs?: number;
  /** Remove the throw-away cluster at the end. */
  readonly down: boolean;
  /** Keep the kind cluster at the end. */
  readonly keep: boolean;
  /**
   * The migration method. In the stack's config, the method restore-file is selected by setting the key
   * `carry` to restore and the key `snapshot.from` to file.
   */
  readonly carry: MethodName;
  /** The source server's storage backend. "raft" means a single Raft node. */
  readonly storage: SourceStorageKind;
  /** Delete the source server's data before the migration begins. */
  readonly lost: boolean;
  /** Number of Raft nodes after the migration. */
  readonly replicas: number;
  /** How the source server is unsealed. */
  readonly seal: SourceSeal;
  /** The source server's postStart hook that unseals the server. */
  readonly hook: Hook;
  /** The permissions of the OpenBao token that the program gets. */
  readonly token: (typeof TOKENS)[number];
  /** The tool that applies the chart: Flux (or its stand-in), Helm itself, Argo CD, or an external tool. */
  readonly delivery: Delivery;
  /** The names of the Helm release and of its StatefulSet. */
  readonly names: SourceNames;
  /** The servers' readiness probe. */
  readonly probe: (typeof PROBES)[number];
  /** The failures of single servers that the rehearsal causes after stage land. */
  readonly failures: readonly FailureName[];
  /** The last stage. @default land, and each stage is a command of its own */
  readonly until?: Stage;
  /** The rehearsal ends after the rollback of its last stage, and does not migrate again. @default false */
  readonly endsRolledBack?: boolean;
  /** One plain `pulumi up` runs several stages. @default false */
  readonly atOnce?: boolean;
  /** Kill the run once in each stage, and start it again. */
  readonly kill: boolean;
  /** Migrate up to this stage, roll back, and migrate again. @default no rollback */
  readonly rollback?: Stage;
  /** Make a first cutover fail while the server is down, so that `--undo-on-failure` rolls it back. */
  readonly failedCutover: boolean;
  /** The rollback mode. @default the mode that discards the writes made since the cutover */
  readonly way?: WriteKeepingMode;
  /**
   * Install the source server from a local Git server, with the real source-controller and
   * kustomize-controller of Flux.
   */
  readonly flux: boolean;
  /** The HelmRelease is in Flux's own namespace, and not in OpenBao's. */
  readonly elsewhere: boolean;
  /** OpenBao's chart is a dependency of a wrapper chart. */
  readonly around: boolean;
  /**
   * The seal that replaces the unseal key in the Secret, in the optional last stage, harden. @default stage
   * harden does not run
   */
  readonly harden?: Hardening;
  /**
   * Roll the replacement of the unseal key (stage harden) back once, before its point of no return, and then
   * run it again. @default false
   */
  readonly hardenRollback?: boolean;
  /** After the migration has been made permanent (stage land), remove the old file storage. */
  readonly cleanup: boolean;
  /** The source server's listener has TLS, with a CA of its own. */
  readonly tls: boolean;
  /** A source server on Raft has the random node ids of the chart's default. */
  readonly randomIds: boolean;
  /**
   * With the migration method reseed, which initialises a new store, keep the new keys in Git, encrypted with
   * SOPS.
   */
  readonly sops: boolean;
}

const FLAGS = {
  like: { type: "string" },
  keys: { type: "string", default: "1000" },
  seed: { type: "string", default: "1" },
  namespaces: { type: "string", default: String(NAMESPACES) },
  openbao: { type: "string" },
  history: { type: "string", default: "new" },
  "made-by": { type: "string" },
  chart: { type: "string" },
  values: { type: "string" },
  objects: { type: "string" },
  context: { type: "string" },
  backend: { type: "string" },
  "round-trip": { type: "string", default: "0" },
  carry: { type: "string", default: "migrate" },
  storage: { type: "string" },
  lost: { type: "boolean", default: false },
  replicas: { type: "string", default: "3" },
  seal: { type: "string", default: sealText(ONE_KEY) },
  hook: { type: "string" },
  token: { type: "string" },
  delivery: { type: "string", default: "flux" },
  release: { type: "string", default: PLATFORM_NAMES.helm },
  probe: { type: "string" },
  failures: { type: "string", default: DEFAULT_FAILURES.join() },
  until: { type: "string" },
  kill: { type: "boolean", default: false },
  rollback: { type: "string" },
  "failed-cutover": { type: "boolean", default: false },
  way: { type: "string" },
  harden: { type: "string" },
  cleanup: { type: "boolean", default: false },
  flux: { type: "boolean", default: false },
  elsewhere: { type: "boolean", default: false },
  around: { type: "boolean", default: false },
  tls: { type: "boolean", default: false },
  "random-ids": { type: "boolean", default: false },
  sops: { type: "boolean", default: false },
  down: { type: "boolean", default: false },
  keep: { type: "boolean", default: false },
} as const;

/** Parses and validates the command line of `rehearse`. @throws Error that names each invalid option */
export function parseOptions(args: readonly string[]): RehearsalOptions {
  const problems: string[] = [];
  const values = parseFlags(args);
  const oneOf = <T extends string>(flag: string, value: string, allowed: readonly T[]): T | undefined => {
    const found = allowed.find((one) => one === value);
    if (found === undefined)
      problems.push(`--${flag} ${JSON.stringify(value)}: expected one of ${allowed.join(", ")}`);
    return found;
  };
  const { keys, namespaces, replicas, delivery, rollback, storage, history, harden, ...others } = values;
  const {
    seal,
    hook,
    token,
    release,
    probe,
    way,
    failures,
    until,
    "round-trip": roundTrip,
    ...more
  } = others;
  const { "random-ids": randomIds, "made-by": madeBy, "failed-cutover": failedCutover, ...same } = more;
  // An invalid value is replaced by its default only so that parsing can continue. The function throws at the
  // end.
  const carry = oneOf("carry", values.carry, METHOD_NAMES) ?? "migrate";
  const opening = {
    seal: parseSeal(seal) ?? ONE_KEY,
    ...(hook !== undefined && { hook: oneOf("hook", hook, HOOKS) ?? "once" }),
  };
  const rollbackStage =
    rollback === undefined ? undefined : oneOf("rollback", rollback, [...BEFORE_LAND, "harden"]);
  const read = {
    ...same,
    seal: opening.seal,
    hook: hookOf(opening),
    // Creating new key shares (in stage harden) requires a root token.
    token:
      oneOf("token", token ?? (harden?.startsWith("shares") === true ? "root" : "policy"), TOKENS) ??
      "policy",
    randomIds,
    failedCutover,
    ...(madeBy !== undefined && { madeBy }),
    history: oneOf("history", history, HISTORIES) ?? "new",
    keys: Number(keys),
    ...(Number(roundTrip) > 0 && { roundTripMs: Number(roundTrip) }),
    namespaces: Number(namespaces),
    replicas: Number(
      oneOf("replicas", replicas, values.like === undefined ? ["1", "3"] : ["1", "3", "5", "7"]) ?? 3,
    ),
    carry,
    storage:
      (storage !== undefined && oneOf("storage", storage, ["file", "raft"])) ||
      REHEARSED_PATHS[carry].storages[0],
    delivery: oneOf("delivery", delivery, DELIVERIES) ?? "flux",
    names: namesOf(release),
    probe:
      oneOf("probe", probe ?? (REHEARSED_PATHS[carry].fromFileStorage ? "exec" : "http"), PROBES) ?? "exec",
    failures: failuresOf(failures, problems),
    ...(harden !== undefined && { harden: parseHardening(harden) }),
    ...(rollbackStage === "harden"
      ? { hardenRollback: true }
      : rollbackStage !== undefined && { rollback: rollbackStage }),
    ...(until !== undefined &&
      endingOf(oneOf("until", until, [...LAST_STAGES, AFTER_ROLLBACK]), rollbackStage)),
    ...(way !== undefined && { way: oneOf("way", way, WRITE_KEEPING_MODES) ?? "keep-writes" }),
  };
  if (!/^\d+$/.test(keys) || read.keys < 10 || read.keys > MOST_KEYS)
    problems.push(`--keys ${JSON.stringify(keys)}: expected a whole number from 10 to 200000`);
  if (!/^\d+$/.test(namespaces) || read.namespaces > 20)
    problems.push(`--namespaces ${JSON.stringify(namespaces)}: expected a whole number from 0 to 20`);
  if (!/^[-\w]{1,40}$/.test(read.seed))
    problems.push(`--seed ${JSON.stringify(read.seed)}: expected 1 to 40 letters, digits, "_" or "-"`);
  if (!RELEASE_NAME.test(release))
    problems.push(
      `--release ${JSON.stringify(release)}: expected 1 to 20 small letters, digits or "-", a letter first and no "-" last`,
    );
  if (harden !== undefined && read.harden === undefined)
    problems.push(`--harden ${JSON.stringify(harden)}: expected static, transit or shares:SHARES/THRESHOLD`);
  if (parseSeal(seal) === undefined) problems.push(`--seal ${JSON.stringify(seal)}: expected ${SEALS}`);
  const backend = read.backend === undefined ? undefined : backendProblem(read.backend);
  if (backend !== undefined) problems.push(`--backend: ${backend}`);
  const distance = roundTripProblem(roundTrip);
  if (distance !== undefined) problems.push(distance);
  // Check combinations only if every value is valid. `read` contains defaults in place of invalid values,
  // which could cause false conflicts.
  if (problems.length === 0)
    problems.push(
      ...conflictProblems(read),
      ...failedCutoverProblems(read),
      ...untilProblems(read),
      ...sealProblems(read),
      ...hardenRollbackProblems(read),
    );
  if (problems.length > 0) throw new Error([...problems, HELP_HINT].join("\n"));
  return read;
}

function endingOf(
  until: Stage | typeof AFTER_ROLLBACK = "land",
  rolledBack: Stage = "land",
): Pick<RehearsalOptions, "until" | "endsRolledBack" | "atOnce"> {
  return {
    ...(until === AFTER_ROLLBACK ? { until: rolledBack, endsRolledBack: true } : { until }),
    atOnce: true,
  };
}

function failuresOf(text: string, problems: string[]): readonly FailureName[] {
  const failures = parseFailures(text);
  if (failures === undefined)
    problems.push(`--failures ${JSON.stringify(text)}: expected all, none, or some of ${FAILURES.join()}`);
  return failures ?? [];
}

/** Returns true for the deliveries whose source server the rehearsal installs with Argo CD. */
export function rehearsesWithArgoCd({ delivery }: Pick<RehearsalOptions, "delivery">): boolean {
  return delivery === "argocd" || delivery === "external";
}

/** @throws Error for an unknown option, or for an option without its value */
function parseFlags(args: readonly string[]) {
  try {
    return parseArgs({ args: [...args], options: FLAGS }).values;
  } catch (cause) {
    throw new Error(`${cause instanceof Error ? cause.message : String(cause)}\n${HELP_HINT}`, { cause });
  }
}

/** Returns a message for each combination of options that is not supported. */
function conflictProblems({
  carry,
  storage,
  lost,
  rollback,
  way,
  delivery,
  context,
  tls,
  cleanup,
  flux,
  elsewhere,
  around,
  sops,
  randomIds,
  history,
  madeBy,
  replicas,
  harden,
  names,
  keep,
  down,
  roundTripMs,
}: RehearsalOptions): string[] {
  const problems: string[] = [];
  const path = REHEARSED_PATHS[carry];
  const isArgoCd = rehearsesWithArgoCd({ delivery });
  if (harden !== undefined && (flux || isArgoCd))
    problems.push(
      `--harden ${sealText(harden)} with ${flux ? "--flux" : `--delivery ${delivery}`}: the rehearsal cannot merge or apply the Helm values of stage harden in this setup; leave one of the two out`,
    );
  if (names.helm !== PLATFORM_NAMES.helm && delivery !== "helm")
    problems.push(
      `--release ${names.helm} with --delivery ${delivery}: --release names a plain Helm release; use --delivery helm, or leave --release out`,
    );
  if (flux && replicas !== 3)
    problems.push(
      `--flux with --replicas ${replicas}: the checks of --flux expect three nodes; leave one of the two out`,
    );
  if (madeBy !== undefined && history === "new")
    problems.push(`--made-by ${madeBy} with --history new: leave --made-by out, or use --history upgraded`);
  if (flux && history === "upgraded")
    problems.push(
      "--flux with --history upgraded: the rehearsal does not commit the upgrade to Git, where Flux would read it; leave one of the two out",
    );
  if (
    way !== undefined &&
    !(way === "one-node" ? ["replicas", "verify"] : ["cutover", "replicas", "verify"]).includes(
      rollback ?? "",
    )
  )
    problems.push(
      `--way ${way} without a stage that this rollback mode can roll back: add --rollback verify`,
    );
  if (way === "keep-writes" && !path.fromFileStorage)
    problems.push(
      `--way keep-writes with --carry ${carry}: this rollback mode works only with --carry migrate; use --way one-node`,
    );
  if (rollback !== undefined && way === undefined && storage !== "file") {
    problems.push(
      `--rollback ${rollback} with --carry ${carry}: without --way, only a migration from file storage can be rolled back; leave --rollback out, or use --carry reseed --storage file`,
    );
  }
  if (isArgoCd && path.startsEmpty)
    problems.push(
      `--delivery ${delivery} with --carry ${carry}: this delivery works only with --carry migrate or --carry none`,
    );
  if (!path.storages.includes(storage))
    problems.push(
      `--storage ${storage} with --carry ${carry}: only --carry reseed can start from either storage; leave --storage out`,
    );
  if (randomIds && storage !== "raft")
    problems.push(`--random-ids with --storage ${storage}: only a source on Raft has node ids; leave it out`);
  if (lost && (!path.fromSnapshotFile || context !== undefined)) {
    problems.push(
      `--lost with --carry ${carry}${context === undefined ? "" : " and --context"}: --lost empties a volume of the throw-away cluster, and works only with --carry restore-file; leave --lost out`,
    );
  }
  if (tls && path.makesNewKeys)
    problems.push(
      "--tls with --carry reseed: the Job that fills the new store does not support TLS; leave one of the two out",
    );
  if (cleanup && (!path.fromFileStorage || context !== undefined)) {
    problems.push(
      `--cleanup with --carry ${carry}${context === undefined ? "" : " and --context"}: --cleanup checks a volume of the throw-away cluster, and works only with --carry migrate; leave --cleanup out`,
    );
  }
  if (
    flux &&
    (context !== undefined ||
      !path.fromFileStorage ||
      rollback !== undefined ||
      !usesDelivery("flux", { delivery }))
  ) {
    problems.push(
      "--flux with --context, --carry, --rollback or --delivery helm: --flux works only on the throw-away cluster with --carry migrate, and without a rollback; leave the others out",
    );
  }
  if ((elsewhere || around) && (context !== undefined || !usesDelivery("flux", { delivery }))) {
    problems.push(
      `--${elsewhere ? "elsewhere" : "around"} with ${context === undefined ? `--delivery ${delivery}` : "--context"}: this option works only with Flux on the throw-away cluster; leave one of the two out`,
    );
  }
  if (roundTripMs !== undefined && context !== undefined)
    problems.push(
      "--round-trip with --context: the delay works only on the cluster that the rehearsal builds; leave one of the two out",
    );
  if (keep && down)
    problems.push("--keep with --down: the cluster either stays or is removed; leave one of the two out");
  if (sops && !path.makesNewKeys)
    problems.push(`--sops with --carry ${carry}: only a reseed makes new keys; leave one of the two out`);
  return problems;
}

/** Returns a message for each option with which a failed cutover cannot be rehearsed. */
function failedCutoverProblems({
  failedCutover,
  carry,
  delivery,
  flux,
  rollback,
}: RehearsalOptions): string[] {
  const table: readonly (readonly [isGiven: boolean, option: string, why: string])[] = [
    [!REHEARSED_PATHS[carry].fromFileStorage, `--carry ${carry}`, "--undo-on-failure needs --carry migrate"],
    [
      deliveryInfo({ delivery }).userAppliesValues,
      `--delivery ${delivery}`,
      "this delivery cannot go back without the user",
    ],
    [flux, "--flux", "--flux works only without a rollback"],
    [rollback !== undefined, `--rollback ${rollback}`, "a rehearsal has only one rollback"],
  ];
  return table
    .filter(([isGiven]) => failedCutover && isGiven)
    .map(([, option, why]) => `--failed-cutover with ${option}: ${why}; leave one of the two out`);
}

/**
 * Returns a message for each option that does not work with the chosen seal. The program itself would refuse
 * these in its first preview.
 */
export function sealProblems({
  seal,
  hook = hookOf({ seal }),
  carry,
  harden,
}: Pick<RehearsalOptions, "seal" | "carry" | "harden"> & { readonly hook?: Hook }): string[] {
  const inSecret = seal.kind === "shamir";
  const { startsEmpty, makesNewKeys } = REHEARSED_PATHS[carry];
  const problems: string[] = [];
  if (!inSecret && hook !== "none")
    problems.push(
      `--hook ${hook} with --seal ${sealText(seal)}: with this seal, the cluster stores no unseal key that a hook could use; leave --hook out`,
    );
  if (startsEmpty && !inSecret)
    problems.push(
      `--seal ${sealText(seal)} with --carry ${carry}: a new store needs an unseal key in the key Secret; use --carry migrate or none`,
    );
  if (makesNewKeys && inSecret && seal.shares > 1)
    problems.push(
      `--seal ${sealText(seal)} with --carry ${carry}: a reseed creates a single unseal key, not several shares; leave one of the two out`,
    );
  if (harden !== undefined && (!inSecret || makesNewKeys))
    problems.push(
      `--harden ${sealText(harden)} with ${inSecret ? `--carry ${carry}` : `--seal ${sealText(seal)}`}: stage harden needs a migrated server whose original unseal key is in a Secret; leave one of the two out`,
    );
  return problems;
}

/**
 * Returns a message for each option that makes it impossible to rehearse a rollback of stage harden, which
 * replaces the unseal key.
 */
function hardenRollbackProblems({
  hardenRollback = false,
  harden,
  replicas,
  delivery,
}: Pick<RehearsalOptions, "hardenRollback" | "harden" | "replicas" | "delivery">): string[] {
  if (!hardenRollback) return [];
  const problems: string[] = [];
  if (harden === undefined)
    problems.push(
      "--rollback harden without --harden: stage harden does not run, so it cannot be rolled back; add --harden static",
    );
  if (replicas === 1)
    problems.push(
      "--rollback harden with --replicas 1: a single node becomes the leader as soon as it has restarted, and after that no rollback is possible; leave one of the two out",
    );
  if (!usesDelivery("flux", { delivery }))
    problems.push(
      `--rollback harden with --delivery ${delivery}: this rollback reverts the Helm values of a Flux HelmRelease, and this delivery has none; leave one of the two out`,
    );
  return problems;
}
