import * as pulumi from "@pulumi/pulumi";
import { MigrationStage, type StageArgs } from "./stage.ts";

/**
 * The optional stage harden replaces the single unseal key with auto-unseal or with key shares, and revokes
 * the root token, as far as the config requests.
 */
export class HardenStage extends MigrationStage {
  constructor(name: string, args: StageArgs, opts?: pulumi.ComponentResourceOptions) {
    super("harden", "openbao-migration:components:HardenStage", name, args.config, opts);
    this.step("inventory-harden");

    // Change the unseal method, and prove that the servers start with it.
    this.step("seal-values");
    this.step("seal-migration");
    this.step("harden-shares");
    this.step("restart-sealed");
    this.step("rotate-key");
    this.step("compare-hardened");

    // Remove the old credentials.
    this.step("remove-old-key");
    this.step("revoke-root-token");
    this.end();
  }
}
