// Builds the instructions for a server that has got the Helm values for Raft without a migration. Those values often
// come from a file that a migrated cluster reads, too, so the instructions change only this cluster.
import { VALUES } from "../../chart/values.ts";
import { docsPath } from "../../config/commands.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import type { RemedyPart } from "../../config/remedy.ts";
import { EARLY_VALUES_PAGE } from "../../release/deliveryAdvice.ts";
import { deliveryOf } from "../../release/deliveryOf.ts";
import { serverValues } from "../checks/shared/valuesRemedy.ts";

/** The chart prefers HA to standalone mode, and sets a node id for Raft in either mode. */
const STANDALONE = {
  [VALUES.standaloneEnabled]: "true",
  [VALUES.haEnabled]: "false",
  [VALUES.raftEnabled]: "false",
};

/**
 * Returns the remedy that overrides the values for Raft.
 * @param rollback how to go back in Helm's history first, if the delivery allows that
 * @param pins the versions to pin, if the server has also got a version without file storage
 */
export function keepOldStorage(
  config: MigrationConfig,
  rollback: readonly RemedyPart[] = [],
  pins?: string,
): RemedyPart[] {
  return [
    "Revert the change at its source only if no migrated cluster reads the same values, because a revert would take that cluster down. The following changes only this cluster.",
    ...rollback,
    ...deliveryOf(config).advice.overrideHere(config, [
      ...serverValues(config, STANDALONE),
      `If your earlier values had a server config, add it from Git's history. If ${VALUES.standaloneConfig} is left out, the server gets the chart's default, without your TLS and seal.`,
      ...(pins === undefined ? [] : [`For this cluster only, also pin ${pins}.`]),
    ]),
    `${docsPath(EARLY_VALUES_PAGE)} has the details.`,
  ];
}
