import { setTimeout as delay } from "node:timers/promises";
import {
  isBusy,
  mutatingOpenBao,
  OpenBaoUnreachable,
  type OpenBao,
  type OpenBaoCall,
  type OpenBaoReply,
  type StatusClient,
} from "./openBaoClient.ts";
import { isMap } from "../cluster/fields.ts";
import { reveal, type Credential } from "./keys/concealed.ts";

/** The delay before retrying a node that responded with an error. */
const RETRY_DELAY_MS = 500;
/** The timeout for status requests. It is short because a node that was given a wrong key never responds. */
const STATUS_TIMEOUT_MS = 5_000;

export interface SealStatus {
  readonly initialized: boolean;
  readonly sealed: boolean;
  readonly storageType: string;
  readonly version: string;
  readonly type: string;
  /**
   * The number of key shares needed to unseal. With auto-unseal, this field and `shares` describe the
   * recovery keys.
   */
  readonly threshold: number;
  readonly shares: number;
  /** The number of key shares that a sealed server has received so far. */
  readonly progress: number;
  /** Present with auto-unseal. */
  readonly recoverySeal?: true;
  /**
   * Set during a seal migration, while a server with a new `seal` stanza waits for the keys of the previous
   * seal.
   */
  readonly migrating?: true;
  /**
   * Set while the store's seal type differs from the type that this server was started with. This happens
   * during a seal migration, in which the leader changes the seal for the whole cluster.
   */
  readonly betweenSeals?: true;
  readonly clusterId?: string;
}

export interface RaftPeer {
  readonly nodeId: string;
  readonly address: string;
  readonly leader: boolean;
  readonly voter: boolean;
}

/**
 * Reads the node's seal status.
 * @throws OpenBaoUnreachable
 * @throws UnexpectedReply if the response is not a seal status, which happens briefly while an OpenBao 2.6
 * node joins
 */
export async function sealStatus(bao: StatusClient): Promise<SealStatus> {
  const reply = await bao.request("GET", "/v1/sys/seal-status", { timeoutMs: STATUS_TIMEOUT_MS });
  const body = record(reply.body);
  const loaded = loadedSeal(reply);
  if (loaded !== undefined) return betweenSeals(loaded, await leaderReply(bao));
  if (
    reply.status !== 200 ||
    typeof body["initialized"] !== "boolean" ||
    typeof body["sealed"] !== "boolean"
  ) {
    throw new UnexpectedReply(
      `${bao.where}: seal-status answered HTTP ${reply.status}, expected 200 with "initialized" and "sealed"`,
      reply.status,
    );
  }
  return parseSealStatus(body);
}

/**
 * Recognises the error that OpenBao 2.5 and later return during a seal migration. A node whose seal differs
 * from the store's seal keeps serving requests, but answers sys/seal-status and sys/health with status 500.
 * On a node with a Shamir seal, the error text has "expected" in place of "loaded".
 * @returns the seal type that the node was started with, or undefined for any other response
 */
function loadedSeal({ status, body }: OpenBaoReply): string | undefined {
  const errors = record(body)["errors"];
  const errorText = status === 500 && Array.isArray(errors) ? String(errors[0]) : "";
  return /^barrier seal type of "[^"]+" does not match (?:loaded|expected) type of "([^"]+)"/.exec(
    errorText,
  )?.[1];
}

/**
 * Builds the seal status of a node that cannot report one, because its seal differs from the store's seal.
 * This only happens in a cluster of several nodes, so the storage must be Raft.
 */
function betweenSeals(type: string, leader: OpenBaoReply): SealStatus {
  const counts = { threshold: 0, shares: 0, progress: 0 };
  const sealed = leader.status !== 200;
  return {
    initialized: true,
    sealed,
    storageType: "raft",
    version: "unknown",
    type,
    ...counts,
    betweenSeals: true,
  };
}

function parseSealStatus(body: Readonly<Record<string, unknown>>): SealStatus {
  return {
    initialized: body["initialized"] === true,
    sealed: body["sealed"] === true,
    storageType: String(body["storage_type"] ?? "unknown"),
    version: String(body["version"] ?? "unknown"),
    type: String(body["type"] ?? "unknown"),
    threshold: Number(body["t"] ?? 0),
    shares: Number(body["n"] ?? 0),
    progress: Number(body["progress"] ?? 0),
    ...(body["recovery_seal"] === true && { recoverySeal: true }),
    ...(body["migration"] === true && { migrating: true }),
    ...(typeof body["cluster_id"] === "string" && { clusterId: body["cluster_id"] }),
  };
}

/** Reads the seal status, but returns undefined if the node is unreachable. Intended for polling. */
export async function sealStatusIfUp(bao: OpenBao): Promise<SealStatus | undefined> {
  try {
    return await sealStatus(bao);
  } catch (error) {
    if (error instanceof OpenBaoUnreachable) return undefined;
    throw error;
  }
}

/**
 * Reads the seal status, or returns undefined if nothing is listening. A server that accepts the connection
 * but does not respond is busy loading its store, for example while the user's hook unseals it. Such a server
 * must not be mistaken for a stopped one, so the request is retried for `seconds` (I3).
 * @param onBusy called before each retry
 */
export async function settledStatus(
  bao: OpenBao,
  seconds: number,
  onBusy: () => void = () => undefined,
): Promise<SealStatus | undefined> {
  const end = performance.now() + seconds * 1000;
  for (;;) {
    try {
      return await sealStatus(bao);
    } catch (error) {
      const late = performance.now() > end;
      if (error instanceof OpenBaoUnreachable) {
        if (!isBusy(error) || late) return undefined;
      } else {
        // OpenBao 2.6 answers 500 after it is unsealed, until it has received the cluster information.
        if (late || !(error instanceof UnexpectedReply) || error.status < 500) throw error;
        await delay(RETRY_DELAY_MS);
      }
      onBusy();
    }
  }
}

/**
 * Returns the HTTP status of sys/health: 200 active, 429 standby, 503 sealed, 501 uninitialised. Returns 0 if
 * the node is unreachable.
 */
export async function health(bao: OpenBao): Promise<number> {
  try {
    const { status } = await bao.request("GET", "/v1/sys/health", { timeoutMs: STATUS_TIMEOUT_MS });
    return status === 500 ? await failedHealth(bao) : status;
  } catch (error) {
    if (error instanceof OpenBaoUnreachable) return 0;
    throw error;
  }
}

/**
 * Works out the health status after sys/health has answered 500. Only sys/seal-status reveals whether the
 * cause is a seal migration.
 */
async function failedHealth(bao: OpenBao): Promise<number> {
  try {
    const { betweenSeals: isBetween, sealed } = await sealStatus(bao);
    if (isBetween !== true) return 500;
    if (sealed) return 503;
    return (await isLeader(bao)) ? 200 : 429;
  } catch (error) {
    if (error instanceof UnexpectedReply) return 500;
    throw error;
  }
}

/**
 * Returns true only if the node reports that it is the leader itself. The leader_address that other nodes
 * report can be stale.
 */
export async function isLeader(bao: OpenBao): Promise<boolean> {
  const reply = await leaderReply(bao);
  return reply.status === 200 && record(reply.body)["is_self"] === true;
}

/** The last index of the Raft log that the node has applied to its store; undefined while it is sealed. */
export async function appliedIndex(bao: OpenBao): Promise<number | undefined> {
  const reply = await leaderReply(bao);
  if (reply.status === 503) return undefined;
  if (reply.status !== 200) throw unexpected(bao, "the node's applied Raft index", reply);
  // OpenBao omits the field when it is 0.
  return Number(record(reply.body)["raft_applied_index"] ?? 0);
}

function leaderReply(bao: StatusClient): Promise<OpenBaoReply> {
  return bao.request("GET", "/v1/sys/leader", { timeoutMs: STATUS_TIMEOUT_MS });
}

/**
 * Returns the Raft members as this node knows them.
 * @throws Error if the node does not return its Raft configuration
 */
export async function raftPeers(bao: OpenBao, token: Credential): Promise<RaftPeer[]> {
  const reply = await bao.request("GET", "/v1/sys/storage/raft/configuration", { token });
  if (reply.status !== 200) throw unexpected(bao, "the Raft configuration", reply);
  const config = record(record(record(reply.body)["data"])["config"]);
  const servers = Array.isArray(config["servers"]) ? config["servers"] : [];
  return servers.map(record).map((server) => ({
    nodeId: String(server["node_id"]),
    address: String(server["address"]),
    leader: server["leader"] === true,
    voter: server["voter"] === true,
  }));
}

/**
 * Finds the Raft member that runs in a pod. The node id equals the pod name only with the chart's `setNodeId:
 * true`. By default each node has a random id, and is then identified by its address.
 */
export function peerOf(peers: readonly RaftPeer[], pod: string): RaftPeer | undefined {
  return peers.find(({ nodeId }) => nodeId === pod) ?? peers.find((peer) => isAt(peer, pod));
}

/** Returns true if the host name in the member's Raft address is the name of this pod. */
export function isAt({ address }: RaftPeer, pod: string): boolean {
  return address.split(/[.:]/)[0] === pod;
}

/**
 * Asks OpenBao about a token. OpenBao's response repeats the token, so the returned body has only the token's
 * `ttl` and `policies`, and any errors.
 */
export async function lookUpToken(
  bao: OpenBao,
  call: Pick<OpenBaoCall, "token" | "timeoutMs">,
): Promise<OpenBaoReply> {
  const { status, body } = await bao.request("GET", "/v1/auth/token/lookup-self", call);
  const { errors, data } = record(body);
  const { ttl, policies } = record(data);
  return { status, body: { errors, data: { ttl, policies } } };
}

/**
 * Submits one unseal key share.
 * @param migrate true if the share is submitted for a migration to another seal
 * @returns the resulting seal status. The server may still report "sealed" for a moment after the last share.
 * @throws UnexpectedReply for a wrong key, with OpenBao's error text
 */
export async function unseal(bao: OpenBao, key: Credential, migrate = false): Promise<SealStatus> {
  const body = { key: reveal(key), ...(migrate && { migrate }) };
  const reply = await mutatingOpenBao("PUT /v1/sys/unseal", () =>
    bao.request("PUT", "/v1/sys/unseal", { body, timeoutMs: 30_000 }),
  );
  if (reply.status !== 200) throw unexpected(bao, "unseal", reply);
  return parseSealStatus(record(reply.body));
}

export function isUnsealPath(path: string): boolean {
  return path === "/v1/sys/unseal";
}

/**
 * Thrown when OpenBao sends an unexpected response. The message includes OpenBao's own error texts, which
 * contain no secret.
 */
export class UnexpectedReply extends Error {
  override readonly name = "UnexpectedReply";
  readonly status: number;
  constructor(message: string, status: number) {
    super(message);
    this.status = status;
  }
}

export function unexpected(bao: OpenBao, what: string, reply: OpenBaoReply): UnexpectedReply {
  const errors = record(reply.body)["errors"];
  const text = Array.isArray(errors) ? errors.map(String).join("; ").slice(0, 500) : "no error text";
  return new UnexpectedReply(`${bao.where}: ${what}: HTTP ${reply.status}: ${text}`, reply.status);
}

/** Returns the JSON value if it is an object, and an empty object otherwise. */
export function record(value: unknown): Record<string, unknown> {
  return isMap(value) ? value : {};
}
