import { reaches, STAGES, type MigrationConfig, type Stage } from "../../config/configSchema.ts";

/**
 * The environment variable with the last stage of a multi-stage run, in which one `stage` command runs several stages.
 * The gate then also blocks for the checks of the stages up to that one. It never makes a run go further than
 * the config key `stage`.
 */
export const FINAL_STAGE_VARIABLE = "OPENBAO_MIGRATION_FINAL_STAGE";

/** Returns the last stage of the multi-stage run, or undefined if no further stage follows this run. */
export function finalStage(config: MigrationConfig): Stage | undefined {
  const goal = STAGES.find((stage) => stage === process.env[FINAL_STAGE_VARIABLE]);
  return goal === undefined || config.rollback !== false || reaches(config.stage, goal) ? undefined : goal;
}
