import type { ChildProcess } from "node:child_process";
import type { PulumiRun } from "../../rehearsal/pulumi/pulumiStack.ts";

/** A fault that is injected while a run is in progress, and is repaired afterwards. */
export interface BesideRun {
  /** Whether the run has reached the fault, so that it was injected. */
  readonly broken: boolean;
  /**
   * Is called repeatedly while the run is in progress.
   * @param due whether the run has reached the fault
   * @param run the run's process
   */
  tick(due: boolean, run: ChildProcess): Promise<void>;
  /** Is called once the run has ended by itself. @throws Error if the concurrent activity has misbehaved */
  settle?(run: PulumiRun): Promise<void>;
  /** Repairs the fault. It is always called last, however the run has ended. */
  heal(): Promise<void>;
}
