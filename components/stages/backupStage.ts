import * as pulumi from "@pulumi/pulumi";
import { MigrationStage, type StageArgs } from "./stage";
import { valueOr } from "../gate/read/observed";
import type { ClusterState } from "../gate/read/clusterState";

export interface BackupStageArgs extends StageArgs {
  /** The resourceVersion of the key Secret. If it changes, the step that tests the key runs again. */
  readonly keySecretVersion?: string;
  /**
   * True if the data is already on Raft. A change of the key Secret then no longer makes these steps run
   * again.
   * @default false
   */
  readonly moved?: boolean;
}

/**
 * Stage backup takes an inventory of OpenBao's content, makes a verified copy of the file storage, and tests
 * that the stored key unseals it.
 */
export class BackupStage extends MigrationStage {
  constructor(name: string, args: BackupStageArgs, opts?: pulumi.ComponentResourceOptions) {
    super("backup", "openbao-migration:components:BackupStage", name, args.config, opts);
    const { keySecretVersion, moved = false } = args;
    const version = keySecretVersion === undefined ? {} : { keySecretVersion };
    this.remainingSteps({
      inputs: { "key-proof": version, snapshot: version },
      keepsInput: moved ? ["key-proof", "snapshot"] : [],
    });
    this.registerOutputs({});
  }
}

/**
 * Returns the resourceVersion of the key Secret that the preflight gate read. As part of a step's input, it
 * makes the key test run again when the Secret changes (F26). With a key file, it returns the time of that
 * file's last change instead.
 */
export function keySecretVersion(state: ClusterState): { readonly keySecretVersion?: string } {
  const { keyFile, resourceVersion } = valueOr(state.keySecret, undefined) ?? {};
  const version = keyFile !== undefined && keyFile.fault === undefined ? keyFile.version : resourceVersion;
  return version === undefined ? {} : { keySecretVersion: version };
}
