/**
 * One Ctrl-C can deliver two signals, one through the process group and one forwarded by npm. A signal
 * counts as a deliberate second signal only if it arrives at least this long after the first.
 */
const SECOND_SIGNAL_MS = 1000;

/**
 * Calls `begin` at the first SIGINT or SIGTERM. The `hurry` function passed to `begin` returns true once the
 * user has sent a second signal.
 * @returns a function that removes the signal handlers
 */
export function onFirstSignal(begin: (signal: NodeJS.Signals, hurry: () => boolean) => void): () => void {
  let first: number | undefined;
  let hurry = false;
  const onSignal = (signal: NodeJS.Signals): void => {
    if (first !== undefined) {
      hurry ||= Date.now() - first > SECOND_SIGNAL_MS;
      return;
    }
    first = Date.now();
    begin(signal, () => hurry);
  };
  process.on("SIGINT", onSignal).on("SIGTERM", onSignal);
  return () => process.off("SIGINT", onSignal).off("SIGTERM", onSignal);
}
