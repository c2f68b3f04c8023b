import * as pulumi from "@pulumi/pulumi";
import { stepsForConfig } from "../run/plan";
import { MigrationStage, type StageArgs } from "./stage";

export interface RollbackStageArgs extends StageArgs {
  /** The result of `rollbackAttemptTime`. Stacks store it under this name. */
  readonly movedAt?: string | undefined;
}

/**
 * Stage rollback undoes the migration. It runs instead of all other stages, and is refused once the migration
 * is permanent (stage land).
 */
export class RollbackStage extends MigrationStage {
  /** Resolves when every step of the rollback has finished. */
  readonly finished: pulumi.Output<unknown>;

  constructor(name: string, args: RollbackStageArgs, opts?: pulumi.ComponentResourceOptions) {
    super("rollback", "openbao-migration:components:RollbackStage", name, args.config, opts);
    const { config, movedAt } = args;
    const own = stepsForConfig(config).filter(({ stage }) => stage === "rollback");
    const steps = this.remainingSteps({
      inputs: Object.fromEntries(own.map(({ id }) => [id, movedAt === undefined ? {} : { movedAt }])),
    });
    this.finished = pulumi.all(steps.map(({ finished }) => finished));
    this.registerOutputs({});
  }
}
