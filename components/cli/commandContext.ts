// Lets a command use the code of the steps without Pulumi. The command holds the Lease, and prints its messages itself.
import { isDeadLocalProcess, runIdentity } from "../cluster/lease";
import { clean } from "../cluster/text";
import type { MigrationConfig } from "../config/configSchema";
import { remedyOf, type Remedy } from "../config/remedy";
import { contextOf, located, withLiveAccess } from "../gate/read/liveAccess";
import { readStatusFacts, type StatusFacts } from "../gate/read/readStatusFacts";
import { stepInput } from "../run/inputFromConfig";
import type { StepContext } from "../run/step";
import { formatShareCount, isFurtherShare } from "../run/stepEvents";
import { readStepInput, STEP_INPUT } from "../run/stepInput";
import { messageText } from "../run/stepOutput";
import { exitCodeOf, withContexts } from "../steps/runStep";
import { screenLines } from "./stage/progress";
import { print, printError } from "./terminal";

/** The step id under which a command's snapshot appears in the journal. */
export const SNAPSHOT_STEP = "snapshot-command";

export interface CommandContext {
  readonly config: MigrationConfig;
  readonly log: StepContext["log"];
  /** Reads what the diagnosis needs. It uses neither a token nor the Lease. */
  readFacts(): Promise<StatusFacts>;
  withLease<T>(work: (ctx: StepContext) => Promise<T>): Promise<T>;
}

interface Invocation {
  readonly stack: string;
  readonly config: MigrationConfig;
  readonly step: `${"snapshot" | "unseal" | "restart"}-command`;
  /** The words in front of the server's name on the first line. */
  readonly title: string;
  /** The words in front of an error's message. */
  readonly failure: string;
}

/**
 * Connects to the stack's cluster and runs `work`. If that throws, the error is printed with its remedy.
 * @returns the exit code
 */
export function runOnCluster(
  { stack, config: configured, step, title, failure }: Invocation,
  work: (command: CommandContext) => Promise<number>,
): Promise<number> {
  return withLiveAccess(configured, async (access) => {
    const { kube } = access;
    if (kube === undefined) throw new Error(`Nothing was done: ${access.why}`);
    const config = await located(configured, access);
    const place = { stack, context: contextOf(config, access), namespace: config.namespace };
    const format = (text: string, remedy: Remedy = []): string =>
      screenLines(messageText(text, remedy, place)).join("\n");
    // After a further key share only the count is printed, because the request is already on the screen.
    const log: StepContext["log"] = (text, remedy, kind) =>
      print(
        kind?.type === "key-shares" && isFurtherShare(kind) ? formatShareCount(kind) : format(text, remedy),
      );
    // The input of the snapshot has all that the other commands need.
    const input = readStepInput({ [STEP_INPUT]: JSON.stringify(stepInput(SNAPSHOT_STEP, config, "verify")) });
    print(`${title} ${clean(place.context)} / ${config.namespace} / ${config.release}`);
    try {
      return await work({
        config,
        log,
        readFacts: async () => (await readStatusFacts(config, access, isDeadLocalProcess)).facts,
        withLease: (locked) =>
          withContexts(kube, input, runIdentity(process.pid), place, (stepContext) =>
            locked({ ...stepContext(step), log }),
          ),
      });
    } catch (error) {
      printError(format(`${failure}: ${(error as Error).message}`, remedyOf(error)));
      return exitCodeOf(error);
    }
  });
}
