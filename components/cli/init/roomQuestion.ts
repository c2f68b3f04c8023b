// `init` asks about the number of nodes before any stage does, because a rehearsal only counts for the number that it ran.
import type { MigrationConfig } from "../../config/configSchema.ts";
import { decisionsOf } from "../../gate/approval/decisions.ts";
import { evaluate } from "../../gate/evaluate.ts";
import { readClusterState, type ClusterAccess } from "../../gate/read/clusterState.ts";
import { located } from "../../gate/read/liveAccess.ts";
import { askDecision } from "../decide.ts";
import type { Dialogue } from "../terminal.ts";

/** Runs the checks of a preview, which change nothing. Returns true if the followers do not fit, and the user accepts one node. */
export async function acceptsOneNode(
  written: MigrationConfig,
  access: ClusterAccess,
  io: Dialogue,
): Promise<boolean> {
  const config = await located({ ...written, stage: "verify" }, access);
  const gate = evaluate({ ok: true, config }, config, await readClusterState(config, access));
  const decision = decisionsOf(gate).find(({ id }) => id === "one-node");
  return decision !== undefined && askDecision(decision, io);
}
