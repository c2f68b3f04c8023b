import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { openBaoAt, type StreamingOpenBao } from "../../../components/openbao/openBaoClient.ts";
import { health, sealStatusIfUp, unseal } from "../../../components/openbao/openBaoStatus.ts";
import { freePort } from "../../../rehearsal/tools/freePort.ts";
import { baoBinary, HAS_FILE_STORAGE } from "./baoBinary.ts";

export interface Keys {
  readonly key: string;
  readonly token: string;
}

/** A real OpenBao server on loopback, with its storage in a folder. */
export class RealBao {
  readonly data: string;
  /** The address is empty until the ports are chosen. */
  address = "";
  private process: ChildProcess | undefined;
  private client: StreamingOpenBao | undefined;
  /** The ports stay the same after a restart, because the other nodes of a cluster know them. */
  private ports: readonly [api: number, cluster: number] | undefined;
  readonly folder: string;
  readonly nodeId: string;

  constructor(folder: string, nodeId = "openbao-0") {
    this.folder = folder;
    this.nodeId = nodeId;
    this.data = join(folder, "data");
    mkdirSync(this.data, { recursive: true });
  }

  get bao(): StreamingOpenBao {
    if (this.client === undefined) throw new Error("the server is not started");
    return this.client;
  }

  get pid(): number | undefined {
    return this.process?.pid;
  }

  /** Returns the server's ports. Call it before `start` if another server's config needs `address`. */
  async choosePorts(): Promise<readonly [api: number, cluster: number]> {
    this.ports ??= [await freePort(), await freePort()];
    this.address = `http://127.0.0.1:${this.ports[0]}`;
    return this.ports;
  }

  /** @param config replaces `PLAIN`, and can use the same placeholders */
  async start(config?: string): Promise<void> {
    const [port, clusterPort] = await this.choosePorts();
    const text = (config ?? PLAIN)
      .replaceAll("CLUSTER_PORT", String(clusterPort))
      .replaceAll("PORT", String(port))
      .replaceAll("DATA", this.data)
      .replaceAll("NODE", this.nodeId);
    const file = join(this.folder, "server.hcl");
    writeFileSync(file, text);
    this.process = spawn(baoBinary(), ["server", `-config=${file}`], { stdio: "ignore", cwd: this.folder });
    this.client = openBaoAt(this.address);
    for (let i = 0; i < 150; i++) {
      if ((await sealStatusIfUp(this.bao)) !== undefined) return;
      if (this.process.exitCode !== null) throw new Error("the server ended at its start");
      await delay(200);
    }
    throw new Error("the server gave no answer within 30 s");
  }

  async active(): Promise<void> {
    for (let i = 0; i < 150; i++) {
      if ((await health(this.bao)) === 200) return;
      await delay(200);
    }
    throw new Error("the server was not active within 30 s");
  }

  async stop(): Promise<void> {
    this.client?.close();
    const child = this.process;
    this.process = undefined;
    if (child === undefined || child.exitCode !== null) return;
    child.kill("SIGKILL");
    await once(child, "exit");
  }
}

/**
 * Raft storage and one plain listener; PORT, CLUSTER_PORT, DATA and NODE are filled in by `start`. The multiplier is the
 * program's default. With OpenBao's own, a server would wait 5 to 10 s after each start before it elects itself.
 */
export const PLAIN = `
listener "tcp" {
  address = "127.0.0.1:PORT"
  cluster_address = "127.0.0.1:CLUSTER_PORT"
  tls_disable = 1
}
storage "raft" {
  path = "DATA"
  node_id = "NODE"
  performance_multiplier = 1
}
api_addr = "http://127.0.0.1:PORT"
cluster_addr = "https://127.0.0.1:CLUSTER_PORT"
`;

/** The same on file storage, for one node. */
export const FILE_STORAGE = `
listener "tcp" {
  address = "127.0.0.1:PORT"
  tls_disable = 1
}
storage "file" {
  path = "DATA"
}
api_addr = "http://127.0.0.1:PORT"
`;

/** The same on PebbleDB, in a subfolder as in the official chart. */
export const PEBBLEDB_STORAGE = FILE_STORAGE.replace('"file"', '"pebbledb"').replace("DATA", "DATA/pebbledb");

/** The config of a source server: on file storage, or on Raft if the OpenBao under test has no file storage. */
export const SOURCE_STORAGE = HAS_FILE_STORAGE ? FILE_STORAGE : PLAIN;

/** Initialises the server with one key share, unseals it, and waits until it is active. */
export async function initialised(server: RealBao): Promise<Keys> {
  const reply = await server.bao.request("PUT", "/v1/sys/init", {
    body: { secret_shares: 1, secret_threshold: 1 },
    timeoutMs: 60_000,
  });
  const { keys_base64: keys, root_token: token } = reply.body as {
    keys_base64: string[];
    root_token: string;
  };
  await unseal(server.bao, keys[0]!);
  await server.active();
  return { key: keys[0]!, token };
}
