// Autopilot makes a voter of each member that it has heard from for ten seconds, even if that member has died since. It spares
// the ids that `sys/storage/raft/demote` has named. Up to OpenBao 2.6.2 an id can be named before its node joins. Later
// versions accept only the id of a member.
import { at, booleanAt, textsAt } from "../cluster/fields";
import { mutatingOpenBao, type OpenBao, type OpenBaoReply } from "./openBaoClient";
import { record, unexpected } from "./openBaoStatus";

/** A token needs "update" on each, to keep a follower from voting and to take it out. */
export const VOTE_PATHS = ["demote", "promote", "remove-peer"].map((verb) => `sys/storage/raft/${verb}`);

const NO_MEMBER = "not found in raft configuration";

/** The paths of `VOTE_PATHS` that a token with these capabilities may not use. */
export function missingVotePaths(held: (path: string) => readonly string[]): string[] {
  return VOTE_PATHS.filter((path) => !held(path).some((one) => one === "root" || one === "update"));
}

export async function mayHoldVotes(bao: OpenBao, token: string): Promise<boolean> {
  const body = { paths: VOTE_PATHS };
  const reply = await bao.request("POST", "/v1/sys/capabilities-self", { token, body });
  if (reply.status !== 200) throw unexpected(bao, "the token's capabilities", reply);
  return missingVotePaths((path) => textsAt(reply.body, "data", path)).length === 0;
}

/** Whether the server marks only members. It is asked to remove the mark of an id that no node has, which changes nothing. */
export async function marksOnlyMembers(bao: OpenBao, token: string): Promise<boolean> {
  const reply = await write(bao, token, "promote", "openbao-raft-migration-no-such-node");
  return textsAt(reply.body, "errors").some((one) => one.includes(NO_MEMBER));
}

/**
 * Keeps a node from voting.
 * @returns true if there was nothing to write: the mark is stored already, or the server cannot mark a node that is no member
 */
export function holdVote(bao: OpenBao, token: string, nodeId: string): Promise<boolean> {
  return wasSoAlready(bao, token, "demote", nodeId, "already a non-voter");
}

/** Lets autopilot make a voter of a node. @returns true if nothing held it */
export function releaseVote(bao: OpenBao, token: string, nodeId: string): Promise<boolean> {
  return wasSoAlready(bao, token, "promote", nodeId, "not a non-voter");
}

/** The node cannot come back with the data that it has. */
export async function removePeer(bao: OpenBao, token: string, nodeId: string): Promise<void> {
  const reply = await write(bao, token, "remove-peer", nodeId);
  if (reply.status >= 300) throw unexpected(bao, "remove-peer", reply);
}

/** By node id: whether the member is in touch with the leader and has its log. Undefined where autopilot is off. */
export async function memberHealth(bao: OpenBao, token: string): Promise<Map<string, boolean> | undefined> {
  const reply = await bao.request("GET", "/v1/sys/storage/raft/autopilot/state", { token });
  if (reply.status === 204 || reply.status === 404) return undefined;
  if (reply.status !== 200) throw unexpected(bao, "autopilot's state", reply);
  const servers = Object.entries(record(at(reply.body, "data", "servers")));
  return new Map(servers.map(([id, server]) => [id, booleanAt(server, "healthy") === true]));
}

/** OpenBao tells "nothing to do" from a failure by its words alone: both are HTTP 500. */
async function wasSoAlready(
  bao: OpenBao,
  token: string,
  verb: string,
  nodeId: string,
  words: string,
): Promise<boolean> {
  const reply = await write(bao, token, verb, nodeId);
  if (reply.status < 300) return false;
  if (textsAt(reply.body, "errors").some((one) => one.includes(words) || one.includes(NO_MEMBER)))
    return true;
  throw unexpected(bao, verb, reply);
}

function write(bao: OpenBao, token: string, verb: string, nodeId: string): Promise<OpenBaoReply> {
  const path = `/v1/sys/storage/raft/${verb}`;
  return mutatingOpenBao(`PUT ${path}`, () =>
    bao.request("PUT", path, { token, body: { server_id: nodeId } }),
  );
}
