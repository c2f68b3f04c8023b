import * as k8s from "@pulumi/kubernetes";
import * as pulumi from "@pulumi/pulumi";
import { ciliumPolicyObject, type Direction, type PolicyForm } from "../../cluster/raftPolicyObjects.ts";

const TYPE = "openbao-migration:components:RaftCiliumPolicy";

export interface RaftCiliumPolicyArgs extends Omit<PolicyForm, "oldCilium"> {
  /** Namespace of the server. */
  readonly namespace: string;
  /** Name of the StatefulSet. */
  readonly release: string;
  /**
   * The labels of the server's pods.
   * @default the labels that the official chart uses for this release name
   */
  readonly podLabels?: Readonly<Record<string, string>>;
  /**
   * The directions in which the user's Cilium policies restrict the server's pods. If the list is empty, no policy
   * is created, and Cilium's CRDs are not needed.
   */
  readonly directions: readonly Direction[];
  /**
   * Switches enableDefaultDeny off, as stage network does wherever Cilium has that field. It is off by default, because
   * users' own programs may run against Cilium 1.15 or older. @default false
   */
  readonly onlyAllows?: boolean;
}

/**
 * Opens the Raft ports as RaftNetworkPolicy does, but with a CiliumNetworkPolicy, for pods that Cilium's own
 * policies restrict.
 */
export class RaftCiliumPolicy extends pulumi.ComponentResource {
  constructor(name: string, args: RaftCiliumPolicyArgs, opts?: pulumi.ComponentResourceOptions) {
    super(TYPE, name, args, opts);
    if (args.directions.length > 0) {
      new k8s.apiextensions.CustomResource(
        name,
        { ...ciliumPolicyObject({ ...args, oldCilium: args.onlyAllows !== true }, args.directions) },
        // The policy is kept when Pulumi deletes this resource, because running Raft nodes need the ports.
        { parent: this, retainOnDelete: true },
      );
    }
    this.registerOutputs({});
  }
}
