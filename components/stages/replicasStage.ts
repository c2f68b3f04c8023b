import * as pulumi from "@pulumi/pulumi";
import { ReplicaChange } from "./resources/replicaChange.ts";
import { deliveryOf } from "../release/deliveryOf.ts";
import { MigrationStage, type StageArgs } from "./stage.ts";
import type { ServiceValue } from "../release/values/serviceValues.ts";

export interface ReplicasStageArgs extends StageArgs {
  /** The Helm values that are set to false, so that the Services route only to ready pods. @default none */
  readonly serviceValues?: readonly ServiceValue[];
}

/**
 * Stage replicas makes the Services route only to ready pods, adds the followers one at a time until all are
 * voters, and then sets the replica count in the Helm values.
 */
export class ReplicasStage extends MigrationStage {
  constructor(name: string, args: ReplicasStageArgs, opts?: pulumi.ComponentResourceOptions) {
    super("replicas", "openbao-migration:components:ReplicasStage", name, args.config, opts);
    const { namespace, release, delivery, helmRelease, replicas } = args.config;
    const { serviceValues = [] } = args;

    // 1. Change the Services, and start the followers.
    this.step("service-values", { findings: { serviceValues } });
    this.step("ask-replicas");
    this.step("follower-N");

    // 2. Set the replica count in the Helm values. If the user's own tool applies the chart, step ask-replicas has
    // already had it applied, before the first follower started.
    const values = {
      namespace,
      release,
      delivery,
      helmRelease,
      replicas,
      ...(serviceValues.length > 0 && { serviceValues }),
    };
    const count = deliveryOf(args.config).userAppliesValues
      ? []
      : [new ReplicaChange(`${name}-count`, values, { parent: this, dependsOn: this.steps.at(-1) })];

    // 3. Have the release applied with that count.
    this.step("apply-replicas", { after: count });
    this.end();
  }
}
