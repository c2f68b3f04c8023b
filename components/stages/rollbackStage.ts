import * as pulumi from "@pulumi/pulumi";
import { stepsOf } from "../run/plan";
import { MigrationStage, type StageArgs } from "./stage";

export interface RollbackStageArgs extends StageArgs {
  /** When a step forward was last at work: after it no step of an earlier rollback counts as done. RFC 3339. */
  readonly movedAt?: string | undefined;
}

/** The way back to the standalone server, in place of every other stage; refused once the move has landed. */
export class RollbackStage extends MigrationStage {
  /** Resolves when every step of the rollback has finished. */
  readonly finished: pulumi.Output<unknown>;

  constructor(name: string, args: RollbackStageArgs, opts?: pulumi.ComponentResourceOptions) {
    super("rollback", "openbao-migration:components:RollbackStage", name, args.config, opts);
    const { config, movedAt } = args;
    const own = stepsOf(config).filter(({ stage }) => stage === "rollback");
    const steps = this.steps(
      undefined,
      Object.fromEntries(own.map(({ id }) => [id, movedAt === undefined ? {} : { movedAt }])),
    );
    this.finished = pulumi.all(steps.map(({ finished }) => finished));
    this.registerOutputs({});
  }
}
