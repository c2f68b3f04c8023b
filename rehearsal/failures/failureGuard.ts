/** Makes sure that a failure is undone exactly once, whether its observation ends, throws or is interrupted. */
export class FailureGuard {
  private undoCurrent: (() => Promise<void>) | undefined;
  private isInterrupted = false;

  /** Causes a failure, observes it, and undoes it. `undo` also runs if `inject` fails halfway. */
  async during<Injected, Seen>(
    inject: () => Promise<Injected>,
    observe: (injected: Injected) => Promise<Seen>,
    undo: () => Promise<void>,
  ): Promise<Seen> {
    if (this.isInterrupted) throw new Error("the rehearsal was interrupted");
    const injecting = inject();
    let undoing: Promise<void> | undefined;
    // The undo waits for the injection, which could otherwise take effect after it.
    this.undoCurrent = () => (undoing ??= injecting.then(undo, undo));
    try {
      return await observe(await injecting);
    } finally {
      await this.undoCurrent().finally(() => (this.undoCurrent = undefined));
    }
  }

  /** Undoes the current failure, and refuses further ones. */
  async interrupt(log: (line: string) => void): Promise<void> {
    this.isInterrupted = true;
    if (this.undoCurrent === undefined) return;
    log("undoing the failure, and waiting until all servers are ready again ...");
    await this.undoCurrent();
  }
}

/** The guard of this process, which the handler of Ctrl-C interrupts. */
export const failureGuard = new FailureGuard();
