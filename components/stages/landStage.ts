import * as pulumi from "@pulumi/pulumi";
import { textsAt } from "../cluster/fields.ts";
import { MigrationStage, type StageArgs } from "./stage.ts";

export interface LandStageArgs extends StageArgs {
  /** The name and version of the chart that the preflight gate found. */
  readonly chart: string;
  /**
   * True if an earlier run has already printed the final summary of step ending.
   * @default false
   */
  readonly wasSummaryShown?: boolean;
}

/**
 * Stage land writes the change into the Git checkout and resumes Flux. It is the point of no return: no
 * rollback is possible afterwards.
 */
export class LandStage extends MigrationStage {
  constructor(name: string, args: LandStageArgs, opts?: pulumi.ComponentResourceOptions) {
    super("land", "openbao-migration:components:LandStage", name, args.config, opts);
    this.step("git-keys-land");
    this.step("land-git");
    this.step("resume");
    // Step zero-drift checks the state at one moment, so a later change of the chart must not make it run
    // again.
    this.step("zero-drift", { findings: { chart: args.chart }, neverReruns: true });
    this.step("hand-back");
    this.step("ending");
    // In a terminal, Pulumi shows a step's output only while the step runs, so the final summary is logged
    // again here.
    if (args.wasSummaryShown !== true) this.steps.at(-1)?.finished.apply((json) => this.logSummary(json));
    this.end();
  }

  private async logSummary(result: string | undefined): Promise<void> {
    const lines = result?.startsWith("{") === true ? textsAt(JSON.parse(result), "observed", "lines") : [];
    if (lines.length > 0) await pulumi.log.info(lines.join("\n"), this);
  }
}
