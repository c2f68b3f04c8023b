import * as k8s from "@pulumi/kubernetes";
import * as pulumi from "@pulumi/pulumi";
import { alertRules, type AlertRuleOptions } from "./alertRules.ts";
import { alertRuleName } from "../../cluster/alertRuleName.ts";
import { OUR_LABELS } from "../../cluster/fieldOwners.ts";

const TYPE = "openbao-migration:components:OpenBaoAlerts";

export interface OpenBaoAlertsArgs extends AlertRuleOptions {
  /** Labels by which the cluster's Prometheus selects rules. */
  readonly labels: Readonly<Record<string, string>>;
}

/**
 * The PrometheusRule that monitors the migrated cluster. It needs the CRD of the Prometheus operator. Pulumi
 * never deletes it, so that a rollback cannot fail for lack of the delete permission (F59). Leaving it is
 * harmless, because a standalone server triggers none of its Raft alerts.
 */
export class OpenBaoAlerts extends pulumi.ComponentResource {
  constructor(name: string, args: OpenBaoAlertsArgs, opts?: pulumi.ComponentResourceOptions) {
    super(TYPE, name, args, opts);
    new k8s.apiextensions.CustomResource(
      name,
      {
        apiVersion: "monitoring.coreos.com/v1",
        kind: "PrometheusRule",
        metadata: {
          name: alertRuleName(args.release),
          namespace: args.namespace,
          labels: { ...OUR_LABELS, ...args.labels },
        },
        spec: alertRules(args),
      },
      { parent: this, retainOnDelete: true },
    );
    this.registerOutputs({});
  }
}
