import * as pulumi from "@pulumi/pulumi";
import { textsAt } from "../cluster/fields";
import type { MigrationStep } from "./migrationStep";
import { MigrationStage, type StageArgs } from "./stage";

export interface LandStageArgs extends StageArgs {
  /** Name and version of the chart that the gate saw. */
  readonly chart: string;
  /** Whether an earlier run has told the ending. @default false */
  readonly hasEnded?: boolean;
}

/** Stage land: the named point. Writes the change into the Git checkout and gives Flux its work back. */
export class LandStage extends MigrationStage {
  constructor(name: string, args: LandStageArgs, opts?: pulumi.ComponentResourceOptions) {
    super("land", "openbao-migration:components:LandStage", name, args.config, opts);
    // The proof of one moment: a chart of later must not run it again.
    this.steps(undefined, { "zero-drift": { chart: args.chart } }, ["zero-drift"]);
    // In a terminal, Pulumi shows what a step says only while the step runs.
    if (args.hasEnded !== true)
      (this.resource("ending") as MigrationStep).finished.apply((json) => this.tell(json));
    this.registerOutputs({});
  }

  private async tell(result: string | undefined): Promise<void> {
    const lines = result?.startsWith("{") === true ? textsAt(JSON.parse(result), "observed", "lines") : [];
    if (lines.length > 0) await pulumi.log.info(lines.join("\n"), this);
  }
}
