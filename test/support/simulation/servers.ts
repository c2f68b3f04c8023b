// A model of the OpenBao processes, of their Raft cluster, and of a client that keeps writing.
import { gunzipSync } from "node:zlib";
import type {
  OpenBaoCall,
  OpenBaoReply,
  StreamingOpenBao,
} from "../../../components/openbao/openBaoClient.ts";
import { FakeOpenBao, fakeServer, peer } from "../fakes/fakeOpenBao.ts";
import { modelContent, ModelOpenBao } from "../fakes/modelOpenBao.ts";
import { ROOT_TOKEN } from "../fixtures/gateFixture.ts";
import { packed, snapshotParts } from "../fixtures/snapshotFile.ts";
import type { Store } from "./volume.ts";
import { PEBBLEDB_VERSION } from "../../../rehearsal/objects/names.ts";

export interface Server {
  readonly storage: "file" | "raft";
  /** Undefined if the server is not initialised. */
  readonly store: Store | undefined;
  sealed: boolean;
  /** True if its config has service registration, with which it labels its own pod. */
  readonly labelsItself?: boolean;
  /** True if its Raft store does not know its id. Such a server never becomes active. */
  readonly isStranger?: boolean;
  /** Only a Job's test server has this. It is called when the server is sealed, which ends it. */
  readonly onSealed?: () => void;
}

const ABOUT_NODE =
  /^\/v1\/(sys\/(seal-status|health|leader|storage|capabilities-self|internal)|auth\/token\/lookup-self)/;
/** It has one entry. It is not compressed, because the simulated clock would not wait for zlib's threads. */
const SNAPSHOT = gunzipSync(packed(snapshotParts(Buffer.from("\x08\x0a\x06core/a"))));

export class Servers {
  readonly running = new Map<string, Server>();
  /** The storage that has acknowledged each of the client's writes. */
  readonly acknowledged: Server["storage"][] = [];
  onUnsealed: (pod: string) => void = () => undefined;
  /** Is called when another server may have become the active one. */
  onChange: () => void = () => undefined;
  /** True if a test server refuses the config that the chart has rendered. */
  rejectsConfig = false;
  private readonly members = new Set(["openbao-0"]);
  private readonly nonVoters = new Set<string>();
  private readonly content = new ModelOpenBao({ ...modelContent(), hasPlugin: false });
  private leader = "openbao-0";
  private readonly hasAutoUnseal: boolean;

  /** True if the old store, which is "file" in this model, is a PebbleDB store. */
  readonly onPebbleDb: boolean;

  constructor(hasAutoUnseal: boolean, onPebbleDb: boolean) {
    this.onPebbleDb = onPebbleDb;
    this.hasAutoUnseal = hasAutoUnseal;
  }

  start(pod: string, server: Omit<Server, "sealed">): void {
    this.running.set(pod, { ...server, sealed: true });
    if (pod === "openbao-0") Object.assign(server.store ?? {}, { isOpen: true, wasOpened: true });
    if (this.hasAutoUnseal) this.unseal(pod);
    this.onChange();
  }

  stop(pod: string): void {
    this.write();
    if (pod === "openbao-0") Object.assign(this.running.get(pod)?.store ?? {}, { isOpen: false });
    this.running.delete(pod);
    this.onChange();
  }

  unseal(pod: string): void {
    const server = this.running.get(pod);
    if (server?.store === undefined) return;
    server.sealed = false;
    if (server.storage === "raft" && !server.onSealed) this.members.add(pod);
    if (!server.onSealed) this.onUnsealed(pod);
    this.onChange();
    this.write();
  }

  /** Returns the server that answers clients, if there is one. */
  active(): Server | undefined {
    const first = this.running.get("openbao-0");
    if (first?.storage === "file" && !first.sealed) return first;
    const voters = [...this.members].filter((pod) => !this.nonVoters.has(pod));
    const present = voters.filter((pod) => this.isUnsealed(pod));
    if (2 * present.length <= voters.length) return undefined;
    if (!present.includes(this.leader)) this.leader = present[0]!;
    return this.running.get(this.leader);
  }

  sealedVoters(): string[] {
    const isSealedVoter = (pod: string) => !this.nonVoters.has(pod) && this.running.get(pod)?.sealed === true;
    return [...this.members].filter(isSealedVoter);
  }

  /** Returns true if this server answers a client's request, or forwards it to the active one. */
  isServing(pod: string): boolean {
    return this.isUnsealed(pod) && this.members.has(pod) && this.active() !== undefined;
  }

  write(): void {
    const server = this.active();
    server?.store?.writes.push(this.acknowledged.push(server.storage) - 1);
  }

  readonly client = (pod: string): StreamingOpenBao => ({
    where: pod,
    close: () => undefined,
    request: (method, path, call) => this.answer(pod, method, path, call),
    stream: async (_method, _path, { sink, body }) => {
      sink?.end(SNAPSHOT);
      await body?.source.toArray();
      this.running.get(pod)?.onSealed?.();
      return 200;
    },
  });

  private isUnsealed(pod: string): boolean {
    const server = this.running.get(pod);
    return server?.sealed === false && server.isStranger !== true;
  }

  private stepDown(): void {
    const isSuccessor = (pod: string) =>
      pod !== this.leader && this.isUnsealed(pod) && !this.nonVoters.has(pod);
    this.leader = [...this.members].find(isSuccessor) ?? this.leader;
    this.onChange();
  }

  private async answer(pod: string, method: string, path: string, call?: OpenBaoCall): Promise<OpenBaoReply> {
    const server = this.running.get(pod);
    const ofNode = (asked = path) => this.node(pod, server).request(method, asked, call);
    if (server === undefined || /\/(seal-status|health)$/.test(path)) return ofNode();
    if (path === "/v1/sys/unseal") return (this.unseal(pod), ofNode("/v1/sys/seal-status"));
    if (path === "/v1/sys/init") return { status: 200, body: { root_token: "t", keys_base64: ["k"] } };
    const isServed = !server.sealed && (server.onSealed ?? this.active()) !== undefined;
    if (server.sealed || (!isServed && path !== "/v1/sys/leader"))
      return { status: 503, body: { errors: [] } };
    if (path === "/v1/sys/seal") server.onSealed?.();
    if (path === "/v1/sys/step-down") this.stepDown();
    if (path.endsWith("/remove-peer")) this.members.delete((call?.body as { server_id: string }).server_id);
    if (ABOUT_NODE.test(path)) return ofNode();
    const isProbe = (call?.body as { compression_type?: string } | undefined)?.compression_type !== undefined;
    return method === "PUT" && !isProbe
      ? { status: 204, body: {} }
      : this.content.request(method, path, call);
  }

  private node(pod: string, server: Server | undefined): FakeOpenBao {
    const base = fakeServer(server?.storage ?? "file", ROOT_TOKEN);
    if (server === undefined) return new FakeOpenBao(pod, { ...base, up: false });
    const { sealed, store, storage, onSealed } = server;
    const isActive = !sealed && (onSealed !== undefined || this.active() === server);
    const members = [...this.members];
    return new FakeOpenBao(pod, {
      ...base,
      seal: {
        ...base.seal,
        sealed,
        initialized: store !== undefined,
        ...(this.onPebbleDb && {
          version: PEBBLEDB_VERSION,
          storage_type: storage === "raft" ? storage : "pebbledb",
        }),
        ...(sealed && { cluster_id: undefined }),
        ...(this.hasAutoUnseal && { type: "transit", recovery_seal: true }),
      },
      health: store === undefined ? 501 : sealed ? 503 : isActive ? 200 : 429,
      ...(storage === "raft" && {
        isLeader: isActive,
        held: this.nonVoters,
        healthy: Object.fromEntries(members.map((one) => [one, this.isUnsealed(one)])),
        peers: members.map((one) =>
          peer(Number(one.at(-1)), { leader: one === this.leader, voter: !this.nonVoters.has(one) }),
        ),
      }),
    });
  }
}
