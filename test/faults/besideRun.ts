import type { ChildProcess } from "node:child_process";
import type { PulumiRun } from "../../rehearsal/pulumi/pulumiStack";

/** What goes wrong beside a run while it goes on, and is put right again. */
export interface BesideRun {
  /** Whether the run has come to it. */
  readonly broken: boolean;
  /**
   * Called again and again while the run goes on.
   * @param due whether the run has come to the fault
   * @param run its process
   */
  tick(due: boolean, run: ChildProcess): Promise<void>;
  /** Once the run has ended by itself. @throws Error when what went on beside it did what it must not */
  settle?(run: PulumiRun): Promise<void>;
  /** At the very end, however that came. */
  heal(): Promise<void>;
}
