import { GENERATE_ROOT, ROTATE, SNAPSHOT } from "../../../openbao/hardenNeeds.ts";
import type { OpenBao, StatusClient } from "../../../openbao/openBaoClient.ts";
import {
  lookUpToken,
  raftPeers,
  sealStatus,
  type RaftPeer,
  type SealStatus,
} from "../../../openbao/openBaoStatus.ts";
import { hasStandbyReads } from "../../../openbao/config/standbyReads.ts";
import { VOTE_PATHS } from "../../../openbao/raftVotes.ts";
import { closedNamespaces, type ClosedNamespace } from "../../../openbao/namespaces.ts";
import { readAuditLogs, type AuditLog } from "../../../openbao/neededFiles.ts";
import { mountsOfCopy } from "../../../openbao/passiveEngines.ts";
import { RAW_STORAGE } from "../../../openbao/storageEntries/openEntries.ts";
import { booleanAt, numberAt, textAt, textsAt } from "../../../cluster/fields.ts";
import { known, notKnown, observe, valueOr, type Observed } from "../observed.ts";
import type { Credential } from "../../../openbao/keys/concealed.ts";

/** The status that one OpenBao node reports without a token. */
export interface NodeStatus {
  readonly seal: SealStatus;
  /** The HTTP status of sys/health: 200 active, 429 standby, 503 sealed, 501 uninitialised. */
  readonly health: number;
  readonly isLeader: boolean;
  /** The last Raft index that the node has applied, and the last in its log. A sealed node reveals neither. */
  readonly raftIndex?: { readonly applied: number; readonly last: number };
  /** The API address of the node that this one takes for the leader. A standby that knows none answers clients with 500. */
  readonly leaderAddress?: string | undefined;
  /** Present for a standby that answers reads itself, instead of forwarding them to the leader. */
  readonly answersReads?: true;
  /**
   * The subject alternative names in the server's certificate, in the format of Node.js. Absent without TLS.
   */
  readonly certificateNames?: string;
}

/** The facts that are read from OpenBao with the configured token. None of them is a secret. */
export interface TokenView {
  /** True if OpenBao does not accept the token at all, whatever its policies allow. */
  readonly isRejected: boolean;
  readonly peers: Observed<readonly RaftPeer[]>;
  /** The token's capabilities on each path that this program uses. A path that is absent was not queried. */
  readonly capabilities: Observed<Readonly<Record<string, readonly string[]>>>;
  /** The token's remaining lifetime in seconds. 0 means that the token never expires. */
  readonly ttlSeconds: Observed<number>;
  /** The files of the audit devices. Undefined if the token may not read them. */
  readonly auditLogs: Observed<readonly AuditLog[] | undefined>;
  readonly closedNamespaces: Observed<readonly ClosedNamespace[]>;
  /**
   * The types of the OpenBao mounts that may change external systems on their own. Read only if the migration method
   * starts a temporary server on a complete copy of the data, where those mounts would run, too.
   */
  readonly actingMounts: Observed<readonly string[]>;
}

/**
 * The maximum length of the list of certificate names, in characters. A certificate for many servers has a
 * long list.
 */
const MAX_NAMES = 20_000;

/**
 * The API path that seals a server. The trial migration seals its test server, which runs on a copy of the
 * data, between two starts. The real server is never sealed this way.
 */
export const SEAL_PATH = "sys/seal";

/** The OpenBao paths that the later stages use, with the capabilities that the token needs on each. */
export const TOKEN_PATHS: Readonly<Record<string, readonly string[]>> = {
  "sys/mounts": ["read"],
  "sys/auth": ["read"],
  "sys/audit": ["read", "sudo"],
  "sys/policies/acl": ["list"],
  "auth/token/accessors/": ["list", "sudo"],
  "sys/leases/lookup/auth/token/": ["list", "sudo"],
  "sys/storage/raft/configuration": ["read"],
  "sys/step-down": ["update", "sudo"],
  [SEAL_PATH]: ["update", "sudo"],
  [RAW_STORAGE.path]: RAW_STORAGE.capabilities,
};

/**
 * A path that is used to test for root permissions. Step harden-shares needs them to create a token with
 * which key holders check their shares.
 */
export const SHARES_PATH = "sys/policies/acl/check-key-share";

export async function nodeStatus(bao: StatusClient): Promise<NodeStatus> {
  const [seal, health, leader] = await Promise.all([
    sealStatus(bao),
    bao.request("GET", "/v1/sys/health"),
    bao.request("GET", "/v1/sys/leader"),
  ]);
  const mayAnswerReads = health.status === 429 && hasStandbyReads(seal.version);
  const applied = numberAt(leader.body, "raft_applied_index");
  // Despite its name, this field is the end of the node's log.
  const last = numberAt(leader.body, "raft_committed_index");
  return {
    seal: truncateFields(seal),
    health: numberAt(health, "status") ?? 0,
    isLeader: leader.status === 200 && booleanAt(leader.body, "is_self") === true,
    ...(applied !== undefined && last !== undefined && { raftIndex: { applied, last } }),
    leaderAddress: textAt(leader.body, "leader_address"),
    ...(mayAnswerReads && (await answersReads(bao)) && { answersReads: true }),
    ...(health.certificateNames !== undefined && {
      certificateNames: health.certificateNames.slice(0, MAX_NAMES),
    }),
  };
}

/**
 * Asks a standby for something that needs no token, and forbids it to forward the request. A standby that does not
 * answer reads itself responds with a redirect.
 */
async function answersReads(bao: StatusClient): Promise<boolean> {
  return (await bao.request("GET", "/v1/sys/internal/ui/mounts", { noForwarding: true })).status === 200;
}

export async function tokenView(
  bao: OpenBao,
  token: Credential,
  timeoutMs: number,
  servesWholeCopy = false,
): Promise<TokenView> {
  const granted = capabilitiesOf(bao, token, timeoutMs);
  const [rejected, peers, capabilities, ttlSeconds, closed, auditLogs, actingMounts] = await Promise.all([
    observe(
      "the token's validity",
      timeoutMs,
      async () => (await granted) === undefined && isRejected(bao, token, timeoutMs),
    ),
    observe("the Raft configuration", timeoutMs, () => raftPeers(bao, token)),
    observe(
      "the token's capabilities",
      timeoutMs,
      async () => (await granted) ?? Object.fromEntries(QUERIED_PATHS.map((path) => [path, []])),
    ),
    observe("the token's time to live", timeoutMs, () => ttlOf(bao, token, timeoutMs)),
    observe("OpenBao's namespaces", timeoutMs, () => closedNamespaces(bao, token)),
    observe("OpenBao's audit devices", timeoutMs, () => readAuditLogs(bao, token)),
    servesWholeCopy
      ? observe("OpenBao's mounts", timeoutMs, async () => (await mountsOfCopy(bao, token)).acting)
      : notKnown("not asked"),
  ]);
  return {
    isRejected: valueOr(rejected, false),
    peers,
    capabilities,
    ttlSeconds: ttlSeconds.known ? ttlSeconds.value : ttlSeconds,
    closedNamespaces: closed,
    auditLogs,
    actingMounts,
  };
}

/**
 * Reads the token's remaining lifetime. A valid token without the policy "default" may not be allowed to look
 * itself up, so HTTP 403 is reported as "forbidden".
 */
async function ttlOf(bao: OpenBao, token: Credential, timeoutMs: number): Promise<Observed<number>> {
  const { status, body } = await lookUpToken(bao, { token, timeoutMs });
  const ttl = numberAt(body, "data", "ttl");
  return status === 200 && ttl !== undefined
    ? known(ttl)
    : notKnown(`lookup-self answered HTTP ${status}`, status === 403 ? "forbidden" : "other");
}

/** OpenBao answers this path for every valid token, even for one without a policy. */
async function isRejected(bao: OpenBao, token: Credential, timeoutMs: number): Promise<boolean> {
  return (await bao.request("GET", "/v1/sys/internal/ui/mounts", { token, timeoutMs })).status === 403;
}

const QUERIED_PATHS: readonly string[] = [
  ...Object.keys(TOKEN_PATHS),
  SHARES_PATH,
  ROTATE.path,
  GENERATE_ROOT.path,
  SNAPSHOT.path,
  ...VOTE_PATHS,
];

/** Returns undefined if the token is not valid, or may not query its own capabilities. */
async function capabilitiesOf(bao: OpenBao, token: Credential, timeoutMs: number) {
  const paths = QUERIED_PATHS;
  const reply = await bao.request("POST", "/v1/sys/capabilities-self", { token, body: { paths }, timeoutMs });
  if (reply.status === 403) return undefined;
  if (reply.status !== 200) throw new Error("unexpected status");
  return Object.fromEntries(paths.map((path) => [path, textsAt(reply.body, "data", path)]));
}

/** Truncates the text fields of a seal status, so that a hostile server cannot flood the output. */
function truncateFields(seal: SealStatus): SealStatus {
  return {
    ...seal,
    storageType: seal.storageType.slice(0, 100),
    version: seal.version.slice(0, 100),
    type: seal.type.slice(0, 100),
    ...(seal.clusterId !== undefined && { clusterId: seal.clusterId.slice(0, 100) }),
  };
}
