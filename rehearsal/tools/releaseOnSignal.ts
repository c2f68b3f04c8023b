import { onFirstSignal } from "./signals.ts";
import { runsGently, stopRunning } from "./childProcess.ts";
import { allowDaemons } from "./daemonPolicy.ts";

/** How long to wait for apt to exit. Configuring one package may take a minute on a busy machine. */
const GRACE_MS = 180_000;

let released: Promise<void> = Promise.resolve();

/**
 * Resolves when the cleanup after a signal has stopped the tool installation. Resolves immediately if no
 * signal was received.
 */
export function toolsReleased(): Promise<void> {
  return released;
}

/**
 * Installs a handler for SIGINT and SIGTERM that stops the running builds, removes this project's
 * policy-rc.d, calls `release` and exits. Without it, Ctrl-C would leave a Go build running and a policy that
 * blocks all daemons.
 * The handler waits for apt and dpkg to exit. A second signal ends the wait and leaves them running with the
 * policy in place. The next run removes the policy.
 * @returns a function that removes the handler
 */
export function releaseOnSignal(release: () => void, graceMs = GRACE_MS): () => void {
  return onFirstSignal((signal, hurry) => {
    if (runsGently())
      report(`${signal}: waiting for apt and dpkg to end; a second signal leaves them running ...`);
    released = end(signal, hurry);
  });

  async function end(signal: NodeJS.Signals, hurry: () => boolean): Promise<void> {
    const left = await stopRunning(graceMs, hurry);
    if (left.length === 0) allowDaemons();
    else
      report(
        `apt-get (process ${left.join(", ")}) is still running. Let it finish before the next run. If it was interrupted, ` +
          "repair the packages with: dpkg --configure -a",
      );
    release();
    process.exit(signal === "SIGINT" ? 130 : 143);
  }
}

function report(line: string): void {
  process.stderr.write(`${line}\n`);
}
