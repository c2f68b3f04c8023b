import * as pulumi from "@pulumi/pulumi";
import { OpenBaoRelease } from "./resources/openBaoRelease.ts";
import { deliveryOf } from "../release/deliveryOf.ts";
import { migrationMethod } from "../config/migrationMethod.ts";
import { boundPlanFile } from "../gate/approval/boundPlan.ts";
import type { LiveConfig } from "./liveConfig.ts";
import type { MigrationStep } from "./migrationStep.ts";
import { MigrationStage, type StageArgs } from "./stage.ts";

/** The exit code that tells Pulumi that the program has already logged its error. */
const ERROR_IS_LOGGED = 32;

export interface CutoverStageArgs extends StageArgs, LiveConfig {
  /** True if the data is already on Raft. Pulumi then no longer changes the Helm values. */
  readonly isDataOnRaft: boolean;
}

/** Stage cutover moves the data to one Raft node. The plan (run/plan.ts) says which steps each migration method has. */
export class CutoverStage extends MigrationStage {
  constructor(name: string, args: CutoverStageArgs, opts?: pulumi.ComponentResourceOptions) {
    super("cutover", "openbao-migration:components:CutoverStage", name, args.config, opts);
    const { config } = args;
    const { copiesEntries, keepsStore } = migrationMethod(config);
    const userAppliesValues = deliveryOf(config).userAppliesValues && copiesEntries;

    // 1. While the old server runs: pause the release, take the inventory, and repeat the tests of stage backup.
    // A server that is a Raft node already only gets the Helm values for a cluster, and keeps running.
    this.step("pause");
    this.step("prepare-node");
    this.step("raft-values", { after: keepsStore ? this.raftValues(name, args) : [] });
    this.step("inventory-cutover");
    this.step("key-proof-cutover");
    this.step("trial-cutover");
    this.step("reseed-check");

    // 2. If the user's own tool applies the chart, show the user the Helm values for Raft.
    this.step("ask-raft-values", { after: userAppliesValues ? this.raftValues(name, args) : [] });

    // 3. The outage: stop the server, and copy the data or move it aside. In a migration from the old storage, step stop
    // first applies the Helm values, and its process does the work of carry, flip, roll and unseal-0, which then find it done.
    this.step("stop");
    this.step("carry");
    this.step("final-snapshot");
    this.step("set-aside");

    // 4. With every other delivery, the Helm values become a resource here, when they can no longer start a server on the wrong store.
    // Step flip has them applied, and step roll makes sure that the server's pod has started with them.
    this.step("flip", { after: userAppliesValues || keepsStore ? [] : this.raftValues(name, args) });
    this.step("roll");

    // 5. Fill an empty store from a snapshot or initialise it, and unseal the server.
    this.step("restore");
    this.step("init");
    this.step("git-keys");
    this.step("unseal-0");

    // 6. Keep any server from starting on the old store, and compare the content or take its new inventory.
    this.step("fence-file-storage");
    this.step("restore-issuer");
    this.step("compare-cutover");
    this.step("inventory-restored");
    this.step("reseed-jobs");
    this.step("inventory-reseeded");
    this.end();
  }

  /** Declares the Helm values for Raft after the steps so far. A Raft config that the user has written needs none. */
  private raftValues(name: string, args: CutoverStageArgs): pulumi.Resource[] {
    const { config, isDataOnRaft, setNodeId } = args;
    const lastStep = this.steps.at(-1);
    const raftConfig = raftConfigAfter(lastStep, args);
    if (raftConfig === undefined) return [];
    const { namespace, release, delivery, helmRelease } = config;
    const values = { namespace, release, delivery, helmRelease, raftConfig, isDataOnRaft, setNodeId };
    return [new OpenBaoRelease(`${name}-release`, values, { parent: this, dependsOn: lastStep })];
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

/** Ends the run with a plain message, where Pulumi would print a stack trace. No step is running at this point. */
async function endRun(error: Error): Promise<never> {
  await pulumi.log.error(
    `The Helm values for Raft could not be read: ${error.message}. Nothing is lost, and the next run continues from here.`,
  );
  process.exit(ERROR_IS_LOGGED);
}
