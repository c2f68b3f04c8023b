import * as k8s from "@pulumi/kubernetes";
import * as pulumi from "@pulumi/pulumi";
import { networkPolicyObject, type Direction, type PolicyForm } from "../../cluster/raftPolicyObjects.ts";

const TYPE = "openbao-migration:components:RaftNetworkPolicy";

export interface RaftNetworkPolicyArgs extends PolicyForm {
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
   * The directions in which the user's own policies restrict the server's pods. An unrestricted direction
   * gets no rule, because a first egress rule would block DNS and the API server, and a first ingress rule
   * would block the clients. If the list is empty, no policy is created.
   */
  readonly directions: readonly Direction[];
}

/** Lets the server's pods reach each other on both Raft ports, in the directions in which they are restricted. */
export class RaftNetworkPolicy extends pulumi.ComponentResource {
  constructor(name: string, args: RaftNetworkPolicyArgs, opts?: pulumi.ComponentResourceOptions) {
    super(TYPE, name, args, opts);
    if (args.directions.length > 0) {
      const { metadata, spec } = networkPolicyObject(args, args.directions);
      new k8s.networking.v1.NetworkPolicy(
        name,
        { metadata, spec: spec as unknown as k8s.types.input.networking.v1.NetworkPolicySpec },
        // The policy is kept when a rollback or `pulumi destroy` deletes this resource, because running Raft
        // nodes need the ports.
        { parent: this, retainOnDelete: true },
      );
    }
    this.registerOutputs({});
  }
}
