import type { ComponentResource, ComponentResourceOptions, Output } from "@pulumi/pulumi";

/** The result of `migrate`. Export each member as a stack output under the same name. */
export interface MigrationOutputs {
  /** The stage that was reached, or "rollback". */
  readonly stage?: string;
  /**
   * The cluster and namespace that this stack belongs to. If this output is exported, later runs refuse any
   * other namespace. In the update of a rollback it is an Output, so use it only as an input or an export.
   */
  readonly target?: { readonly context: string; readonly namespace: string; readonly namespaceUid: string };
  /** The record that this stack passed its stages. Another stack can use it as evidence of a rehearsal. */
  readonly evidence?: Output<unknown>;
  /** The lines of text with which stage land ends. */
  readonly whatYouMustDo?: Output<string[]>;
}

/**
 * Runs the whole migration: checks the cluster, and then declares each stage up to the one in the stack's
 * config. The config keys are described in docs/config.md, and each has the prefix `openbao-migration:`. Call
 * this function once per program. If a check fails, the run ends with a report of the findings, and the
 * result is empty.
 */
export function migrate(): Promise<MigrationOutputs>;

/** The directions in which existing policies restrict the server's pods. */
export type Direction = "Ingress" | "Egress";

export interface RaftPolicyArgs {
  /** Namespace of the server. */
  readonly namespace: string;
  /** Name of the Helm release. */
  readonly release: string;
  /**
   * Only these directions get a rule, because the first rule in a direction blocks all other traffic in that
   * direction. If the list is empty, no policy is created.
   */
  readonly directions: readonly Direction[];
}

/**
 * A NetworkPolicy that lets OpenBao's pods reach each other on ports 8200 and 8201. It is kept when the stack
 * is destroyed.
 */
export class RaftNetworkPolicy extends ComponentResource {
  constructor(name: string, args: RaftPolicyArgs, opts?: ComponentResourceOptions);
}

/**
 * A CiliumNetworkPolicy that allows the same traffic as `RaftNetworkPolicy`, for a cluster whose existing
 * policies are Cilium's.
 */
export class RaftCiliumPolicy extends ComponentResource {
  constructor(
    name: string,
    args: RaftPolicyArgs & {
      /** Switches enableDefaultDeny off, so that the policy never isolates a pod. It needs Cilium 1.16. @default false */
      readonly onlyAllows?: boolean;
    },
    opts?: ComponentResourceOptions,
  );
}

export interface OpenBaoAlertsArgs {
  /** Namespace of the server. */
  readonly namespace: string;
  /** Name of the Helm release. */
  readonly release: string;
  /** Number of Raft nodes. */
  readonly replicas: number;
  /** Labels by which your Prometheus selects rules. */
  readonly labels: Readonly<Record<string, string>>;
}

/**
 * A PrometheusRule with alerts for OpenBao on Raft: a sealed server, no leader, lost nodes and full volumes.
 * It is kept when the stack is destroyed.
 */
export class OpenBaoAlerts extends ComponentResource {
  constructor(name: string, args: OpenBaoAlertsArgs, opts?: ComponentResourceOptions);
}
