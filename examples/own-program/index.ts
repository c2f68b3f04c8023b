import * as pulumi from "@pulumi/pulumi";
import { migrate, type MigrationOutputs } from "openbao-raft-migration";

interface StackOutputs extends MigrationOutputs {
  readonly changeTicket?: string;
}

export = async (): Promise<StackOutputs> => {
  // Your own config keys have your project's prefix. migrate() reads those with the prefix openbao-migration.
  const changeTicket = new pulumi.Config().require("changeTicket");

  const migration = await migrate();
  // If a check has failed, migrate() has reported it and failed the run, and its result is empty.
  if (migration.stage === undefined) return {};

  // Declare your own resources here, so that a run that the checks have refused creates none of them.

  // Export all of the migration's outputs under their own names. Later runs read `target` and `evidence`.
  return { ...migration, changeTicket };
};
