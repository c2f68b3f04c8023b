// Controls when a new Raft member becomes a voter. Autopilot promotes every member that it has heard from for
// ten seconds, even if the member has died since. It skips node ids that were marked with
// `sys/storage/raft/demote`. Up to OpenBao 2.6.2, an id can be marked before its node joins. Later versions
// accept only the id of an existing member.
import { at, booleanAt, textsAt } from "../cluster/fields.ts";
import { mutatingOpenBao, type OpenBao, type OpenBaoReply } from "./openBaoClient.ts";
import { peerOf, record, unexpected, type RaftPeer } from "./openBaoStatus.ts";
import { bao as baoCommand, docsPath } from "../config/commands.ts";
import type { RemedyPart } from "../config/remedy.ts";
import type { Credential } from "./keys/concealed.ts";

/**
 * The API paths for demoting, promoting and removing a Raft member. The token needs the "update" capability
 * on each.
 */
export const VOTE_PATHS = ["demote", "promote", "remove-peer"].map((verb) => `sys/storage/raft/${verb}`);

const NO_MEMBER = "not found in raft configuration";

/** The paths of `VOTE_PATHS` that a token with these capabilities may not use. */
export function missingVotePaths(capabilitiesOn: (path: string) => readonly string[]): string[] {
  return VOTE_PATHS.filter((path) => !capabilitiesOn(path).some((one) => one === "root" || one === "update"));
}

export async function canControlVotes(bao: OpenBao, token: Credential): Promise<boolean> {
  const body = { paths: VOTE_PATHS };
  const reply = await bao.request("POST", "/v1/sys/capabilities-self", { token, body });
  if (reply.status !== 200) throw unexpected(bao, "the token's capabilities", reply);
  return missingVotePaths((path) => textsAt(reply.body, "data", path)).length === 0;
}

/**
 * Returns true if the server accepts promote and demote requests only for existing Raft members. It tests
 * this by promoting an id that no node has, which changes nothing.
 */
export async function marksOnlyMembers(bao: OpenBao, token: Credential): Promise<boolean> {
  const reply = await write(bao, token, "promote", "openbao-raft-migration-no-such-node");
  return textsAt(reply.body, "errors").some((one) => one.includes(NO_MEMBER));
}

/**
 * Marks a node as a non-voter, so that autopilot does not promote it.
 * @returns true if nothing was changed, because the node is already marked, or because it is not a member and
 * this server can mark only members
 */
export function markNonVoter(bao: OpenBao, token: Credential, nodeId: string): Promise<boolean> {
  return sendVoteChange(bao, token, "demote", nodeId, "already a non-voter");
}

/**
 * Removes a node's non-voter mark, so that autopilot can promote it.
 * @returns true if the node was not marked
 */
export function unmarkNonVoter(bao: OpenBao, token: Credential, nodeId: string): Promise<boolean> {
  return sendVoteChange(bao, token, "promote", nodeId, "not a non-voter");
}

/** Removes a node from the Raft cluster. The node cannot rejoin with its existing data. */
export async function removePeer(bao: OpenBao, token: Credential, nodeId: string): Promise<void> {
  const reply = await write(bao, token, "remove-peer", nodeId);
  if (reply.status >= 300) throw unexpected(bao, "remove-peer", reply);
}

/**
 * Returns autopilot's health verdict for each node id. A healthy member is in contact with the leader and has
 * caught up with its log. Returns undefined if autopilot is disabled.
 */
export async function memberHealth(
  bao: OpenBao,
  token: Credential,
): Promise<Map<string, boolean> | undefined> {
  const reply = await bao.request("GET", "/v1/sys/storage/raft/autopilot/state", { token });
  if (reply.status === 204 || reply.status === 404) return undefined;
  if (reply.status !== 200) throw unexpected(bao, "autopilot's state", reply);
  const servers = Object.entries(record(at(reply.body, "data", "servers")));
  return new Map(servers.map(([id, server]) => [id, booleanAt(server, "healthy") === true]));
}

/**
 * Sends a promote or demote request, and returns true if there was nothing to change. OpenBao answers HTTP
 * 500 both in that case and for a real failure, so only the error text distinguishes them.
 */
async function sendVoteChange(
  bao: OpenBao,
  token: Credential,
  verb: string,
  nodeId: string,
  unchangedErrorText: string,
): Promise<boolean> {
  const reply = await write(bao, token, verb, nodeId);
  if (reply.status < 300) return false;
  if (
    textsAt(reply.body, "errors").some((one) => one.includes(unchangedErrorText) || one.includes(NO_MEMBER))
  )
    return true;
  throw unexpected(bao, verb, reply);
}

function write(bao: OpenBao, token: Credential, verb: string, nodeId: string): Promise<OpenBaoReply> {
  const path = `/v1/sys/storage/raft/${verb}`;
  return mutatingOpenBao(`PUT ${path}`, () =>
    bao.request("PUT", path, { token, body: { server_id: nodeId } }),
  );
}

/** Lists how the voters of the Raft configuration differ from `pods`. */
export function voterProblems(peers: readonly RaftPeer[], pods: readonly string[]): string[] {
  const members = pods.map((pod) => peerOf(peers, pod));
  return [
    ...pods.filter((_, at) => members[at]?.voter !== true).map((pod) => `${pod} is not a voter`),
    ...peers
      .filter((one) => one.voter && !members.includes(one))
      .map(({ nodeId }) => `voter ${nodeId} has no pod`),
  ];
}

/** The remedy for a cluster that once had all its voters. Pulumi does not repeat the steps that added them. */
export function restoreVoters(): RemedyPart[] {
  return [
    `Make every server a voter again, as ${docsPath("troubleshooting.md#a-voter-is-missing")} describes. This lists the members:`,
    baoCommand("operator", "raft", "list-peers"),
  ];
}
