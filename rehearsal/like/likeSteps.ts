// Compares the steps of a rehearsal with those that production will run.
import type { MigrationConfig } from "../../components/config/configSchema.ts";
import { stepsForConfig } from "../../components/run/plan.ts";

/** Why a rehearsal may lack an optional step, by the condition that the plan names for that step. */
const REASONS: Readonly<Record<string, string>> = {
  "talos.nodes": "the rehearsal changes no Talos firewall",
  externalSecrets: "the stand-in for External Secrets runs only on the built cluster, and without TLS",
  "git.keySecret": "the rehearsal does not read your SOPS file",
  "harden.rootToken": "the rehearsal needs its token to check the result",
};

/**
 * Returns a line for each step of production's migration that the rehearsal has not run.
 * @param rehearsed the ids of the steps that it has run
 */
export function unrehearsedSteps(production: MigrationConfig, rehearsed: readonly string[]): string[] {
  return stepsForConfig(production)
    .filter(({ id, stage }) => stage !== "rollback" && !rehearsed.includes(id))
    .map(({ id, stage, needs = "" }) => {
      const reason = stage === "cleanup" ? "only --cleanup rehearses that optional step" : REASONS[needs];
      return `step ${id} of stage ${stage}${reason === undefined ? "" : `: ${reason}`}`;
    });
}
