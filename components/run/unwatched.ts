// Decides what a step does after the terminal of the `stage` or `rollback` command has closed. The steps decide this,
// and not the command, because a signal from the command could arrive just after a step has stopped the server.
import { AsyncLocalStorage } from "node:async_hooks";
import { readFileSync } from "node:fs";
import { isDeadLocalProcess } from "../cluster/lease.ts";
import { sealStatusIfUp } from "../openbao/openBaoStatus.ts";
import { isPassedStep, followsStop } from "./plan.ts";
import { Refused, type StepContext } from "./step.ts";
import { withAbortableWaits } from "./waitGuard.ts";
import { readState } from "./state/readState.ts";
import { deriveState } from "./state/deriveState.ts";

/**
 * The environment variable with the path of a file that names the command's process. The command removes the file
 * when its terminal closes. Plain `pulumi up` does not set the variable.
 */
export const WATCHER_FILE = "OPENBAO_MIGRATION_WATCHER";

const POLL_MS = 1_000;
/** The steps that may wait a long time for people while the server runs, and that are safe to end at any point. */
const WAITS_FOR_PEOPLE: readonly string[] = [
  "trial",
  "trial-cutover",
  "ask-raft-values",
  "raft-values",
  "ask-replicas",
  "rollback-trial",
  "rollback-ask-values",
];

function isUnwatched(): boolean {
  const file = process.env[WATCHER_FILE];
  try {
    return file !== undefined && isDeadLocalProcess(readFileSync(file, "utf8"));
  } catch {
    return true;
  }
}

async function isInOutage(ctx: StepContext): Promise<boolean> {
  const { outage, entries } = await readState(ctx);
  if (outage === undefined) return false;
  const status = await sealStatusIfUp(ctx.bao(`${ctx.input.release}-0`)).catch(() => undefined);
  return deriveState(entries, { stores: status === undefined ? [] : [status] }).outage !== undefined;
}

function refusal(consequence: string): Refused {
  return new Refused(`the terminal of this run was closed, so ${consequence}`, "F3");
}

/** While steps run that no preflight gate has checked, it has a function that throws unless OpenBao is known to be down. */
export const outageGuard = new AsyncLocalStorage<() => Promise<void>>();

/**
 * Is called directly before a step stops the server.
 * @throws Refused if the server is available and the terminal has closed, or if `outageGuard` refuses
 */
export async function refuseUnwatchedOutage(isAvailable: () => Promise<boolean>): Promise<void> {
  await outageGuard.getStore()?.();
  if (isUnwatched() && (await isAvailable())) throw refusal("the server was not stopped");
}

/**
 * Runs a step's work, unless the terminal has closed. A run in an outage continues to the end of its stage or rollback.
 * @throws Refused if the run ends here
 */
export async function whileWatched<T>(ctx: StepContext, work: () => Promise<T>): Promise<T> {
  const { step } = ctx.input;
  const ended = new AbortController();
  const check = async (): Promise<void> => {
    if (!isUnwatched() || followsStop(step) || isPassedStep(step)) return;
    if (!(await isInOutage(ctx))) ended.abort(refusal("the run has ended"));
  };
  await check();
  ended.signal.throwIfAborted();
  if (!WAITS_FOR_PEOPLE.includes(step)) return work();
  const timer = setInterval(() => void check().catch(() => undefined), POLL_MS);
  return withAbortableWaits(ended.signal, work).finally(() => clearInterval(timer));
}
