import type { ComponentResource, ComponentResourceOptions, Output } from "@pulumi/pulumi";

/** What `migrate` gives; export all of it under these names. */
export interface MigrationOutputs {
  /** The stage that was reached, or "rollback". */
  readonly stage?: string;
  /** The namespace that this stack belongs to. Where it is exported, a later run refuses any other. */
  readonly target?: { readonly context: string; readonly namespace: string; readonly namespaceUid: string };
  /** The proof that this stack passed its stages, which another stack can ask for. */
  readonly evidence?: Output<unknown>;
}

/**
 * The whole migration: checks the cluster, then makes each stage up to the one in the stack's config. Its config keys are
 * those of docs/config.md, each with the prefix `openbao-migration:`. Call it once in a program. Where a check fails, the
 * run ends with the report, and the result is empty.
 */
export function migrate(): Promise<MigrationOutputs>;

/** The directions in which existing policies restrict the server's pods. */
export type Direction = "Ingress" | "Egress";

export interface RaftPolicyArgs {
  /** Namespace of the server. */
  readonly namespace: string;
  /** Name of the Helm release. */
  readonly release: string;
  /** Only these get a rule, since a first rule blocks all else in its direction. With none, no policy is made. */
  readonly directions: readonly Direction[];
}

/** A NetworkPolicy that lets OpenBao's pods reach each other on ports 8200 and 8201. It outlives the stack. */
export class RaftNetworkPolicy extends ComponentResource {
  constructor(name: string, args: RaftPolicyArgs, opts?: ComponentResourceOptions);
}

/** The same as a CiliumNetworkPolicy, for a cluster whose own policies are of that kind. */
export class RaftCiliumPolicy extends ComponentResource {
  constructor(name: string, args: RaftPolicyArgs, opts?: ComponentResourceOptions);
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

/** A PrometheusRule for an OpenBao on Raft: sealed, no leader, lost nodes, full volumes. It outlives the stack. */
export class OpenBaoAlerts extends ComponentResource {
  constructor(name: string, args: OpenBaoAlertsArgs, opts?: ComponentResourceOptions);
}
