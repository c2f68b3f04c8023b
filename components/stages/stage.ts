import * as pulumi from "@pulumi/pulumi";
import type { MigrationConfig } from "../config/configSchema";
import { MigrationStep } from "./migrationStep";
import { stepsForConfig } from "../run/plan";
import type { PlanStage, StepRecord } from "../run/stepRecord";
import { inputOfStep } from "../steps/inputOfStep";
import type { Findings, Triggers } from "../run/stepInput";

export interface StageArgs {
  readonly config: MigrationConfig;
}

interface StepOptions {
  /** Additional input, by step id. */
  readonly inputs?: Readonly<Record<string, Findings & Triggers>>;
  /** The ids of the steps that must not run again when their input changes. */
  readonly keepsInput?: readonly string[];
  /** What the first of the steps waits for, besides the step before it. */
  readonly dependsOn?: readonly pulumi.Resource[];
}

/**
 * The base class of the stages. It creates the stage's steps in the order of run/plan.ts, each with `dependsOn` on
 * the step before it. A stage declares its other resources between those steps.
 */
export abstract class MigrationStage extends pulumi.ComponentResource {
  private readonly steps: MigrationStep[] = [];
  private readonly plan: StepRecord[];

  constructor(
    stage: PlanStage,
    type: string,
    private readonly stageName: string,
    private readonly config: MigrationConfig,
    opts?: pulumi.ComponentResourceOptions,
  ) {
    super(type, stageName, {}, opts);
    this.plan = stepsForConfig(config).filter((record) => record.stage === stage);
  }

  /** Creates, in the plan's order, all steps that have not been created yet. */
  protected remainingSteps(options: StepOptions = {}): MigrationStep[] {
    return this.stepsBefore(undefined, options);
  }

  /** Like `remainingSteps`, but stops before the step `until` if the plan has it. */
  protected stepsBefore(
    until: string | undefined,
    { inputs = {}, keepsInput = [], dependsOn = [] }: StepOptions = {},
  ): MigrationStep[] {
    const first = this.steps.length;
    for (const record of this.plan.slice(first)) {
      if (record.id === until) break;
      const input = { ...inputOfStep(record, this.config, inputs[record.id]), ...inputs[record.id] };
      const after = [...this.steps.slice(-1), ...(this.steps.length === first ? dependsOn : [])];
      const step = new MigrationStep(
        `${this.stageName}-${record.id}`,
        {
          record,
          input,
          namespaceUid: this.config.namespaceUid,
          ...(keepsInput.includes(record.id) && { keepsInput: true }),
        },
        { parent: this, dependsOn: after },
      );
      this.steps.push(step);
    }
    return this.steps.slice(first);
  }
}
