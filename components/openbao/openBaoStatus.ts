import { setTimeout as delay } from "node:timers/promises";
import type { KubeClient } from "../cluster/kubeClient";
import {
  isBusy,
  openBaoOver,
  mutatingOpenBao,
  OpenBaoUnreachable,
  type OpenBao,
  type OpenBaoReply,
  type StreamingOpenBao,
} from "./openBaoClient";
import { podAgent } from "../cluster/podSocket";
import { podTrust, type TrustedServer } from "./podTrust";
import { isMap } from "../cluster/fields";

const API_PORT = 8200;
/** Pause before a node is asked again that has answered with an error. */
const FAILED_MS = 500;
/** Short, because a node that holds a wrong key answers no call. */
const STATUS_TIMEOUT_MS = 5_000;

export interface SealStatus {
  readonly initialized: boolean;
  readonly sealed: boolean;
  readonly storageType: string;
  readonly version: string;
  readonly type: string;
  /** Of auto-unseal they are those of the recovery keys. */
  readonly threshold: number;
  readonly shares: number;
  /** Key shares that a sealed server has been given. */
  readonly progress: number;
  /** Present with auto-unseal. */
  readonly recoverySeal?: true;
  /** Present while a server with a new `seal` stanza waits for what opened the store until then. */
  readonly migrating?: true;
  /** Present while the store has another seal than this server was started with: the leader changes it for all. */
  readonly betweenSeals?: true;
  readonly clusterId?: string;
}

export interface RaftPeer {
  readonly nodeId: string;
  readonly address: string;
  readonly leader: boolean;
  readonly voter: boolean;
}

/** OpenBao in one pod, by name, over a port-forward; with TLS where the config says how it is trusted. */
export function openBaoInPod(
  kube: KubeClient,
  server: TrustedServer,
  pod: string,
  port = API_PORT,
): StreamingOpenBao {
  const trust = podTrust(kube, server, pod);
  return openBaoOver(podAgent(kube.config, server.namespace, pod, port, trust), pod);
}

/** @throws OpenBaoUnreachable; UnexpectedReply when the answer is not a seal status, as for a moment while 2.6 joins. */
export async function sealStatus(bao: OpenBao): Promise<SealStatus> {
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
  return statusOf(body);
}

/**
 * While a cluster changes its seal, a node with another one than the store has serves, and answers 500 to sys/seal-status and
 * sys/health (2.5 and later). A node with a Shamir seal says "expected" for "loaded".
 * @returns the type that it was started with; undefined for any other reply
 */
function loadedSeal({ status, body }: OpenBaoReply): string | undefined {
  const errors = record(body)["errors"];
  const said = status === 500 && Array.isArray(errors) ? String(errors[0]) : "";
  return /^barrier seal type of "[^"]+" does not match (?:loaded|expected) type of "([^"]+)"/.exec(said)?.[1];
}

/** What such a node does not say itself. Only one of several is ever in between, and these are on Raft. */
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

function statusOf(body: Readonly<Record<string, unknown>>): SealStatus {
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

/** Like sealStatus, with undefined while the node gives no answer; for waiting. */
export async function sealStatusIfUp(bao: OpenBao): Promise<SealStatus | undefined> {
  try {
    return await sealStatus(bao);
  } catch (error) {
    if (error instanceof OpenBaoUnreachable) return undefined;
    throw error;
  }
}

/**
 * The seal status, or undefined when nothing listens. A server that takes the connection and is silent is opening its
 * store (seen while the user's hook unseals): it is asked again for `seconds`, since silence is not absence (I3).
 * @param onBusy called each time that it was silent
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
        // 2.6 answers 500 between its unsealing and the cluster's first information.
        if (late || !(error instanceof UnexpectedReply) || error.status < 500) throw error;
        await delay(FAILED_MS);
      }
      onBusy();
    }
  }
}

/** HTTP status of sys/health: 200 active, 429 standby, 503 sealed, 501 uninitialised; 0 no answer. */
export async function health(bao: OpenBao): Promise<number> {
  try {
    const { status } = await bao.request("GET", "/v1/sys/health", { timeoutMs: STATUS_TIMEOUT_MS });
    return status === 500 ? await failedHealth(bao) : status;
  } catch (error) {
    if (error instanceof OpenBaoUnreachable) return 0;
    throw error;
  }
}

/** sys/health does not say why it fails: sys/seal-status does. */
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

/** True only for a node that says it is the leader itself: leader_address of others can be stale. */
export async function isLeader(bao: OpenBao): Promise<boolean> {
  const reply = await leaderReply(bao);
  return reply.status === 200 && record(reply.body)["is_self"] === true;
}

/** The last index of the Raft log that the node has applied to its store; undefined while it is sealed. */
export async function appliedIndex(bao: OpenBao): Promise<number | undefined> {
  const reply = await leaderReply(bao);
  if (reply.status === 503) return undefined;
  if (reply.status !== 200) throw unexpected(bao, "its Raft index", reply);
  // OpenBao omits the field when it is 0.
  return Number(record(reply.body)["raft_applied_index"] ?? 0);
}

function leaderReply(bao: OpenBao): Promise<OpenBaoReply> {
  return bao.request("GET", "/v1/sys/leader", { timeoutMs: STATUS_TIMEOUT_MS });
}

/** The Raft members as this node knows them. @throws Error when the node does not say. */
export async function raftPeers(bao: OpenBao, token: string): Promise<RaftPeer[]> {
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
 * The Raft member that runs in a pod. Its id is the pod's name only with the chart's `setNodeId: true`; by its default each
 * node keeps a random one, and the address tells whose it is.
 */
export function peerOf(peers: readonly RaftPeer[], pod: string): RaftPeer | undefined {
  return peers.find(({ nodeId }) => nodeId === pod) ?? peers.find((peer) => isAt(peer, pod));
}

/** True for a member under the pod's own name, as the followers call it. */
export function isAt({ address }: RaftPeer, pod: string): boolean {
  return address.split(/[.:]/)[0] === pod;
}

/**
 * Gives one key share. @param migrate the server goes over to another seal with it. @returns the status after it: the server may be sealed for another moment though the share opens it
 * @throws UnexpectedReply for a wrong key, with OpenBao's own words
 */
export async function unseal(bao: OpenBao, key: string, migrate = false): Promise<SealStatus> {
  const reply = await mutatingOpenBao("PUT /v1/sys/unseal", () =>
    bao.request("PUT", "/v1/sys/unseal", { body: { key, ...(migrate && { migrate }) }, timeoutMs: 30_000 }),
  );
  if (reply.status !== 200) throw unexpected(bao, "unseal", reply);
  return statusOf(record(reply.body));
}

/** OpenBao answered, and not as expected. The message has its own error texts, which hold no secret. */
export class UnexpectedReply extends Error {
  override readonly name = "UnexpectedReply";
  constructor(
    message: string,
    readonly status: number,
  ) {
    super(message);
  }
}

export function unexpected(bao: OpenBao, what: string, reply: OpenBaoReply): UnexpectedReply {
  const errors = record(reply.body)["errors"];
  const text = Array.isArray(errors) ? errors.map(String).join("; ").slice(0, 500) : "no error text";
  return new UnexpectedReply(`${bao.where}: ${what}: HTTP ${reply.status}: ${text}`, reply.status);
}

/** Narrow an unknown JSON value to an object, an empty one when it is none. */
export function record(value: unknown): Record<string, unknown> {
  return isMap(value) ? value : {};
}
