import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { sendUnsealKey } from "../../components/server/unseal/giveKey.ts";
import {
  health,
  isLeader,
  raftPeers,
  sealStatus,
  appliedIndex,
} from "../../components/openbao/openBaoStatus.ts";
import { CONFIG, newKey, transitKey } from "../../rehearsal/source/keyServer.ts";
import { KEY_SERVER } from "../../rehearsal/objects/names.ts";
import { SEAL_VARIABLE, STATIC, TRANSIT } from "../../rehearsal/source/sealValues.ts";
import { ensureBao } from "../support/realServer/baoBinary.ts";
import { initialised, PLAIN, RealBao, type Keys } from "../support/realServer/realBao.ts";
import { promoteAfter, QUICK_AUTOPILOT } from "./autopilot.ts";
import { conceal } from "../../components/openbao/keys/concealed.ts";

/** Polls until `look` returns true. */
async function eventually(what: string, look: () => Promise<boolean>, seconds = 30): Promise<void> {
  for (const end = Date.now() + seconds * 1000; Date.now() < end; await delay(100)) {
    if (await look().catch(() => false)) return;
  }
  assert.fail(`not within ${seconds} s: ${what}`);
}

/** Three Raft nodes with a single unseal key. */
class Cluster {
  readonly nodes: readonly RealBao[];
  keys: Keys = { key: "", token: "" };

  constructor(folder: string) {
    this.nodes = [0, 1, 2].map((at) => {
      const own = join(folder, `node-${at}`);
      mkdirSync(own, { recursive: true });
      return new RealBao(own, `node-${at}`);
    });
  }

  async start(): Promise<void> {
    await this.boot(0, "");
    this.keys = await initialised(this.nodes[0]!);
    await promoteAfter("1s", this.nodes[0]!, this.keys.token);
    for (const at of [1, 2]) {
      await this.boot(at, "");
      const { bao } = this.nodes[at]!;
      await eventually("the node to join", async () => (await sealStatus(bao)).initialized);
      await sendUnsealKey(bao, { unsealKey: conceal(this.keys.key) });
      await this.serves(at);
    }
    // A leader can step down only if there are other voters.
    await eventually("three voters", async () => {
      const peers = await raftPeers(this.nodes[0]!.bao, this.keys.token);
      return peers.filter(({ voter }) => voter).length === 3;
    });
  }

  /** Restarts a node with this seal in its config. */
  async boot(at: number, seal: string): Promise<void> {
    await this.nodes[at]!.stop();
    const known = this.nodes.filter(({ address }) => address !== "");
    const joins = known.map(({ address }) => `  retry_join {\n    leader_api_addr = "${address}"\n  }\n`);
    const storage = `node_id = "NODE"\n${QUICK_AUTOPILOT}\n${joins.join("")}`;
    await this.nodes[at]!.start(PLAIN.replace('node_id = "NODE"\n', () => storage) + seal);
  }

  /** Restarts a standby with the new seal, and unseals it with the flag `migrate`. */
  async migrate(at: number, seal: string): Promise<void> {
    await this.boot(at, seal);
    const { bao } = this.nodes[at]!;
    const { migrating, sealed } = await sealStatus(bao);
    assert.deepEqual([migrating, sealed], [true, true]);
    await sendUnsealKey(bao, { unsealKey: conceal(this.keys.key) }, true);
    await this.serves(at);
  }

  serves(at: number): Promise<void> {
    const { bao } = this.nodes[at]!;
    return eventually(`node ${at} to serve`, async () => [200, 429].includes(await health(bao)));
  }

  async stepDown(at: number): Promise<void> {
    const { bao } = this.nodes[at]!;
    const { status } = await bao.request("PUT", "/v1/sys/step-down", { token: this.keys.token });
    assert.equal(status, 204);
    const others = this.nodes.filter((_, other) => other !== at);
    await eventually("another node to lead", async () =>
      (await Promise.all(others.map((one) => isLeader(one.bao)))).includes(true),
    );
  }

  /**
   * Writes through this node. It retries, because a standby forwards a write only once it knows the leader.
   */
  async write(at: number, name: string): Promise<void> {
    const { token } = this.keys;
    const call = { token, body: { value: "x" }, timeoutMs: 10_000 };
    const { bao } = this.nodes[at]!;
    await eventually(`node ${at} to take a write`, async () => {
      return (await bao.request("PUT", `/v1/cubbyhole/${name}`, call)).status === 204;
    });
  }

  /**
   * Waits until every node has received the change of the seal. A node that restarts earlier asks for the old
   * key again.
   */
  async catchUp(): Promise<void> {
    // The new leader accepts a write only after it has changed the seal.
    await this.write(1, "changed");
    const indexes = () => Promise.all(this.nodes.map(async ({ bao }) => (await appliedIndex(bao)) ?? 0));
    const target = Math.max(...(await indexes()));
    await eventually("all nodes to catch up", async () => Math.min(...(await indexes())) >= target);
  }

  async stop(): Promise<void> {
    for (const node of this.nodes) await node.stop();
  }
}

describe("a seal migration of three real servers (I45)", () => {
  let folder: string;
  let cluster: Cluster;
  before(ensureBao);
  beforeEach(async () => {
    folder = mkdtempSync(join(tmpdir(), "seal-migration-"));
    cluster = new Cluster(folder);
    await cluster.start();
  });
  afterEach(async () => {
    await cluster.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  /** Returns the rehearsal's static seal stanza, with a new key in a local file. */
  function staticSeal(text: string, name: string): string {
    const file = join(folder, name);
    writeFileSync(file, newKey());
    return text.replace(/file:[^"]*/, `file://${file}`);
  }

  async function all(seal: string, type: string): Promise<void> {
    await cluster.migrate(1, seal);
    // The store still has the old seal. The server reports that, from 2.5 on with an error, but it serves
    // requests.
    const pending = await sealStatus(cluster.nodes[1]!.bao);
    assert.equal(pending.betweenSeals ?? pending.migrating, true);
    await cluster.migrate(2, seal);
    await cluster.write(1, "before");
    await cluster.stepDown(0);
    await cluster.catchUp();
    let seen = "";
    for (const at of [0, 1, 2]) {
      await cluster.boot(at, seal);
      // Nobody submits a key here.
      await eventually(`node ${at} to open itself`, async () => {
        const { betweenSeals, migrating, ...status } = await sealStatus(cluster.nodes[at]!.bao);
        seen = JSON.stringify({ at, betweenSeals, migrating, ...status });
        return (
          status.type === type && !status.sealed && betweenSeals === undefined && migrating === undefined
        );
      }).catch((error: unknown) => assert.fail(`${String(error)}; last seen: ${seen}`));
      await cluster.serves(at);
    }
    await cluster.write(0, "after");
  }

  it("to the static seal can be undone on a standby before it leads, and ends with every server unsealing itself", async () => {
    const seal = staticSeal(STATIC, "seal");
    await cluster.migrate(1, seal);
    await cluster.boot(1, "");
    await sendUnsealKey(cluster.nodes[1]!.bao, { unsealKey: conceal(cluster.keys.key) });
    await cluster.serves(1);
    assert.equal((await sealStatus(cluster.nodes[1]!.bao)).type, "shamir");
    await all(seal, "static");
  });

  it("to the transit seal keeps only the first standby down while the key server is unavailable, and completes once it is back", async () => {
    const keys = new RealBao(mkdtempSync(join(folder, "keys-")));
    const own = PLAIN + staticSeal(/seal "static"[^}]*\}/.exec(CONFIG)![0], "kms");
    await keys.start(own);
    try {
      process.env[SEAL_VARIABLE] = await transitKey(keys.bao);
      const seal = TRANSIT.replace(KEY_SERVER.address, keys.address);
      await keys.stop();
      await assert.rejects(cluster.boot(1, seal));
      await cluster.write(2, "meanwhile");
      await keys.start(own);
      await keys.active();
      await all(seal, "transit");
    } finally {
      delete process.env[SEAL_VARIABLE];
      await keys.stop();
    }
  });
});
