import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { takeInventory } from "../../components/openbao/inventory/inventory.ts";
import { raftPeers, sealStatus } from "../../components/openbao/openBaoStatus.ts";
import { terminalWith, wrongShare } from "../../rehearsal/keyHolders/keyHolders.ts";
import { baoSession, type BaoSession } from "../../rehearsal/source/baoSession.ts";
import { init, type InitReply, unsealAndWait } from "../../rehearsal/source/initialise.ts";
import { CONFIG, newKey, transitKey } from "../../rehearsal/source/keyServer.ts";
import { loadEngines } from "../../rehearsal/source/loadEngines.ts";
import { loadKv, mountKv } from "../../rehearsal/source/loadKv.ts";
import { KEY_SERVER } from "../../rehearsal/objects/names.ts";
import { parseSeal } from "../../rehearsal/options/seal.ts";
import { STATIC, TRANSIT } from "../../rehearsal/source/sealValues.ts";
import { documentedToken } from "../../rehearsal/source/tokens.ts";
import { ensureBao, linkToBao, pathWithBao } from "../support/realServer/baoBinary.ts";
import { PLAIN, RealBao } from "../support/realServer/realBao.ts";

/** Returns a function that creates servers, each in its own folder. They are stopped after the suite. */
function servers(): (name: string) => RealBao {
  before(ensureBao);
  const folder = mkdtempSync(join(tmpdir(), "seals-"));
  const started: RealBao[] = [];
  after(async () => {
    for (const server of started) await server.stop();
    rmSync(folder, { recursive: true });
  });
  return (name) => {
    mkdirSync(join(folder, name));
    const server = new RealBao(join(folder, name));
    started.push(server);
    return server;
  };
}

describe("the seals of the rehearsal's source, on a real OpenBao (F24)", () => {
  const server = servers();

  it("a server with the static seal unseals itself after a restart, with the key in a file", async () => {
    const one = server("static");
    const file = join(one.folder, "key");
    writeFileSync(file, newKey());
    const config = PLAIN + STATIC.replace(/file:[^"]*/, `file://${file}`);
    await one.start(config);
    const { shares, recovery } = await init(one.bao, parseSeal("static")!);
    assert.deepEqual([shares.length, recovery.length], [0, 5]);
    await one.active();
    await one.stop();
    await one.start(config);
    await one.active();
    assert.equal((await sealStatus(one.bao)).type, "static");
  });

  it("a server with the transit seal unseals itself after a restart, through the rehearsal's key server", async () => {
    const keys = server("keys");
    const file = join(keys.folder, "key");
    writeFileSync(file, newKey());
    const config = PLAIN + /seal "static"[^}]*\}/.exec(CONFIG)![0].replace(/file:[^"]*/, `file://${file}`);
    await keys.start(config);
    const token = await transitKey(keys.bao);
    const one = server("transit");
    process.env["VAULT_TRANSIT_SEAL_TOKEN"] = token;
    try {
      const sealed = PLAIN + TRANSIT.replace(KEY_SERVER.address, keys.address);
      await one.start(sealed);
      await init(one.bao, parseSeal("transit")!);
      await one.active();
      await one.stop();
      await one.start(sealed);
      await one.active();
      assert.equal((await sealStatus(one.bao)).type, "transit");
    } finally {
      delete process.env["VAULT_TRANSIT_SEAL_TOKEN"];
    }
  });

  it("typed key shares unseal a server, and a wrong share is reported only when the threshold is reached", async () => {
    const one = server("people");
    await one.start();
    const { shares } = await init(one.bao, parseSeal("people:3/2")!);
    const type = terminalWith(linkToBao());
    const command = `bao operator unseal -address=${one.address}`;
    const typed = async (share: string) => await type(command, one.folder, share);
    assert.match(await typed(wrongShare(shares[0]!)), /^Sealed\s+true\s*$/m);
    assert.match(await typed(shares[1]!), /Error unsealing/);
    assert.match(await typed(shares[2]!), /^Sealed\s+true\s*$/m);
    assert.match(await typed(shares[0]!), /^Sealed\s+false\s*$/m);
  });
});

describe("the token that a rehearsal creates with docs/openbao-policy.hcl, on a real OpenBao (F27),", () => {
  const server = servers();
  const content = { seed: "policy", keys: 60, namespaces: 2 };
  let one: RealBao;
  let given: InitReply;
  let root: BaoSession;
  let token: string;

  before(async () => {
    one = server("policy");
    await one.start();
    given = await init(one.bao, parseSeal("shamir:3/2")!);
    await unsealAndWait(one.bao, given.shares.slice(1));
    root = baoSession(one.bao, given.rootToken);
    await mountKv(root, content);
    await loadKv(root, content, () => undefined);
    await loadEngines(root, content, false);
    const path = `PATH=${pathWithBao()}`;
    token = await documentedToken(["env", path, `BAO_ADDR=${one.address}`, "sh"], given.rootToken);
  });

  it("reads the same inventory as a root token, and can list the Raft peers", async () => {
    const hmacKey = Buffer.alloc(32, 1);
    const before = await takeInventory(one.bao, given.rootToken, { hmacKey });
    const after = await takeInventory(one.bao, token, { hmacKey });
    assert.deepEqual(after.notCompared, before.notCompared);
    assert.deepEqual(
      after.entries.map(({ name, digests }) => [name, digests]),
      before.entries.map(({ name, digests }) => [name, digests]),
    );
    assert.equal((await raftPeers(one.bao, token)).length, 1);
  });

  it("has only the documented policy and not the policy default, like a user's token", async () => {
    const { policies } = await root.call("POST", "auth/token/lookup", { token });
    assert.deepEqual(policies, ["raft-migration"]);
  });

  it("may not write a secret", async () => {
    const body = { data: { a: "b" } };
    const { status } = await one.bao.request("POST", "/v1/secret/data/x", { token, body });
    assert.equal(status, 403);
  });

  // The step-down comes last, because OpenBao answers it before it has begun, and a standby cannot be sealed.
  it("may seal a server, and may make a leader step down", async () => {
    const status = async (path: string) => {
      await one.active();
      return (await one.bao.request("PUT", `/v1/sys/${path}`, { token })).status;
    };
    assert.equal(await status("seal"), 204);
    assert.equal((await sealStatus(one.bao)).sealed, true);
    await unsealAndWait(one.bao, given.shares.slice(1));
    assert.equal(await status("step-down"), 204);
  });
});
