import type { Stage } from "../config/configSchema.ts";
import type { RollbackMode } from "../config/rollbackMode.ts";

/** A stage of the config key `stage`, or `rollback` or `cleanup`, which have their own keys. */
export type PlanStage = Stage | "cleanup" | "rollback";

/** Describes one step of the plan. */
export interface StepRecord {
  /** The step's id, in kebab-case. An id is never reused for another step. */
  readonly id: string;
  readonly stage: PlanStage;
  /**
   * The name of the step's file below components/steps, without the extension. Stacks store it, so it must
   * never change.
   */
  readonly script: string;
  /** The hazard codes (see docs/codes.md) that the step's checks guard against. */
  readonly hazards: readonly string[];
  /**
   * True if the step reads the unseal key or the root token. Pulumi then stores its output as a secret, and
   * logs only its progress.
   */
  readonly touchesKey: boolean;
  /**
   * The label of the condition in the table of all steps that makes this step optional. A step without one
   * always runs.
   */
  readonly needs?: string;
  /** For a step of stage rollback, the rollback modes in which it runs. Absent means all modes. */
  readonly rollbackModes?: readonly RollbackMode[];
}
