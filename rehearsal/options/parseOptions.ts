import { WRITE_KEEPING_MODES } from "../../components/config/rollbackMode.ts";
import { parseArgs } from "node:util";
import { METHOD_NAMES } from "../../components/config/migrationMethod.ts";
import { DELIVERIES } from "../../components/config/deliveryConfig.ts";
import { STAGES, type Stage } from "../../components/config/configSchema.ts";
import { backendProblem } from "./backend.ts";
import { DEFAULT_FAILURES, FAILURES, parseFailures, type FailureName } from "./failures.ts";
import { REHEARSED_METHODS, SOURCE_STORAGES } from "./rehearsedMethod.ts";
import { NAMESPACES, namesOf, PLATFORM_NAMES, PROBES, TOKENS, PEBBLEDB_VERSION } from "../objects/names.ts";
import { parseHardening, ONE_KEY, parseSeal, SEALS, sealText, hookOf, HOOKS } from "./seal.ts";
import { HELP_HINT } from "./usage.ts";
import { roundTripProblem } from "./roundTrip.ts";
import { AFTER_ROLLBACK, LAST_STAGES } from "./lastStage.ts";
import { CHART_MODES, HISTORIES, MOST_KEYS, RELEASE_NAME, type RehearsalOptions } from "./options.ts";
import { combinationProblems } from "./optionRules.ts";

const BEFORE_LAND: readonly Stage[] = STAGES.slice(0, STAGES.indexOf("land"));

export const FLAGS = {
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
  mode: { type: "string" },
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
    mode,
    "round-trip": roundTrip,
    ...more
  } = others;
  const { "random-ids": randomIds, "made-by": madeBy, "failed-cutover": failedCutover, ...same } = more;
  // An invalid value is replaced by its default only so that parsing can continue. The function throws at the
  // end.
  const method = oneOf("carry", values.carry, METHOD_NAMES) ?? "migrate";
  const { keepsStore, startsEmpty } = REHEARSED_METHODS[method];
  const opening = {
    seal: parseSeal(seal) ?? ONE_KEY,
    ...(hook !== undefined && { hook: oneOf("hook", hook, HOOKS) ?? "once" }),
  };
  const rollbackStage =
    rollback === undefined ? undefined : oneOf("rollback", rollback, [...BEFORE_LAND, "harden"]);
  const read = {
    ...(storage === "pebbledb" && { openbao: PEBBLEDB_VERSION }),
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
    method,
    storage:
      (storage !== undefined && oneOf("storage", storage, SOURCE_STORAGES)) ||
      REHEARSED_METHODS[method].storages[0],
    ...((keepsStore || mode !== undefined) && { mode: oneOf("mode", mode ?? "ha", CHART_MODES) ?? "ha" }),
    delivery: oneOf("delivery", delivery, DELIVERIES) ?? "flux",
    names: namesOf(release),
    probe: oneOf("probe", probe ?? (startsEmpty ? "http" : "exec"), PROBES) ?? "exec",
    failures: failuresOf(failures, problems),
    ...(harden !== undefined && { harden: parseHardening(harden) }),
    ...(rollbackStage === "harden"
      ? { hardenRollback: true }
      : rollbackStage !== undefined && { rollback: rollbackStage }),
    ...(until !== undefined &&
      endingOf(oneOf("until", until, [...LAST_STAGES, AFTER_ROLLBACK]), rollbackStage)),
    ...(keepsStore &&
      rollback !== undefined &&
      rollback !== "harden" && { rollbackMode: "one-node" as const }),
    ...(way !== undefined && { rollbackMode: oneOf("way", way, WRITE_KEEPING_MODES) ?? "keep-writes" }),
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
  if (problems.length === 0) problems.push(...combinationProblems(read));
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

/** @throws Error for an unknown option, or for an option without its value */
function parseFlags(args: readonly string[]) {
  try {
    return parseArgs({ args: [...args], options: FLAGS }).values;
  } catch (cause) {
    throw new Error(`${cause instanceof Error ? cause.message : String(cause)}\n${HELP_HINT}`, { cause });
  }
}
