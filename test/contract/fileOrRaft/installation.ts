import { execFile } from "node:child_process";
import { mkdirSync, readdirSync, renameSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { raftConfig } from "../../../components/openbao/config/raftConfig.ts";
import { podHost, type RaftTuning } from "../../../components/openbao/config/retryJoin.ts";
import { raftPeers, sealStatus, unseal } from "../../../components/openbao/openBaoStatus.ts";
import { afterTests } from "../../support/cleanUp.ts";
import { baoBinary, ensureBao, HAS_FILE_STORAGE } from "../../support/realServer/baoBinary.ts";
import { initialised, RealBao, type Keys } from "../../support/realServer/realBao.ts";
import { tempFolder } from "../../support/tempFolder.ts";
import { ApiClient, waitFor } from "./apiClient.ts";

/** Lines that are added to the source server's config. */
interface Settings {
  readonly top?: string;
  readonly listener?: string;
}

const sourceConfig = ({ top = "", listener = "" }: Settings): string => `
listener "tcp" {
  address = "[::]:8200"
  cluster_address = "[::]:8201"
  tls_disable = 1
  ${listener}
}
storage "file" {
  path = "DATA"
}
${top}
`;

/** The chart passes these addresses in the environment. */
const ADDRESSES = 'api_addr = "http://127.0.0.1:PORT"\ncluster_addr = "https://127.0.0.1:CLUSTER_PORT"\n';
/** These settings give a node its id, and make it a voter sooner. */
const NODE_SETTINGS = `
  node_id = "NODE"
  autopilot_reconcile_interval = "1s"
  autopilot_update_interval = "500ms"
`;
const RELEASE = { release: "openbao", namespace: "openbao", replicas: 3 };

/**
 * A real OpenBao on loopback: one server on file storage, and three servers on Raft after `migrate`. With OpenBao 2.7,
 * the one server is on Raft already.
 */
export class Installation {
  readonly servers: RealBao[] = [];
  /** The server that was active at the last call of `findLeader`. */
  leader!: RealBao;
  private keys!: Keys;
  private config: string;

  constructor(settings: Settings = {}) {
    this.config = sourceConfig(settings);
  }

  /** A client of the leader, with the root token. */
  get api(): ApiClient {
    return this.clientOf(this.leader);
  }

  get standbys(): RealBao[] {
    return this.servers.filter((server) => server !== this.leader);
  }

  clientOf(server: RealBao): ApiClient {
    return new ApiClient(server.address, this.keys.token);
  }

  async install(): Promise<void> {
    await ensureBao();
    this.leader = this.addServer();
    await this.start(this.leader);
    this.keys = await initialised(this.leader);
  }

  /**
   * Moves the data to Raft, with the config that the program generates. Raft keeps OpenBao's own long timeouts, so that
   * a busy machine causes no election.
   */
  async migrate(tuning: RaftTuning = {}): Promise<void> {
    await this.stop();
    if (HAS_FILE_STORAGE) await copyToRaft(this.leader);
    this.config = raftConfig(this.config, { ...RELEASE, ...tuning }) as string;
    while (this.servers.length < RELEASE.replicas) await this.addServer().choosePorts();
    await this.revive([this.leader]);
    await this.api.write("sys/storage/raft/autopilot/configuration", { server_stabilization_time: "1s" });
    await this.revive(this.standbys);
    await waitFor("three voters", async () => {
      const peers = await raftPeers(this.leader.bao, this.keys.token);
      return peers.filter(({ voter }) => voter).length === RELEASE.replicas;
    });
  }

  /** Starts and unseals stopped servers, and waits until they serve. */
  async revive(servers: readonly RealBao[]): Promise<void> {
    for (const server of servers) {
      await this.start(server);
      await waitFor("the server to join", async () => (await sealStatus(server.bao)).initialized);
      await unseal(server.bao, this.keys.key);
    }
    await this.findLeader();
    await this.waitUntilServing(servers);
  }

  /** Discards what the active server has only in memory, by a restart on file storage and by a step-down on Raft. */
  async changeLeader(): Promise<void> {
    if (this.standbys.length === 0) return this.stop().then(() => this.revive(this.servers));
    const former = this.leader;
    // The request is answered before the step-down, and the same server can be elected again.
    await waitFor("another leader", async () => {
      await this.api.status("POST", "sys/step-down");
      await this.findLeader(this.standbys, 20).catch(() => this.findLeader());
      return this.leader !== former;
    });
    await this.waitUntilServing(this.servers);
  }

  async findLeader(candidates: readonly RealBao[] = this.servers, seconds?: number): Promise<void> {
    const isFound = async (): Promise<boolean> => {
      const health = await Promise.all(
        candidates.map((one) => this.clientOf(one).status("GET", "sys/health")),
      );
      this.leader = candidates[health.indexOf(200)] ?? this.leader;
      return health.includes(200);
    };
    await waitFor("an active server", isFound, seconds);
  }

  /** Returns the size in bytes of each file in the leader's storage. */
  fileSizes(): number[] {
    const names = readdirSync(this.leader.data, { recursive: true, encoding: "utf8" });
    return names.map((name) => statSync(join(this.leader.data, name), { throwIfNoEntry: false })?.size ?? 0);
  }

  async stop(): Promise<void> {
    await Promise.all(this.servers.map((server) => server.stop()));
  }

  private async waitUntilServing(servers: readonly RealBao[]): Promise<void> {
    for (const server of servers) await this.clientOf(server).waitUntilReadable("sys/mounts");
  }

  private addServer(): RealBao {
    const server = new RealBao(tempFolder("file-or-raft"), `openbao-${this.servers.length}`);
    afterTests(() => void server.stop());
    this.servers.push(server);
    return server;
  }

  /** Starts a server with loopback addresses in place of everything that needs Kubernetes. */
  private start(server: RealBao): Promise<void> {
    let config = this.config
      .replace('service_registration "kubernetes" {}', "")
      .replace('storage "file"', (stanza) => (HAS_FILE_STORAGE ? stanza : 'storage "raft"'))
      .replace('storage "raft" {', (opening) => opening + NODE_SETTINGS)
      .replace("[::]:8200", "127.0.0.1:PORT")
      .replace("[::]:8201", "127.0.0.1:CLUSTER_PORT");
    for (const [ordinal, { address }] of this.servers.entries())
      config = config.replace(`http://${podHost(RELEASE.release, ordinal)}:8200`, address);
    return server.start(config + ADDRESSES);
  }
}

async function copyToRaft(server: RealBao): Promise<void> {
  const [files, config] = [join(server.folder, "files"), join(server.folder, "migrate.json")];
  renameSync(server.data, files);
  mkdirSync(server.data);
  const [, clusterPort] = await server.choosePorts();
  const raft = { path: server.data, node_id: server.nodeId, performance_multiplier: "1" };
  const migration = {
    storage_source: { file: { path: files } },
    storage_destination: { raft },
    cluster_addr: `https://127.0.0.1:${clusterPort}`,
  };
  writeFileSync(config, JSON.stringify(migration));
  await promisify(execFile)(baoBinary(), ["operator", "migrate", `-config=${config}`], { timeout: 120_000 });
}
