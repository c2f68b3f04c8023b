import { setTimeout as delay } from "node:timers/promises";
import { failureGuard } from "../failures/failureGuard.ts";
import { CREATED_LABEL } from "../objects/namespaces.ts";
import { endRuns } from "../pulumi/pulumiRuns.ts";
import { onFirstSignal } from "../tools/signals.ts";
import { toolsReleased } from "../tools/releaseOnSignal.ts";
import { stopHelmController } from "../cluster/standIns.ts";

/** How long Pulumi may take to exit after a signal. A running step stops when it reaches its next phase. */
const GRACE_MS = 60_000;

let isInterrupted = false;

/**
 * Never returns after a signal, whose handler ends the process. Call it before reporting a failure, because
 * that handler takes the processes and the cluster away from the work that is still under way.
 */
export async function haltIfInterrupted(): Promise<void> {
  if (isInterrupted) await new Promise(() => undefined);
}

export interface Interrupted {
  /** Stops the rehearsal's helper processes that run outside the cluster. */
  readonly stopStandIns: () => Promise<void>;
  /** A message that says what is left after the interruption, and how to remove it. */
  readonly left: string;
  readonly log: (line: string) => void;
  /** @default 60000 */
  readonly graceMs?: number;
}

/**
 * Installs a handler for SIGINT and SIGTERM that undoes a failure that the rehearsal has caused, stops Pulumi
 * and the stand-ins, logs what is left, and exits with 130.
 * Otherwise those processes would keep running, and the next rehearsal would remove the namespaces
 * of a migration that is still in progress. A second signal kills them at once.
 */
export function endOnSignal({ stopStandIns, left, log, graceMs = GRACE_MS }: Interrupted): void {
  onFirstSignal((signal, hurry) => {
    isInterrupted = true;
    log(`${signal}: ending pulumi and the stand-ins; a second signal kills them ...`);
    void end(hurry);
  });

  async function end(hurry: () => boolean): Promise<void> {
    await undoFailure(log, hurry);
    await endRuns(graceMs, hurry);
    await stopStandIns().catch((error: unknown) => log(`a stand-in could not be stopped: ${String(error)}`));
    // Wait for dpkg, if it is still running. Interrupting it would leave half-configured packages.
    await toolsReleased();
    log(`interrupted. ${left}`);
    process.exit(130);
  }
}

/** Undoes the failure that the rehearsal has caused, if there is one. A second signal ends the wait for that. */
async function undoFailure(log: (line: string) => void, hurry: () => boolean): Promise<void> {
  const undone = failureGuard
    .interrupt(log)
    .catch((error: unknown) => log(`the failure could not be undone: ${String(error)}`))
    .then(() => true);
  while (!hurry()) if (await Promise.race([undone, delay(200, false)])) return;
}

/**
 * Calls `endOnSignal` for a command that works only on the throw-away cluster.
 * @param heal undoes any faults that the command caused in that cluster
 */
export function endThrowAwayOnSignal(
  log: (line: string) => void,
  heal: () => Promise<void> = () => Promise.resolve(),
): void {
  const stopStandIns = async () => {
    await heal();
    await stopHelmController();
  };
  endOnSignal({ log, left: whatIsLeft(undefined), stopStandIns });
}

/**
 * Returns a message that says what a failed or interrupted rehearsal leaves behind, and how to remove it. It names no
 * namespace, because a signal may come before the rehearsal has checked whose they are.
 */
export function whatIsLeft(context: string | undefined): string {
  return context === undefined
    ? "The throw-away cluster is left up; the next run uses it, and `npm run cluster -- down` removes it."
    : `Your cluster keeps the namespaces that the rehearsal has created; remove them with: kubectl --context '${context}' delete namespace -l ${CREATED_LABEL}=true`;
}
