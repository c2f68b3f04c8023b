import * as pulumi from "@pulumi/pulumi";
import { MigrationStage, type StageArgs } from "./stage.ts";

export interface RollbackStageArgs extends StageArgs {
  /** The result of `rollbackAttemptTime`. The finished steps run again when it changes. */
  readonly attemptTime?: string | undefined;
}

/**
 * Stage rollback undoes the migration. It runs instead of all other stages, and is refused once the migration
 * is permanent (stage land).
 */
export class RollbackStage extends MigrationStage {
  /** Resolves when every step of the rollback has finished. */
  readonly finished: pulumi.Output<unknown>;

  constructor(name: string, args: RollbackStageArgs, opts?: pulumi.ComponentResourceOptions) {
    // Stacks store the time of the attempt under the name movedAt.
    const rerunOn = { movedAt: args.attemptTime };
    super("rollback", "openbao-migration:components:RollbackStage", name, args.config, opts, rerunOn);

    // 1. While OpenBao is available: pause the release, and test what the rollback mode needs.
    this.step("rollback-begin");
    this.step("rollback-inventory");
    this.step("rollback-trial");

    // 2. The modes that keep the writes: reduce the cluster to its first node.
    this.step("rollback-one-voter");
    this.step("rollback-one-node");
    this.step("rollback-former-values");

    // 3. Back to the old storage. The outage lasts from step rollback-stop to step rollback-unseal.
    this.step("rollback-ask-values");
    this.step("rollback-key");
    this.step("rollback-stop");
    this.step("rollback-swap");
    this.step("rollback-init");
    this.step("rollback-values");
    this.step("rollback-unseal");

    // 4. Compare the content, resume the release, and prepare the volumes for another migration.
    this.step("rollback-issuer");
    this.step("rollback-compare");
    this.step("rollback-resume");
    this.step("rollback-set-aside-N");
    this.step("rollback-flux");

    this.finished = pulumi.all(this.steps.map(({ finished }) => finished));
    this.end();
  }
}
