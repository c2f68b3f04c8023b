// Lets a command use the code of the steps without Pulumi. The command holds the Lease, and prints its messages itself.
import { isDeadLocalProcess, runIdentity } from "../cluster/lease.ts";
import { clean } from "../text/text.ts";
import type { Place } from "../config/commands.ts";
import type { MigrationConfig } from "../config/configSchema.ts";
import { remedyOf, type RemedyPart } from "../config/remedy.ts";
import { contextOf, located, withLiveAccess } from "../gate/read/liveAccess.ts";
import { readStatusFacts, type StatusFacts } from "../gate/read/readStatusFacts.ts";
import { hasExpired } from "../gate/waivers.ts";
import type { ContextOf, StepContext } from "../run/step.ts";
import { formatShareCount, isFurtherShare } from "../run/stepEvents.ts";
import { buildInput, parseInput } from "../run/stepInput.ts";
import { messageText } from "../run/stepOutput.ts";
import type { StepRecord } from "../run/stepRecord.ts";
import { inputOfStep } from "../steps/inputOfStep.ts";
import { loadStep } from "../steps/loadStep.ts";
import { exitCodeOf, runWithNext, withContexts } from "../steps/runStep.ts";
import { screenLines } from "./stage/progress.ts";
import { Interrupted, print, printError } from "./terminal.ts";
import { expectationOf, proveStackTarget } from "./stackTarget.ts";

/** The step id under which a command's snapshot appears in the journal. */
export const SNAPSHOT_STEP = "snapshot-command";

/** The fields of a step's input that the commands read, besides the common ones. */
export const COMMAND_READS = [
  "volatile",
  "accepted",
  "strict",
  "namesFile",
  "trial",
  "nextPodWaived",
  "nextStartWaived",
] as const;
export type LeaseContext = ContextOf<typeof COMMAND_READS>;

export interface CommandContext {
  readonly config: MigrationConfig;
  readonly log: StepContext["log"];
  /** Reads what the diagnosis needs. It uses neither a token nor the Lease. */
  readFacts(): Promise<StatusFacts>;
  readonly withLease: <T>(work: (ctx: LeaseContext) => Promise<T>) => Promise<T>;
}

export interface StepRunner {
  /** Runs a step of the plan without Pulumi. */
  runStep(step: StepRecord): Promise<unknown>;
}

interface Invocation {
  readonly stack: string;
  readonly config: MigrationConfig;
  readonly step: `${"snapshot" | "unseal" | "restart" | "repair"}-command`;
  /** The words in front of the server's name on the first line. */
  readonly title: string;
  /** The words in front of an error's message. */
  readonly failure: string;
  /** Returns what the user can do without this command. It follows the error's own remedy. */
  readonly wayOut?: (error: unknown, config: MigrationConfig) => readonly RemedyPart[];
}

/**
 * Connects to the cluster, proves that it is the stack's, and runs `work`. If that throws, the error is printed with its remedy.
 * @returns the exit code
 */
export function runOnCluster(
  { stack, config: configured, step, title, failure, wayOut }: Invocation,
  work: (command: CommandContext & StepRunner) => Promise<number>,
): Promise<number> {
  return withLiveAccess(configured, async (access) => {
    const { kube } = access;
    if (kube === undefined) throw new Error(`Nothing was done: ${access.why}`);
    const config = await located(configured, access);
    const place = { stack, context: contextOf(config, access), namespace: config.namespace };
    const log = screenLog(place, print);
    const waivers = config.waivers.filter((waiver) => !hasExpired(waiver, new Date().toISOString()));
    const input = parseInput(buildInput(step, COMMAND_READS, { ...config, waivers }));
    print(`${title} ${clean(place.context)} / ${config.namespace} / ${config.release}`);
    try {
      const target = await proveStackTarget(kube, await expectationOf(stack, config));
      return await work({
        config,
        log,
        readFacts: async () => (await readStatusFacts(config, access, isDeadLocalProcess)).facts,
        runStep(record) {
          // With withNext, a step does not repeat the notice that OpenBao is down.
          const own = parseInput({ ...inputOfStep(record, config), withNext: true });
          return withContexts(target, own, runIdentity(process.pid), place, (stepContext) =>
            runWithNext(
              loadStep(record.script),
              record.id,
              (next) => ({ ...stepContext(next), log }),
              () => undefined,
            ),
          );
        },
        withLease: (locked) =>
          withContexts(target, input, runIdentity(process.pid), place, (stepContext) =>
            locked({ ...stepContext(step), log }),
          ),
      });
    } catch (error) {
      if (error instanceof Interrupted) throw error;
      screenLog(place, printError)(`${failure}: ${(error as Error).message}`, [
        ...remedyOf(error),
        ...(wayOut?.(error, config) ?? []),
      ]);
      return exitCodeOf(error);
    }
  });
}

/** Returns a log that wraps its lines. If a request for key shares is on the screen, a further share only adds its count. */
export function screenLog(place: Place, write: (text: string) => void): StepContext["log"] {
  let requested: string | undefined;
  return (text, remedy = [], kind) => {
    const request = kind?.type === "key-shares" ? kind : undefined;
    const isShown = request !== undefined && request.target === requested && isFurtherShare(request);
    requested = request?.target;
    write(isShown ? formatShareCount(request) : screenLines(messageText(text, remedy, place)).join("\n"));
  };
}
