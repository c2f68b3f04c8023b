import * as pulumi from "@pulumi/pulumi";
import { OpenBaoRelease } from "./resources/openBaoRelease";
import { deliveryOf } from "../release/deliveryOf";
import { migrationMethod } from "../config/migrationMethod";
import { boundPlanFile } from "../gate/approval/boundPlan";
import type { LiveConfig } from "./liveConfig";
import type { MigrationStep } from "./migrationStep";
import { MigrationStage, type StageArgs } from "./stage";

/** The exit code that tells Pulumi that the program has already logged its error. */
const ERROR_IS_LOGGED = 32;

export interface CutoverStageArgs extends StageArgs, LiveConfig {
  /** True once the live release is on Raft. */
  readonly applied: boolean;
}

/**
 * Stage cutover moves the data to one Raft node. The resources are declared in the order in which they run, and
 * each step also waits for the step above it in run/plan.ts.
 */
export class CutoverStage extends MigrationStage {
  constructor(name: string, args: CutoverStageArgs, opts?: pulumi.ComponentResourceOptions) {
    super("cutover", "openbao-migration:components:CutoverStage", name, args.config, opts);
    const { config } = args;
    const { fromFileStorage } = migrationMethod(config);
    const userAppliesValues = deliveryOf(config).userAppliesValues && fromFileStorage;

    // 1. While the old server runs: pause the release, take the inventory, and repeat the tests of stage backup.
    const tested = this.stepsBefore(userAppliesValues ? "ask-raft-values" : "stop");

    // 2. If the user's own tool applies the chart, the next step shows the user these Helm values.
    const valuesToShow = userAppliesValues ? this.raftValues(name, args, tested) : [];

    // 3. The outage: stop the server, and copy the data. In a migration from file storage, step stop first applies
    // the Helm values, and its process continues with the next steps until the server is unsealed.
    const copied = this.stepsBefore("flip", {
      dependsOn: valuesToShow,
    });

    // 4. With every other delivery, the Helm values become a resource here, when they can no longer start a server on the wrong store.
    const values = userAppliesValues ? [] : this.raftValues(name, args, [...tested, ...copied]);

    // 5. Make sure that the server runs on Raft, unseal it, and compare its content with the inventory.
    this.remainingSteps({ dependsOn: values });
    this.registerOutputs({});
  }

  /** Declares the Helm values for Raft after the given steps. A server that already ran on Raft needs none. */
  private raftValues(
    name: string,
    args: CutoverStageArgs,
    after: readonly MigrationStep[],
  ): pulumi.Resource[] {
    const { config, applied } = args;
    const raftConfig = raftConfigAfter(after.at(-1), args);
    if (raftConfig === undefined) return [];
    const { namespace, release, delivery, helmRelease } = config;
    const values = { namespace, release, delivery, helmRelease, raftConfig, applied };
    return [new OpenBaoRelease(`${name}-release`, values, { parent: this, dependsOn: after.at(-1) })];
  }
}

/**
 * Returns the Raft config as an output of `step`, because the steps up to there measure the store. A plain preview shows
 * the config as far as it is known. A saved plan must leave it open, or Pulumi would reject a larger max_entry_size.
 */
function raftConfigAfter(
  step: MigrationStep | undefined,
  { raftConfig, rereadRaftConfig }: LiveConfig,
): LiveConfig["raftConfig"] {
  const isPlainPreview = pulumi.runtime.isDryRun() && boundPlanFile() === undefined;
  if (step === undefined || rereadRaftConfig === undefined || isPlainPreview) return raftConfig;
  return pulumi.unsecret(step.finished).apply(() => rereadRaftConfig().catch(endRun));
}

/** Pulumi's SDK can wait forever for a resource whose input has failed. No step is running at this point. */
async function endRun(error: Error): Promise<never> {
  await pulumi.log.error(
    `The Helm values for Raft could not be read: ${error.message}. Nothing is lost, and the next run continues from here.`,
  );
  process.exit(ERROR_IS_LOGGED);
}
