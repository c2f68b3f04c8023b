import * as pulumi from "@pulumi/pulumi";
import { OpenBaoRelease } from "./resources/openBaoRelease";
import { deliveryOf } from "../release/deliveryOf";
import { dataPath } from "../config/dataPath";
import { outageSteps } from "../run/plan";
import { RESOURCES } from "../run/stepRecord";
import { MigrationStage, type StageArgs } from "./stage";

export interface CutoverStageArgs extends StageArgs {
  /** `server.ha.raft.config` made from the live standalone config; absent for a source on Raft. */
  readonly raftConfig?: pulumi.Input<string | object>;
  /** Largest entry in bytes that both `bao operator migrate` and the server must take. */
  readonly maxEntryBytes: number;
  /** True once the live release is on Raft. */
  readonly applied: boolean;
}

/** Stage cutover: pause, ask for Raft, stop, carry the data over, start on Raft with one node, unseal, compare. */
export class CutoverStage extends MigrationStage {
  constructor(name: string, args: CutoverStageArgs, opts?: pulumi.ComponentResourceOptions) {
    super("cutover", "openbao-migration:components:CutoverStage", name, args.config, opts);
    const { namespace, release, delivery, helmRelease } = args.config;
    const limit = { maxEntryBytes: args.maxEntryBytes };
    const { raftConfig } = args;
    const path = dataPath(args.config);
    const { fromFileStorage, readyBy } = path;
    const asksPeople = deliveryOf(args.config).asksPeople && fromFileStorage;
    const layer = (raft: pulumi.Input<string | object>, after: pulumi.Resource) =>
      new OpenBaoRelease(
        `${name}-release`,
        { namespace, release, delivery, helmRelease, raftConfig: raft, applied: args.applied },
        { parent: this, dependsOn: after },
      );
    if (asksPeople && raftConfig !== undefined) {
      this.steps("ask-raft-values");
      // People are shown it while the server still serves: what comes after the trial comes after it.
      this.place("trial-cutover", layer(raftConfig, this.resource("trial-cutover")));
    }
    const stop = { ...limit, ...(outageSteps(path).length > 0 && { withNext: true }) };
    this.steps("flip", { stop, carry: limit });
    // Step stop has the same values applied. Here Pulumi takes them into its state.
    const before = this.resource(fromFileStorage ? "stop" : readyBy);
    // A source on Raft has its values: what names them comes right after the step before.
    const hasValues = raftConfig === undefined || asksPeople;
    this.place(RESOURCES.release, hasValues ? before : layer(raftConfig, before));
    // Both carry once more where the old server was started by hand meanwhile (hazard F68).
    this.steps(undefined, { flip: limit, roll: limit });
    this.registerOutputs({});
  }
}
