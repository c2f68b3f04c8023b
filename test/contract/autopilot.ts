// By default, autopilot gives a new member its vote after 10 to 20 s. These settings shorten that wait.
import assert from "node:assert/strict";
import type { RealBao } from "../support/realServer/realBao.ts";

/** Lines for the storage stanza, with which autopilot checks the members five times a second. */
export const QUICK_AUTOPILOT = 'autopilot_reconcile_interval = "400ms"\n autopilot_update_interval = "200ms"';

/** Sets how long a member must be healthy before autopilot gives it a vote. */
export async function promoteAfter(duration: string, leader: RealBao, token: string): Promise<void> {
  const call = { token, body: { server_stabilization_time: duration } };
  const { status } = await leader.bao.request("POST", "/v1/sys/storage/raft/autopilot/configuration", call);
  assert.equal(status, 204);
}
