import assert from "node:assert/strict";
import { compareInventory } from "../../../../components/openbao/inventory/compareInventory.ts";
import { takeInventory } from "../../../../components/openbao/inventory/inventory.ts";
import type { Inventory } from "../../../../components/openbao/inventory/entries.ts";
import { ModelOpenBao, modelContent, type ModelContent } from "../../../support/fakes/modelOpenBao.ts";

const hmacKey = Buffer.alloc(32, 1);

function modelOf(change: Partial<ModelContent> = {}): ModelOpenBao {
  return new ModelOpenBao({ ...modelContent(), ...change });
}

function take(bao: ModelOpenBao, before?: Inventory): Promise<Inventory> {
  return takeInventory(bao, "token", { hmacKey, before });
}

/** Compares a store's inventory with the one that it has after `change`. */
async function compared(change: Partial<ModelContent>, planted: [string, number][] = []) {
  const before = await take(modelOf());
  const bao = modelOf(change);
  for (const [path, status] of planted) bao.planted.set(path, status);
  const after = await take(bao, before);
  return { ...compareInventory(before, after, { volatile: [] }), requests: bao.requests };
}

const posts = (requests: readonly string[]) => requests.filter((one) => one.startsWith("POST"));
const probesOf = ({ entries }: Inventory) => entries.flatMap(({ probe }) => probe ?? []);

describe("the test ciphertexts that an inventory stores for transit keys", () => {
  it("are decrypted by the later inventory, which creates no new ones", async () => {
    const { verdict, decrypted, sameDigest, requests } = await compared({});
    assert.deepEqual([verdict, decrypted, sameDigest], ["equal", 1, true]);
    assert.deepEqual(posts(requests), ["POST /v1/transit/decrypt/k1"]);
  });

  it("fail the comparison if the key no longer decrypts them, or decrypts them to another plaintext", async () => {
    const why = ["an old ciphertext no longer decrypts to the same plaintext"];
    for (const result of [
      await compared({}, [["transit/decrypt/k1", 400]]),
      await compared({ transitMaterial: "other" }),
    ]) {
      assert.deepEqual([result.verdict, result.decrypted], ["failed", 0]);
      assert.deepEqual(
        result.regressed.map((one) => one.why),
        why,
      );
    }
  });

  it("make the later inventory fail if the token may no longer decrypt, because nothing could be verified", () =>
    assert.rejects(compared({}, [["transit/decrypt/k1", 403]]), /POST transit\/\.\.\. answered 403/));

  it("are not reported as a second problem if their key is lost", async () => {
    const { lost, regressed } = await compared({ transit: {} });
    assert.deepEqual([lost.length, regressed.length], [1, 0]);
  });

  it("are not decrypted if a client has retired their key version or soft-deleted the key", async () => {
    for (const change of [
      { transit: { k1: 3 }, closedBelow: 3 },
      { transitSettings: { soft_deleted: true } },
    ]) {
      const { verdict, changed, requests } = await compared(change);
      assert.deepEqual([verdict, changed.map(({ why }) => why)], ["warn", ["settings differ"]]);
      assert.deepEqual(posts(requests), []);
    }
  });

  it("are not created for a key that is derived, only signs, is external, or may be an imported public key", async () => {
    const publicHalf = { type: "rsa-4096", imported_key: true };
    const external = { type: "external-key" };
    for (const transitSettings of [{ derived: true }, { supports_decryption: false }, external, publicHalf]) {
      const bao = modelOf({ transitSettings });
      assert.deepEqual([probesOf(await take(bao)), posts(bao.requests)], [[], []]);
    }
  });

  it("are left out, without failing the inventory, if creating or decrypting them is refused", async () => {
    for (const [path, status] of [
      ["transit/datakey/wrapped/k1", 400],
      ["transit/datakey/wrapped/k1", 403],
      ["transit/decrypt/k1", 403],
      ["transit/decrypt/k1", 400],
    ] as const) {
      const bao = modelOf();
      bao.planted.set(path, status);
      const inventory = await take(bao);
      assert.deepEqual(probesOf(inventory), [], `${path} ${status}`);
      assert.equal(inventory.entries.length, (await take(modelOf())).entries.length);
    }
  });

  it("may be missing from an older inventory, which still compares as equal", async () => {
    const { entries, ...rest } = await take(modelOf());
    const before = { ...rest, entries: entries.map(({ probe: _probe, ...entry }) => entry) };
    const bao = modelOf();
    const result = compareInventory(before, await take(bao, before), { volatile: [] });
    assert.deepEqual([result.verdict, result.decrypted, result.sameDigest], ["equal", 0, true]);
    assert.deepEqual(posts(bao.requests), []);
  });

  it("are stored without their plaintext", async () => {
    const inventory = await take(modelOf());
    const { ciphertext } = probesOf(inventory)[0]!;
    const bao = modelOf();
    const reply = await bao.request("POST", "/v1/transit/decrypt/k1", { body: { ciphertext } });
    const { plaintext } = (reply.body as { data: { plaintext: string } }).data;
    assert.equal(JSON.stringify(inventory).includes(plaintext), false);
  });
});
