import { bodyOf, type Caller } from "./caller.ts";

/** Stands for the leader while the server is on its old store, which has none. */
export const OLD_SERVER = "the server on its old store";

/** A caller for the main Service that nothing else uses, so that it has a single connection. */
export type Connection = Pick<Caller, "call" | "disconnect">;

interface LeaderStatus {
  readonly ha_enabled: boolean;
  readonly is_self: boolean;
  readonly leader_address: string;
  readonly active_time: string;
}

/**
 * Returns the leader's address and the time at which it became active, so a server that leads again is a new leader.
 * Only the leader itself tells that time. If the connection does not lead to it, this closes the connection and
 * returns undefined.
 */
export async function reachLeader(server: Connection): Promise<string | undefined> {
  const status = bodyOf<LeaderStatus>(await server.call("GET", "/v1/sys/leader"));
  if (status.ha_enabled === false) return OLD_SERVER;
  if (status.is_self === true) return `${status.leader_address} since ${status.active_time}`;
  server.disconnect();
  return undefined;
}
