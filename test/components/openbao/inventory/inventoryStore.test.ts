import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import type { Inventory, InventoryEntry } from "../../../../components/openbao/inventory/entries.ts";
import { KubeError } from "../../../../components/cluster/kubeClient.ts";
import { digestOfEntries } from "../../../../components/openbao/inventory/digester.ts";
import { CHUNK_BYTES, packInventory } from "../../../../components/openbao/inventory/inventoryChunks.ts";
import {
  inventoryKey,
  loadInventory,
  removeInventories,
  saveInventory,
} from "../../../../components/openbao/inventory/inventoryStore.ts";
import { FakeKube } from "../../../support/fakes/fakeKube.ts";
import { storeOf } from "../../../support/fixtures/inventoryAccess.ts";

const SECRETS = "/api/v1/namespaces/openbao/secrets";

function inventoryOf(count: number): Inventory {
  const entries = Array.from({ length: count }, (_, n): InventoryEntry => {
    const random = randomBytes(16).toString("base64url");
    return {
      id: random,
      kind: "kv2",
      mount: "s/",
      name: `s/${n}`,
      version: 1,
      digests: [`c:${random}`, `1:l:${random}`],
    };
  });
  const digest = digestOfEntries(entries);
  return {
    takenAt: "t",
    keyId: "k",
    digest,
    entries,
    counts: { tokens: 1, leases: {} },
    notCompared: [],
  };
}

async function names(kube: FakeKube): Promise<string[]> {
  return (await kube.list(SECRETS)).map((secret) => secret.metadata?.name ?? "");
}

describe("the storage of inventories in Kubernetes Secrets", () => {
  it("returns a large inventory as it was saved, split into chunks that each fit into a Secret", async () => {
    const kube = new FakeKube();
    const inventory = inventoryOf(30_000);
    await saveInventory(storeOf(kube), "backup", inventory);
    assert.deepEqual(await loadInventory(storeOf(kube), "backup"), inventory);
    const { chunks } = packInventory(inventory);
    assert.equal(chunks.length > 1, true);
    assert.equal(
      chunks.every((chunk) => chunk.length <= CHUNK_BYTES),
      true,
    );
  });

  it("keeps each chunk within a Secret's size limit even with the RSA ciphertexts of thousands of transit keys", async () => {
    const kube = new FakeKube();
    const { entries, ...rest } = inventoryOf(5000);
    const probe = () => ({ ciphertext: `vault:v1:${randomBytes(512).toString("base64")}`, digest: "d" });
    const inventory = { ...rest, entries: entries.map((entry) => ({ ...entry, probe: probe() })) };
    await saveInventory(storeOf(kube), "backup", inventory);
    assert.deepEqual(await loadInventory(storeOf(kube), "backup"), inventory);
    assert.ok(packInventory(inventory).chunks.every((chunk) => chunk.length <= CHUNK_BYTES));
  });

  it("replaces an inventory and leaves no chunk of the old one", async () => {
    const kube = new FakeKube();
    await saveInventory(storeOf(kube), "backup", inventoryOf(3));
    const second = inventoryOf(4);
    await saveInventory(storeOf(kube), "backup", second);
    assert.deepEqual(await loadInventory(storeOf(kube), "backup"), second);
    assert.equal((await names(kube)).length, 3);
  });

  it("still returns the old inventory if saving a new one failed halfway", async () => {
    const kube = new FakeKube();
    const first = inventoryOf(3);
    await saveInventory(storeOf(kube), "backup", first);
    kube.fail("replace", `${SECRETS}/openbao-raft-migration-inventory-backup`, 0);
    await assert.rejects(saveInventory(storeOf(kube), "backup", inventoryOf(4)));
    assert.deepEqual(await loadInventory(storeOf(kube), "backup"), first);
  });

  it("refuses to load an inventory if one of its chunks was altered", async () => {
    const kube = new FakeKube();
    await saveInventory(storeOf(kube), "backup", inventoryOf(3));
    const chunk = (await names(kube)).find((name) => name.endsWith("-0"))!;
    kube.put(`${SECRETS}/${chunk}`, { metadata: { name: chunk }, data: { entries: "AAAA" } });
    await assert.rejects(loadInventory(storeOf(kube), "backup"), /chunk 0 is missing or differs/);
  });

  it("returns nothing if no inventory has been saved", async () => {
    assert.equal(await loadInventory(storeOf(new FakeKube()), "backup"), undefined);
  });

  it("creates the HMAC key once, and returns the same key afterwards", async () => {
    const kube = new FakeKube();
    const key = await inventoryKey(kube, "openbao");
    assert.equal(key.length, 32);
    assert.deepEqual(await inventoryKey(kube, "openbao"), key);
    assert.equal(kube.writes.length, 1);
  });

  it("refuses an HMAC key of the wrong length, and does not overwrite its Secret", async () => {
    const name = "openbao-raft-migration-inventory-key";
    const kube = new FakeKube().put(`${SECRETS}/${name}`, { metadata: { name }, data: { key: "AAAA" } });
    await assert.rejects(inventoryKey(kube, "openbao"), /contains 3 bytes.*expected 32/);
    assert.deepEqual(kube.writes, []);
  });

  it("removes the chunks of an interrupted save or removal without needing to list Secrets (F59)", async () => {
    const kube = new FakeKube().fail("get", SECRETS, 403);
    const chunks = (generation: string) =>
      [0, 1, 2].map((n) => `${SECRETS}/openbao-raft-migration-inventory-backup-${generation}-${n}`);
    for (const path of [...chunks("a"), ...chunks("b")]) kube.put(path, {});
    await saveInventory(storeOf(kube), "backup", inventoryOf(3));
    const left = () => [...chunks("a"), ...chunks("b")].filter((path) => kube.peek(path) !== undefined);
    assert.equal(left().length, 2);
    for (const path of chunks("b")) kube.put(path, {});
    let removals = 0;
    kube.answer("remove", /-b-/, () => {
      if (++removals === 2) throw new KubeError("died", 0, "Planted");
    });
    await assert.rejects(removeInventories(kube, "openbao"), /died/);
    await removeInventories(kube, "openbao");
    assert.deepEqual(left(), []);
  });

  it("removes the inventories and their HMAC key, and no other Secret", async () => {
    const kube = new FakeKube().put(`${SECRETS}/openbao-unseal`, { metadata: { name: "openbao-unseal" } });
    await inventoryKey(kube, "openbao");
    await saveInventory(storeOf(kube), "backup", inventoryOf(3));
    await removeInventories(kube, "openbao");
    assert.deepEqual(await names(kube), ["openbao-unseal"]);
  });
});
