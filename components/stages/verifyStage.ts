import * as pulumi from "@pulumi/pulumi";
import { OpenBaoAlerts } from "./resources/openBaoAlerts.ts";
import { MigrationStage, type StageArgs } from "./stage.ts";

export interface VerifyStageArgs extends StageArgs {
  /** False only if the cluster is known to lack the PrometheusRule CRD, or the user's own rule has that name. */
  readonly canCreateAlerts: boolean;
}

/**
 * Stage verify compares the full content, tests a failover, checks the Services and the audit volume of every
 * node, and creates the alerts.
 */
export class VerifyStage extends MigrationStage {
  constructor(name: string, args: VerifyStageArgs, opts?: pulumi.ComponentResourceOptions) {
    super("verify", "openbao-migration:components:VerifyStage", name, args.config, opts);
    const { namespace, release, replicas, alerts } = args.config;
    if (alerts.enabled && args.canCreateAlerts) {
      const { labels } = alerts;
      // This name is fixed, and does not change with the stage's name after a rollback. Under a new name,
      // Pulumi would create the same object again, and then drop the old resource.
      new OpenBaoAlerts("verify-alerts", { namespace, release, replicas, labels }, { parent: this });
    }
    this.step("compare-verify");
    this.step("failover-drill");
    this.step("restart-nodes");
    this.step("compare-restarted");
    this.step("external-secrets");
    this.step("services");
    this.step("snapshot-drill");
    this.end();
  }
}
