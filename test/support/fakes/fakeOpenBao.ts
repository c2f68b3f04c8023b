import {
  OpenBaoUnreachable,
  type OpenBao,
  type OpenBaoCall,
  type OpenBaoReply,
} from "../../../components/openbao/openBaoClient.ts";
import { OPENBAO_2_7 } from "../fixtures/openBao27.ts";
import { reveal } from "../../../components/openbao/keys/concealed.ts";

export interface FakePeer {
  readonly node_id: string;
  readonly address: string;
  readonly leader: boolean;
  readonly voter: boolean;
}

/** The Raft member of that pod: a voter, and the leader if it is openbao-0. */
export function peer(ordinal: number, more: Partial<FakePeer> = {}): FakePeer {
  const name = `openbao-${ordinal}`;
  return {
    node_id: name,
    address: `${name}.openbao-internal:8201`,
    leader: ordinal === 0,
    voter: true,
    ...more,
  };
}

/** The state from which a fake server answers. Tests change it directly. */
export interface FakeServer {
  /** If false, every request fails as if the connection were refused. */
  up: boolean;
  /** Every request fails with this cause. @default none */
  failure?: Error;
  seal: Record<string, unknown>;
  health: number;
  isLeader: boolean;
  /** The address of the node that it takes for the leader. @default it is not reported */
  leaderAddress?: string;
  /** As a standby, it answers reads itself. @default false */
  answersReads?: boolean;
  /** The last Raft index that it has applied. @default 1 */
  applied?: number;
  /** The last index of its Raft log. @default it is not reported */
  lastIndex?: number;
  peers?: FakePeer[];
  /** The ids of the nodes that autopilot may not promote to voters. @default autopilot is off */
  held?: Set<string>;
  /** It refuses to demote or promote a node that is no member, as OpenBao 2.7 does. @default false */
  marksOnlyMembers?: boolean;
  /** Node ids that autopilot knows, and whether it calls each healthy. @default all peers are healthy */
  healthy?: Record<string, boolean>;
  capabilities: string[] | Record<string, string[]>;
  /**
   * The token's remaining seconds, or "forbidden" if it may not call lookup-self. @default it never expires
   */
  ttl?: number | "forbidden";
  /** The names in the server's certificate. @default it has no TLS */
  certificateNames?: string;
  /** The number of leases of the mount database/. @default none */
  leases?: number;
  /** The data of further replies, by method and path, in the root namespace. @default none */
  data?: Record<string, object>;
  /** Is called when the server stores a wrapped response. */
  onWrappedResponse?: () => void;
  /** The only valid token. Any other gets 403. */
  token: string;
}

export function fakeServer(storageType: "file" | "raft", token: string): FakeServer {
  return {
    up: true,
    seal: {
      type: "shamir",
      initialized: true,
      sealed: false,
      t: 1,
      n: 1,
      version: "2.4.0",
      storage_type: storageType,
      cluster_id: "5b1f6a0e-0000-4000-8000-000000000001",
    },
    health: 200,
    isLeader: storageType === "raft",
    capabilities: ["root"],
    token,
  };
}

/** Answers the gate's requests from the state in `server`, and records them as "METHOD path". */
export class FakeOpenBao implements OpenBao {
  readonly requests: string[] = [];
  closed = false;
  readonly where: string;
  private readonly server: FakeServer;

  constructor(where: string, server: FakeServer) {
    this.where = where;
    this.server = server;
  }

  async request(method: string, path: string, call: OpenBaoCall = {}): Promise<OpenBaoReply> {
    this.requests.push(`${method} ${path}`);
    const { server } = this;
    if (server.failure) throw new OpenBaoUnreachable(server.failure.message, { cause: server.failure });
    if (!server.up) throw new OpenBaoUnreachable(`${this.where}: ${method} ${path}: connection refused`);
    if (path === "/v1/sys/internal/ui/mounts" && call.token === undefined) {
      const isLocal = server.isLeader || server.answersReads === true;
      return { status: isLocal || call.noForwarding !== true ? 200 : 307, body: {} };
    }
    const needsToken = !/\/sys\/(seal-status|health|leader)$/.test(path);
    if (needsToken && reveal(call.token) !== server.token)
      return { status: 403, body: { errors: ["permission denied"] } };
    if (call.wrapSeconds !== undefined) server.onWrappedResponse?.();
    const { server_id: id = "" } = (call.body ?? {}) as { server_id?: string };
    const data = call.namespace ? undefined : server.data?.[`${method} ${path}`];
    if (data !== undefined) return { status: 200, body: { data } };
    const isMember = server.peers?.some((one) => one.node_id === id) === true;
    if (/\/raft\/(demote|promote)$/.test(path) && server.marksOnlyMembers === true && !isMember)
      return OPENBAO_2_7.noMember(id);
    switch (path) {
      case "/v1/sys/seal-status":
        return { status: 200, body: server.seal };
      case "/v1/sys/health":
        return {
          status: server.health,
          body: {},
          ...(server.certificateNames !== undefined && { certificateNames: server.certificateNames }),
        };
      case "/v1/sys/leader":
        return {
          status: 200,
          body: {
            is_self: server.isLeader,
            raft_applied_index: server.applied ?? 1,
            raft_committed_index: server.lastIndex,
            leader_address: server.leaderAddress,
          },
        };
      case "/v1/sys/storage/raft/configuration":
        return server.peers === undefined
          ? { status: 404, body: { errors: ["unsupported path"] } }
          : { status: 200, body: { data: { config: { servers: server.peers } } } };
      case "/v1/sys/storage/raft/autopilot/state": {
        if (server.held === undefined) return { status: 204, body: undefined };
        const known =
          server.healthy ?? Object.fromEntries((server.peers ?? []).map((one) => [one.node_id, true]));
        const servers = Object.fromEntries(Object.entries(known).map(([id, healthy]) => [id, { healthy }]));
        return { status: 200, body: { data: { servers } } };
      }
      case "/v1/sys/storage/raft/demote":
        if (server.held?.has(id) === true)
          return { status: 500, body: { errors: ["server is already a non-voter"] } };
        server.held?.add(id);
        return { status: 204, body: undefined };
      case "/v1/sys/storage/raft/promote":
        return server.held?.delete(id) === true
          ? { status: 204, body: undefined }
          : { status: 500, body: { errors: ["server is not a non-voter"] } };
      case "/v1/sys/storage/raft/remove-peer":
        server.peers = (server.peers ?? []).filter((one) => one.node_id !== id);
        return { status: 204, body: undefined };
      case "/v1/auth/token/lookup-self":
        return server.ttl === "forbidden"
          ? { status: 403, body: { errors: ["permission denied"] } }
          : { status: 200, body: { data: { ttl: server.ttl ?? 0 } } };
      case "/v1/sys/capabilities-self": {
        const paths = (call.body as { paths: string[] }).paths;
        const of = (one: string) =>
          Array.isArray(server.capabilities) ? server.capabilities : (server.capabilities[one] ?? []);
        return { status: 200, body: { data: Object.fromEntries(paths.map((one) => [one, of(one)])) } };
      }
      case "/v1/sys/audit":
      case "/v1/sys/auth":
        return { status: 200, body: { data: {} } };
      case "/v1/sys/mounts":
        return { status: 200, body: { data: { "database/": {} } } };
      case "/v1/sys/leases/lookup/database/":
        return {
          status: 200,
          body: { data: { keys: Array.from({ length: server.leases ?? 0 }, (_, n) => `lease-${n}`) } },
        };
      default:
        return { status: 404, body: { errors: [] } };
    }
  }

  close(): void {
    this.closed = true;
  }
}

type Reply = OpenBaoReply | Promise<OpenBaoReply> | undefined | void;

/**
 * Returns the context's servers, with `answer` in front of each. If it returns nothing, the server answers.
 */
export function intercepted(
  context: { bao(pod: string): OpenBao },
  answer: (asked: { pod: string; method: string; path: string; call?: OpenBaoCall | undefined }) => Reply,
): (pod: string) => OpenBao {
  return (pod) => {
    const server = context.bao(pod);
    const request: OpenBao["request"] = async (method, path, call) =>
      answer({ pod, method, path, call }) ?? server.request(method, path, call);
    return { where: pod, request, close: () => server.close() };
  };
}
