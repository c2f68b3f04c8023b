import * as pulumi from "@pulumi/pulumi";
import { MigrationStage, type StageArgs } from "./stage";

/**
 * Stage cleanup removes the old file storage from the volume that the config names. It can run only after the
 * migration was made permanent (stage land).
 */
export class CleanupStage extends MigrationStage {
  constructor(name: string, args: StageArgs, opts?: pulumi.ComponentResourceOptions) {
    super("cleanup", "openbao-migration:components:CleanupStage", name, args.config, opts);
    this.step("cleanup-file-data");
    this.end();
  }
}
