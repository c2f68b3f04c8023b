import * as pulumi from "@pulumi/pulumi";
import { MigrationStage, type StageArgs } from "./stage";
import { valueOr } from "../gate/read/observed";
import type { ClusterState } from "../gate/read/clusterState";

export interface BackupStageArgs extends StageArgs {
  /** resourceVersion of the key Secret: a changed one runs the step again that proves the key. */
  readonly keySecretVersion?: string;
  /** Whether the data lies on Raft: then no change of the key Secret is for these steps. @default false */
  readonly moved?: boolean;
}

/**
 * Stage backup: an inventory of the content, a checked copy of the file storage, and a test that the stored key opens
 * it.
 */
export class BackupStage extends MigrationStage {
  constructor(name: string, args: BackupStageArgs, opts?: pulumi.ComponentResourceOptions) {
    super("backup", "openbao-migration:components:BackupStage", name, args.config, opts);
    const { keySecretVersion, moved = false } = args;
    const version = keySecretVersion === undefined ? {} : { keySecretVersion };
    this.steps(
      undefined,
      { "key-proof": version, snapshot: version },
      moved ? ["key-proof", "snapshot"] : [],
    );
    this.registerOutputs({});
  }
}

/** Version of the key Secret as the gate saw it; the proof of the key follows it (hazard F26). */
export function keySecretVersion(snapshot: ClusterState): { readonly keySecretVersion?: string } {
  const version = valueOr(snapshot.keySecret, undefined)?.resourceVersion;
  return version === undefined ? {} : { keySecretVersion: version };
}
