import * as pulumi from "@pulumi/pulumi";
import { OpenBaoRelease } from "./resources/openBaoRelease";
import { deliveryOf } from "../release/deliveryOf";
import { migrationMethod } from "../config/migrationMethod";
import { MigrationStage, type StageArgs } from "./stage";

export interface CutoverStageArgs extends StageArgs {
  /**
   * The Helm value `server.ha.raft.config`, derived from the live standalone config. Absent if the old server
   * already runs on Raft.
   */
  readonly raftConfig?: pulumi.Input<string | object>;
  /** The size in bytes of the largest entry that both `bao operator migrate` and the server must accept. */
  readonly maxEntryBytes: number;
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
    const { config, maxEntryBytes } = args;
    const { fromFileStorage } = migrationMethod(config);
    const userAppliesValues = deliveryOf(config).userAppliesValues && fromFileStorage;
    // Each step that may copy the data needs the size limit. Steps flip and roll copy it again if somebody has
    // started the old server by hand (F68).
    const copies = { maxEntryBytes };

    // 1. While the old server runs: pause the release, take the inventory, and repeat the tests of stage backup.
    const tested = this.stepsBefore(userAppliesValues ? "ask-raft-values" : "stop");

    // 2. If the user's own tool applies the chart, the next step shows the user these Helm values.
    const valuesToShow = userAppliesValues ? this.raftValues(name, args, tested) : [];

    // 3. The outage: stop the server, and copy the data. In a migration from file storage, step stop first applies
    // the Helm values, and its process continues with the next steps until the server is unsealed.
    const copied = this.stepsBefore("flip", {
      dependsOn: valuesToShow,
      inputs: { stop: { ...copies, ...(fromFileStorage && { withNext: true }) }, carry: copies },
    });

    // 4. With every other delivery, the Helm values become a resource here, when they can no longer start a server on the wrong store.
    const values = userAppliesValues ? [] : this.raftValues(name, args, [...tested, ...copied]);

    // 5. Make sure that the server runs on Raft, unseal it, and compare its content with the inventory.
    this.remainingSteps({ dependsOn: values, inputs: { flip: copies, roll: copies } });
    this.registerOutputs({});
  }

  /** Declares the Helm values for Raft after the given steps. A server that already ran on Raft needs none. */
  private raftValues(
    name: string,
    { config, raftConfig, applied }: CutoverStageArgs,
    after: readonly pulumi.Resource[],
  ): pulumi.Resource[] {
    if (raftConfig === undefined) return [];
    const { namespace, release, delivery, helmRelease } = config;
    const values = { namespace, release, delivery, helmRelease, raftConfig, applied };
    return [new OpenBaoRelease(`${name}-release`, values, { parent: this, dependsOn: after.at(-1) })];
  }
}
