import * as pulumi from "@pulumi/pulumi";
import type { MigrationConfig, Stage } from "../config/configSchema.ts";
import type { PlanParts } from "../run/evidence/planDigest.ts";
import { MigrationStep } from "./migrationStep.ts";
import { passedStep, stepsForConfig } from "../run/plan.ts";
import { inputOfStep } from "../steps/inputOfStep.ts";

const TYPE = "openbao-migration:components:StagePassed";

export interface StagePassedArgs {
  readonly stage: Stage;
  readonly config: MigrationConfig;
  /** The plan that the preflight gate approved. */
  readonly plan: PlanParts;
  /** The stages for which the gate has accepted a rehearsal's evidence. @default none */
  readonly rehearsed?: readonly Stage[];
}

/**
 * Records in the journal that a stage was passed, and with which plan. The preflight gate of another stack
 * requires this record as proof that the stage was rehearsed.
 */
export class StagePassed extends pulumi.ComponentResource {
  /** Resolves once the journal has the record. */
  readonly finished: pulumi.Output<string>;

  constructor(name: string, args: StagePassedArgs, opts?: pulumi.ComponentResourceOptions) {
    super(TYPE, name, {}, opts);
    const record = passedStep(args.stage);
    const { config, plan, rehearsed = [] } = args;
    const stageSteps = stepsForConfig(config)
      .filter(({ stage }) => stage === args.stage)
      .map(({ id }) => id);
    const input = inputOfStep(record, config, { plan, rehearsed, stageSteps });
    const step = new MigrationStep(
      `${name}-step`,
      { record, input, namespaceUid: config.namespaceUid, neverReruns: true },
      { parent: this },
    );
    this.finished = step.finished;
    this.registerOutputs({});
  }
}
