// Where a move stands, and what to type next. The `status` command and the gate's report both say it by this file.
import { isEntryOf, type JournalEntry } from "../cluster/journal";
import { clean, shellWord } from "../cluster/text";
import { configCommand, ownCommand, remedyFor, rollbackCommand, type Place } from "../config/commands";
import { MOVE_STAGES, reaches, STAGES, type MigrationConfig, type Stage } from "../config/configSchema";
import { wayBackOf, type WayBack } from "../config/wayBack";
import { deliveryInfo } from "../release/deliveryInfo";
import { helmReleaseOf } from "../release/helmRelease";
import { planSteps } from "../run/plan";
import { isTakenBack, pathRefusal, rollbackState, wayUnderWay } from "../run/rollbackState";
import { oldValuesCure } from "./checks/targetChecks";
import type { ClusterState } from "./read/clusterState";
import { NO_CONTEXT } from "./read/liveAccess";
import { valueOr } from "./read/observed";
import { isHeld } from "./read/readLease";
import { unsealMethodIn } from "./seal";

/** The parts of the cluster's state that a status needs. */
export type StatusFacts = Pick<
  ClusterState,
  "takenAt" | "path" | "statefulSet" | "pods" | "servers" | "journal" | "lease" | "renderedStorage"
>;

/** The stack, and the context that its config or the kubeconfig names. */
export interface Target {
  readonly stack: string;
  readonly context: string;
}

export interface ServerStatus {
  readonly pod: string;
  readonly state: "active" | "standby" | "sealed" | "uninitialised" | "no answer" | "not running";
  readonly storage?: string;
  readonly version?: string;
  /** The type of its seal, such as shamir. */
  readonly seal?: string;
  /** Of a sealed server that takes key shares. */
  readonly keyShares?: { readonly given: number; readonly needed: number };
  /** Why it gave no answer. */
  readonly why?: string;
}

export interface StageStatus {
  readonly stage: Stage;
  readonly state: "passed" | "running" | "interrupted" | "to do";
}

/** Something to do: a sentence, and the commands that do it, in their order. */
export interface Advice {
  readonly text: string;
  readonly commands: readonly string[];
}

/** What `status --json` prints. */
export interface Status extends Target {
  readonly format: 1;
  readonly takenAt: string;
  readonly namespace: string;
  readonly release: string;
  readonly servers: readonly ServerStatus[];
  /** Empty if the journal cannot be read. */
  readonly stages: readonly StageStatus[];
  readonly clients: {
    /** Null if it cannot be told. */
    readonly served: boolean | null;
    readonly why?: string;
    /** When this program stopped the server, if that is why clients are not served. */
    readonly since?: string;
  };
  /** The run that holds the Lease. */
  readonly run?: { readonly holder: string; readonly step?: string };
  /** What people have to do before the move can go on. */
  readonly waitsFor?: Advice;
  /** Present while the project's folder lacks the evidence that the next stage needs. */
  readonly rehearsal?: Advice;
  readonly next: Advice;
  readonly wayBack?: Advice;
}

/** The names that the remedies of a stack are about. */
export function placeOf(config: MigrationConfig, { stack, context }: Target): Place {
  const { namespace, release, keySecret } = config;
  const kubeContext = context === NO_CONTEXT ? {} : { kubeContext: shellWord(clean(context, 500)) };
  return { stack, ...kubeContext, namespace, release, keySecret, installedAs: helmReleaseOf(config) };
}

const STOPS = ["stop", "rollback-stop"] as const;
const UNSEALS = ["unseal-0", "rollback-unseal"] as const;

/** Pure. */
export function statusOf(facts: StatusFacts, config: MigrationConfig, target: Target): Status {
  const journal = valueOr(facts.journal, []);
  const lease = valueOr(facts.lease, undefined);
  const last = journal.at(-1);
  const run =
    lease !== undefined && isHeld(lease, Date.parse(facts.takenAt))
      ? { holder: clean(lease.holder), ...(last?.beat === "act" && { step: clean(last.step) }) }
      : undefined;
  const servers = serversOf(facts);
  const stages = facts.journal.known ? stagesOf(facts, config, run !== undefined) : [];
  const clients = clientsOf(facts, config, servers);
  const seen = { ...target, servers, stages, clients, ...(run && { run }) };
  const waitsFor = waitedFor(facts, config, seen);
  const wayBack = facts.journal.known ? wayBackAdvice(facts, config, target.stack) : undefined;
  const filled = (advice: Advice) => ({ ...advice, text: remedyFor(advice.text, placeOf(config, target)) });
  return {
    format: 1,
    takenAt: facts.takenAt,
    namespace: config.namespace,
    release: config.release,
    ...seen,
    ...(waitsFor && { waitsFor }),
    next: filled(nextOf(facts, config, seen)),
    ...(wayBack && { wayBack: filled(wayBack) }),
  };
}

type Seen = Pick<Status, "stack" | "context" | "servers" | "stages" | "clients" | "run">;

function serversOf({ pods, servers }: StatusFacts): ServerStatus[] {
  return valueOr(pods, []).map(({ name: pod, phase, terminating }): ServerStatus => {
    if (phase !== "Running" || terminating)
      return { pod, state: "not running", why: terminating ? "terminating" : clean(phase) };
    const answer = servers[pod];
    if (answer?.known !== true) return { pod, state: "no answer", ...(answer && { why: answer.why }) };
    const { seal, health } = answer.value;
    const takesShares = seal.sealed && seal.threshold > 0 && seal.recoverySeal !== true;
    const open = health === 200 ? "active" : "standby";
    return {
      pod,
      state: !seal.initialized ? "uninitialised" : seal.sealed ? "sealed" : open,
      storage: clean(seal.storageType),
      version: clean(seal.version),
      seal: clean(seal.type),
      ...(takesShares && { keyShares: { given: seal.progress, needed: seal.threshold } }),
    };
  });
}

/** By the journal alone. A stage is passed, too, once a later one has begun. */
export function stagesOf(
  { journal, path }: Pick<StatusFacts, "journal" | "path">,
  config: MigrationConfig,
  isRunning = false,
): StageStatus[] {
  const entries = valueOr(journal, []);
  const steps = planSteps(config.release, config.replicas, path);
  const hasBegun = (stage: Stage) =>
    steps.some((step) => step.stage === stage && entries.some(isEntryOf(step.id)));
  const isPassed = (stage: Stage) => entries.some(isEntryOf(`passed-${stage}`, "done", "found"));
  const shown = config.harden === undefined && !hasBegun("harden") ? MOVE_STAGES : STAGES;
  const isForwardRun = isRunning && !rollbackState(entries).underWay;
  return shown.map((stage, at) => {
    if (isPassed(stage) || STAGES.slice(at + 1).some((later) => hasBegun(later) || isPassed(later)))
      return { stage, state: "passed" };
    return { stage, state: !hasBegun(stage) ? "to do" : isForwardRun ? "running" : "interrupted" };
  });
}

function clientsOf(
  facts: StatusFacts,
  { namespace, release }: MigrationConfig,
  servers: readonly ServerStatus[],
): Status["clients"] {
  const { statefulSet, pods } = facts;
  if (!statefulSet.known) return { served: null, why: statefulSet.why };
  if (!pods.known) return { served: null, why: pods.why };
  if (statefulSet.value === undefined && servers.length === 0)
    return { served: null, why: `namespace ${namespace} has no StatefulSet ${release}` };
  const active = servers.find(({ state }) => state === "active");
  if (isOnOldValues(facts) && active?.storage !== "raft") {
    const effect = active ? "serves OUT-OF-DATE secrets from it" : "must not serve from it";
    return {
      served: false,
      why: `somebody has applied the values for the old file storage again, and ${release}-0 ${effect}`,
    };
  }
  if (active !== undefined) return { served: true };
  // Kubernetes calls it ready, so the silence may be that of the port-forward.
  const silent = servers.find(({ state }, at) => state === "no answer" && pods.value[at]?.ready === true);
  if (silent !== undefined) return { served: null, why: silent.why ?? `${silent.pod} gave no answer` };
  const since = stoppedAt(valueOr(facts.journal, []));
  return { served: false, why: whyDown(servers), ...(since !== undefined && { since }) };
}

function whyDown(servers: readonly ServerStatus[]): string {
  if (servers.length === 0) return "the server is stopped";
  if (servers.some(({ state }) => state === "standby"))
    return "no server leads, since too few are unsealed and in reach";
  return servers
    .map(({ pod, state }) => `${pod} ${state === "no answer" ? "gives" : "is"} ${state}`)
    .join(", ");
}

function isOnOldValues({ journal, renderedStorage }: StatusFacts): boolean {
  const hasLanded = rollbackState(valueOr(journal, [])).landedAt !== undefined;
  return hasLanded && valueOr(renderedStorage, undefined) === "file";
}

/** The first stop since the last unseal. */
function stoppedAt(journal: readonly JournalEntry[]): string | undefined {
  const since = journal.slice(journal.findLastIndex(isEntryOf(UNSEALS, "done", "found")) + 1);
  return (since.find(isEntryOf(STOPS, "done")) ?? since.findLast(isEntryOf(STOPS, "act")))?.time;
}

function waitedFor(facts: StatusFacts, config: MigrationConfig, seen: Seen): Advice | undefined {
  const journal = valueOr(facts.journal, []);
  const last = journal.at(-1);
  if (deliveryInfo(config).asksPeople && last?.beat === "act" && /\bask-/.test(last.step))
    return { text: "Somebody has to apply the values that the run shows.", commands: [] };
  if (isOnOldValues(facts)) return undefined;
  const isUnderWay = seen.stages.some(({ state }) => state === "running" || state === "interrupted");
  // The next run brings the key of the Secret.
  if (isUnderWay && unsealMethodIn(facts, config) !== "people") return undefined;
  // A follower gets its key shares only when its step asks for them: until then it could cost the quorum.
  if (seen.clients.served !== false && isUnderWay && seen.run === undefined) return undefined;
  const sealed = seen.servers.filter(
    ({ pod, state, storage, keyShares }) =>
      state === "sealed" &&
      keyShares !== undefined &&
      valueOr(facts.servers[pod]!, undefined)?.seal.migrating !== true &&
      // What clients wrote to Raft now, a rollback that discards them would lose.
      (storage !== "raft" || !isDiscarding(config, journal)) &&
      // What clients wrote to the file storage after the stop would not be on Raft.
      (storage !== "file" ||
        !journal.some(isEntryOf("stop", "act")) ||
        journal.some(isEntryOf("rollback-values", "done"))),
  );
  const { given = 0, needed = 0 } = sealed[0]?.keyShares ?? {};
  if (sealed.length === 0) return undefined;
  const trust = config.tls === undefined ? "" : " -tls-skip-verify";
  const kubectl = `kubectl --context ${shellWord(seen.context)} -n ${config.namespace}`;
  return {
    text: `${needed - given} ${given > 0 ? "more " : ""}key ${needed - given === 1 ? "share is" : "shares are"} needed. Each key holder types:`,
    commands: sealed.map(({ pod }) => `${kubectl} exec -it ${pod} -- bao operator unseal${trust}`),
  };
}

function isDiscarding(config: MigrationConfig, journal: readonly JournalEntry[]): boolean {
  const begun = rollbackState(journal).underWay ? wayUnderWay(journal) : undefined;
  return (wayBackOf(config) ?? begun) === "discard-writes";
}

function nextOf(facts: StatusFacts, config: MigrationConfig, { stack, stages, run, clients }: Seen): Advice {
  const stage = (name: Stage) => ownCommand("stage", `${stack} ${name}`);
  const journal = valueOr(facts.journal, []);
  if (!facts.journal.known || valueOr(facts.statefulSet, undefined) === undefined)
    return { text: "The preview says what is wrong, and changes nothing:", commands: [stage(config.stage)] };
  if (run !== undefined)
    return { text: "Let that run end. To look again:", commands: [ownCommand("status", stack)] };
  if (isOnOldValues(facts)) {
    const cause =
      clients.served === true
        ? "Somebody has applied the values for the old file storage again, so clients are about to lose the server. "
        : "";
    return { text: `${cause}To mend it, ${oldValuesCure(config)}.`, commands: [] };
  }
  if (isTakenBack(journal, config)) return afterRollback(config, stack);
  const { underWay } = rollbackState(journal);
  if (config.rollback || underWay)
    return {
      text: "To finish the rollback:",
      commands: [rollbackCommand(stack, wayBackOf(config) ?? wayUnderWay(journal))],
    };
  const due = stages.find(({ state }) => state !== "passed");
  if (due === undefined && clients.served === false)
    return {
      text: 'The move has landed, so no stage has to run. Help: "OpenBao is down" in docs/troubleshooting.md.',
      commands: [],
    };
  if (due === undefined)
    return { text: "The move is complete. To write its report:", commands: [ownCommand("report", stack)] };
  const text =
    due.state === "interrupted" ? `To go on with stage ${due.stage}:` : `Next is stage ${due.stage}:`;
  if (reaches(config.stage, due.stage)) return { text, commands: [stage(config.stage)] };
  return { text, commands: [configCommand(stack, "stage", due.stage), stage(due.stage)] };
}

function afterRollback({ rollback }: MigrationConfig, stack: string): Advice {
  if (rollback !== "one-node")
    return {
      text: "The move was taken back. To begin again:",
      commands: [ownCommand("stage", `${stack} network`)],
    };
  return {
    text: "The move is back at the end of stage cutover. What that stage has paused stays paused until stage land. To stay with one node, first set the config key replicas to 1. To go on:",
    commands: [ownCommand("stage", `${stack} replicas`)],
  };
}

/** Undefined before the cutover, when there is nothing to take back, and during a rollback. */
function wayBackAdvice(facts: StatusFacts, config: MigrationConfig, stack: string): Advice | undefined {
  const journal = valueOr(facts.journal, []);
  const state = rollbackState(journal);
  if (state.landedAt !== undefined)
    return { text: "The move has landed, so there is no way back.", commands: [] };
  const isBegun = config.rollback !== false && !isTakenBack(journal, config);
  if (isBegun || state.underWay || !journal.some(isEntryOf("pause"))) return undefined;
  const advice = (text: string, way: WayBack) => ({ text, commands: [rollbackCommand(stack, way)] });
  if (pathRefusal(facts.path, state, valueOr(facts.renderedStorage, undefined)) !== undefined) {
    return (valueOr(facts.statefulSet, undefined)?.replicas ?? 0) > 1
      ? advice("To go back to one node on Raft, with every write:", "one-node")
      : { text: "The way back is by hand: docs/rollback.md.", commands: [] };
  }
  if (facts.path.fromFileStorage)
    return advice("To go back to file storage, with every write:", "keep-writes");
  // From the flip on, people or a hook may unseal it at any time, and no step need have seen that.
  const loss = journal.some(isEntryOf("flip")) ? " as it was at the stop, WITHOUT any writes since" : "";
  return advice(`To go back to the file storage${loss}:`, "discard-writes");
}
