import * as pulumi from "@pulumi/pulumi";
import { MigrationStage, type StageArgs } from "./stage.ts";
import { valueOr } from "../gate/read/observed.ts";
import type { ClusterState } from "../gate/read/clusterState.ts";

export interface BackupStageArgs extends StageArgs {
  /** The resourceVersion of the key Secret. If it changes, the step that tests the key runs again. */
  readonly keySecretVersion?: string;
  /** True if the data is already on Raft. @default false */
  readonly isDataOnRaft?: boolean;
}

/**
 * Stage backup takes an inventory of OpenBao's content, makes a verified copy of the old store, and tests
 * that the stored key unseals it.
 */
export class BackupStage extends MigrationStage {
  constructor(name: string, args: BackupStageArgs, opts?: pulumi.ComponentResourceOptions) {
    super("backup", "openbao-migration:components:BackupStage", name, args.config, opts);
    // The key is tested again when the key Secret changes (F26), until the data is on Raft.
    const testsKey = { rerunOn: { keySecretVersion: args.keySecretVersion }, neverReruns: args.isDataOnRaft };

    this.step("inventory-backup");

    // Migration method migrate: copy the old store, test the key on it, and migrate a copy as a trial.
    this.step("file-copy");
    this.step("key-proof", testsKey);
    this.step("trial");
    this.step("backup-file");

    // The other methods: test a snapshot, or check what the user's Jobs can rebuild.
    this.step("snapshot", testsKey);
    this.step("reseed-check-backup");
    this.end();
  }
}

/**
 * Returns the resourceVersion of the key Secret that the preflight gate read. As part of a step's input, it
 * makes the key test run again when the Secret changes (F26). With a key file, it returns the time of that
 * file's last change instead.
 */
export function keySecretVersion(state: ClusterState): string | undefined {
  const { keyFile, resourceVersion } = valueOr(state.keySecret, undefined) ?? {};
  return keyFile !== undefined && keyFile.fault === undefined ? keyFile.version : resourceVersion;
}
