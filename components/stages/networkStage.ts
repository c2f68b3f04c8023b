import * as pulumi from "@pulumi/pulumi";
import { RaftCiliumPolicy } from "./resources/raftCiliumPolicy.ts";
import { RaftNetworkPolicy } from "./resources/raftNetworkPolicy.ts";
import type { PolicyForms, RestrictedDirections } from "./restrictedDirections.ts";
import { MigrationStage, type StageArgs } from "./stage.ts";

export interface NetworkStageArgs extends StageArgs {
  /** Directions in which the server's pods are restricted by the user's own policies. */
  readonly restrictedDirections: RestrictedDirections;
  /** How the two policies have to be written for this cluster, such as for its service mesh or its version of Cilium. */
  readonly policyForms?: PolicyForms;
  /**
   * The labels of the server's pods. Set only if they differ from the labels that the official chart uses for
   * this release name.
   */
  readonly podLabels?: Readonly<Record<string, string>>;
  /** A digest of the user's policies for the server. If it changes, the connections are tested again. */
  readonly policiesDigest?: string;
}

/**
 * Stage network opens both Raft ports between the server's pods, and verifies this with test connections
 * between the Kubernetes nodes.
 */
export class NetworkStage extends MigrationStage {
  constructor(name: string, args: NetworkStageArgs, opts?: pulumi.ComponentResourceOptions) {
    super("network", "openbao-migration:components:NetworkStage", name, args.config, opts);
    const { namespace, release } = args.config;
    const podLabels = args.podLabels && { podLabels: args.podLabels };
    const pods = { namespace, release, ...podLabels };
    const { kubernetes, cilium } = args.restrictedDirections;
    const policies = [
      new RaftNetworkPolicy(
        `${name}-policy`,
        { ...pods, ...args.policyForms?.kubernetes, directions: kubernetes },
        { parent: this },
      ),
      new RaftCiliumPolicy(
        `${name}-cilium`,
        {
          ...pods,
          ...args.policyForms?.cilium,
          onlyAllows: args.policyForms?.cilium?.oldCilium !== true,
          directions: cilium,
        },
        { parent: this },
      ),
    ];
    this.step("talos-firewall");
    this.step("network-probe", { after: policies, rerunOn: { policiesDigest: args.policiesDigest } });
    this.end();
  }
}
