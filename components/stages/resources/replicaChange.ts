import * as pulumi from "@pulumi/pulumi";
import { OUR_MANAGERS } from "../../cluster/fieldOwners.ts";
import type { ReleaseName } from "../../release/release.ts";
import { valuesLayer } from "./valuesLayer.ts";
import { replicasLayer, type ServiceValue } from "../../release/values/serviceValues.ts";

const TYPE = "openbao-migration:components:ReplicaChange";

export interface ReplicaChangeArgs extends ReleaseName {
  /**
   * The replica count in the Helm values. It must be a number, because the chart renders 3 replicas for any
   * other type (I35).
   */
  readonly replicas: number;
  /** The values that step service-values sets to false. This resource shows and records them. @default none */
  readonly serviceValues?: readonly ServiceValue[];
}

/**
 * The Helm values that set the replica count. They are written when all nodes are already voters, so they
 * start no pod.
 */
export class ReplicaChange extends pulumi.ComponentResource {
  constructor(name: string, args: ReplicaChangeArgs, opts?: pulumi.ComponentResourceOptions) {
    super(TYPE, name, args, opts);
    const { replicas, serviceValues = [], ...release } = args;
    valuesLayer(
      name,
      {
        ...release,
        manager: OUR_MANAGERS.replicas,
        layer: "replicas",
        values: replicasLayer(replicas, serviceValues),
      },
      // The values are kept when Pulumi deletes this resource, because going back to one replica would lose
      // the quorum. Step hand-back removes the annotations, and a refresh must not bring them back.
      { parent: this, retainOnDelete: true, ignoreChanges: ["metadata.annotations"] },
    );
    this.registerOutputs({});
  }
}
