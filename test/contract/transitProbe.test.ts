import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { unexpected, unseal } from "../../components/openbao/openBaoStatus.ts";
import { compareInventory } from "../../components/openbao/inventory/compareInventory.ts";
import { takeInventory } from "../../components/openbao/inventory/inventory.ts";
import type { Inventory } from "../../components/openbao/inventory/entries.ts";
import { ensureBao } from "../support/realServer/baoBinary.ts";
import { initialised, RealBao, type Keys } from "../support/realServer/realBao.ts";

const hmacKey = Buffer.alloc(32, 1);
const DECRYPTING = ["aes", "chacha", "closed", "deleted", "rsa"];
const KEYS = {
  aes: { type: "aes256-gcm96" },
  chacha: { type: "chacha20-poly1305" },
  closed: { type: "aes256-gcm96" },
  deleted: { type: "aes256-gcm96" },
  rsa: { type: "rsa-2048" },
  derived: { type: "aes256-gcm96", derived: true },
  hmac: { type: "hmac", key_size: 32 },
  signing: { type: "ed25519" },
};

describe("the inventory's test ciphertexts for transit keys, on the real OpenBao,", () => {
  const folder = mkdtempSync(join(tmpdir(), "transit-contract-"));
  const server = new RealBao(folder);
  let keys: Keys;
  let first: Inventory;

  const call = async (path: string, body: object = {}, method = "POST") => {
    const reply = await server.bao.request(method, `/v1/${path}`, { token: keys.token, body });
    if (reply.status >= 400) throw unexpected(server.bao, path, reply);
  };
  const compared = async () => {
    const after = await takeInventory(server.bao, keys.token, { hmacKey, before: first });
    return compareInventory(first, after, { volatile: [] });
  };

  before(async () => {
    await ensureBao();
    await server.start();
    keys = await initialised(server);
    await call("sys/mounts/transit", { type: "transit" });
    for (const [key, settings] of Object.entries(KEYS)) await call(`transit/keys/${key}`, settings);
    const { publicKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
    const pem = publicKey.export({ type: "spki", format: "pem" });
    await call("transit/keys/public/import", { type: "rsa-2048", public_key: pem });
    first = await takeInventory(server.bao, keys.token, { hmacKey });
  });

  after(async () => {
    await server.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  it("are created for each key that can decrypt them, and for no other key", () => {
    const found = first.entries.filter(({ probe }) => probe !== undefined).map(({ name }) => name);
    assert.deepEqual(
      found.sort(),
      DECRYPTING.map((key) => `transit/keys/${key}`),
    );
  });

  it("still decrypt after a restart and a key rotation", async () => {
    await server.stop();
    await server.start();
    await unseal(server.bao, keys.key);
    await server.active();
    await call("transit/keys/aes/rotate");
    const { verdict, decrypted, newer } = await compared();
    assert.deepEqual([verdict, decrypted, newer.length], ["equal", DECRYPTING.length, 1]);
  });

  it("cause only a warning if a client has raised min_decryption_version or soft-deleted the key", async () => {
    await call("transit/keys/closed/rotate");
    await call("transit/keys/closed/config", { min_decryption_version: 2 });
    await call("transit/keys/deleted/soft-delete", {}, "DELETE");
    const { verdict, decrypted, changed } = await compared();
    assert.deepEqual([verdict, decrypted, changed.length], ["warn", DECRYPTING.length - 2, 2]);
  });

  it("fail the comparison if a key was replaced by a new key of the same name", async () => {
    await call("transit/keys/chacha/config", { deletion_allowed: true });
    await call("transit/keys/chacha", {}, "DELETE");
    await call("transit/keys/chacha", KEYS.chacha);
    const { verdict, regressed } = await compared();
    assert.deepEqual(
      [verdict, regressed.map(({ why }) => why)],
      ["failed", ["an old ciphertext no longer decrypts to the same plaintext"]],
    );
  });
});
