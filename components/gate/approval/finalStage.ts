import { reaches, STAGES, type MigrationConfig, type Stage } from "../../config/configSchema";

/**
 * The environment variable with the last stage of a sitting, in which one `stage` command runs several stages.
 * The gate then also blocks for the checks of the stages up to that one. It never makes a run go further than
 * the config key `stage`.
 */
export const SITTING_GOAL = "OPENBAO_MIGRATION_SITTING_GOAL";

/** Returns the last stage of the sitting, or undefined if no further stage follows this run. */
export function sittingGoal(config: MigrationConfig): Stage | undefined {
  const goal = STAGES.find((stage) => stage === process.env[SITTING_GOAL]);
  return goal === undefined || config.rollback !== false || reaches(config.stage, goal) ? undefined : goal;
}
