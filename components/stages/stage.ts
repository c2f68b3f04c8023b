import * as pulumi from "@pulumi/pulumi";
import { lineOf } from "../cluster/stepIds.ts";
import type { MigrationConfig } from "../config/configSchema.ts";
import { MigrationStep } from "./migrationStep.ts";
import { linesOfStage, stepsForConfig, type LineId } from "../run/plan.ts";
import type { PlanStage, StepRecord } from "../run/stepRecord.ts";
import { inputOfStep } from "../steps/inputOfStep.ts";
import type { Findings, Triggers } from "../run/stepInput.ts";

export interface StageArgs {
  readonly config: MigrationConfig;
}

interface StepOptions {
  /** The values from the gate that the step declares in its `reads`. */
  readonly findings?: Findings;
  /** The step does not read these values, but runs again when one of them changes. */
  readonly rerunOn?: Triggers;
  /** True if the finished step must not run again when its input changes. */
  readonly neverReruns?: boolean;
  /** What the step waits for, besides the step before it. */
  readonly after?: readonly pulumi.Resource[];
}

/**
 * The base class of the stages. A stage names all its steps in their order, and declares its other resources between
 * them. The plan (run/plan.ts) decides which of those steps a config needs. A stage whose steps differ from the plan's
 * throws an error, whatever the config is.
 */
export abstract class MigrationStage extends pulumi.ComponentResource {
  /** The steps that have been created so far. Each depends on the one before it. */
  protected readonly steps: MigrationStep[] = [];
  private readonly needed: readonly StepRecord[];
  private readonly remaining: LineId[];
  private readonly stageName: string;
  private readonly config: MigrationConfig;
  /** Every step of the stage runs again when one of these values changes. */
  private readonly rerunOn: Triggers | undefined;

  constructor(
    stage: PlanStage,
    type: string,
    stageName: string,
    config: MigrationConfig,
    opts?: pulumi.ComponentResourceOptions,
    rerunOn?: Triggers,
  ) {
    super(type, stageName, {}, opts);
    this.stageName = stageName;
    this.config = config;
    this.rerunOn = rerunOn;
    this.needed = stepsForConfig(config);
    this.remaining = linesOfStage(stage);
  }

  /** Creates the step if the config needs it. An id that ends with `N` creates one step for each follower. */
  protected step(id: LineId, { findings, rerunOn, neverReruns, after = [] }: StepOptions = {}): void {
    this.expectNext(id);
    const { config } = this;
    for (const record of this.needed.filter((one) => lineOf(one.id) === id)) {
      const input = { ...inputOfStep(record, config, findings), ...this.rerunOn, ...rerunOn };
      const args = { record, input, namespaceUid: config.namespaceUid, neverReruns };
      const dependsOn = [...this.steps.slice(-1), ...after];
      this.steps.push(new MigrationStep(`${this.stageName}-${record.id}`, args, { parent: this, dependsOn }));
    }
  }

  /** Ends the declaration of the stage. */
  protected end(): void {
    this.expectNext(undefined);
    this.registerOutputs({});
  }

  private expectNext(id: LineId | undefined): void {
    const planned = this.remaining.shift();
    if (id !== planned)
      throw new Error(
        `stage ${this.stageName} continues with ${id ?? "no step"}, but run/plan.ts with ${planned ?? "no step"}; this is a bug`,
      );
  }
}
