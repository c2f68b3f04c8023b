import * as pulumi from "@pulumi/pulumi";
import { MigrationStage, type StageArgs } from "./stage.ts";

/**
 * Stage cleanup removes the old store from the volume that the config names. It can run only after the
 * migration was made permanent (stage land).
 */
export class CleanupStage extends MigrationStage {
  /** Resolves when the cleanup has finished. */
  readonly finished: pulumi.Output<unknown>;

  constructor(name: string, args: StageArgs, opts?: pulumi.ComponentResourceOptions) {
    super("cleanup", "openbao-migration:components:CleanupStage", name, args.config, opts);
    this.step("cleanup-file-data");
    this.finished = pulumi.all(this.steps.map(({ finished }) => finished));
    this.end();
  }
}
