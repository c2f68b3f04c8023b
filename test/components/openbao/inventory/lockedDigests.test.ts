import assert from "node:assert/strict";
import { judgeEntry } from "../../../../components/openbao/inventory/judgeEntry.ts";
import { gunzipSync } from "node:zlib";
import type { SecretObject } from "../../../../components/cluster/ownSecret.ts";
import { takeInventory } from "../../../../components/openbao/inventory/inventory.ts";
import { packInventory } from "../../../../components/openbao/inventory/inventoryChunks.ts";
import {
  inventoryKey,
  loadInventory,
  saveInventory,
} from "../../../../components/openbao/inventory/inventoryStore.ts";
import { conceal } from "../../../../components/openbao/keys/concealed.ts";
import { NoKey } from "../../../../components/openbao/keys/keySecret.ts";
import { correctEarlierSecrets } from "../../../../components/steps/earlierSecrets.ts";
import { compareVerify } from "../../../../components/steps/verify/compareVerify.ts";
import { comparing } from "../../../support/fakes/comparing.ts";
import { ModelOpenBao, modelContent } from "../../../support/fakes/modelOpenBao.ts";
import { STEP_KEY, StepFixture } from "../../../support/fixtures/stepContext.ts";

const SECRETS = "/api/v1/namespaces/openbao/secrets";
const INDEX = `${SECRETS}/openbao-raft-migration-inventory-cutover`;
const otherToken = { token: () => Promise.resolve(conceal("another-token")) };

async function taken() {
  const fixture = new StepFixture("passed-network");
  const hmacKey = await inventoryKey(fixture.kube, "openbao");
  const inventory = await takeInventory(new ModelOpenBao(modelContent()), "token", { hmacKey });
  /** Returns the digests that a reader of the namespace's Secrets finds. */
  const visible = async () => {
    const values = (await fixture.kube.list<SecretObject>(SECRETS)).flatMap(({ data }) =>
      Object.values(data ?? {}),
    );
    const bytes = values.map((value) => Buffer.from(value, "base64"));
    const text = bytes.map((one) => (one.toString("hex", 0, 3) === "1f8b08" ? gunzipSync(one) : one)).join();
    const digests = [inventory.digest, ...inventory.entries.flatMap((entry) => entry.digests)];
    return digests.filter((digest) => digest.length > 20 && text.includes(digest));
  };
  return { fixture, ctx: fixture.context, inventory, visible };
}

describe("the digests of a stored inventory", () => {
  it("are hidden from a reader of the Secrets, and open with the token", async () => {
    const { ctx, inventory, visible } = await taken();
    await saveInventory(ctx, "cutover", inventory);
    assert.deepEqual(await visible(), []);
    assert.deepEqual(await loadInventory(ctx, "cutover"), inventory);
  });

  it("open with the proven unseal key, in hex or base64, after the token has changed", async () => {
    const { fixture, ctx, inventory } = await taken();
    await fixture.provenKey();
    await saveInventory(ctx, "cutover", inventory);
    const keys = () => Promise.resolve({ unsealKey: Buffer.from(STEP_KEY, "hex").toString("base64") });
    assert.deepEqual(await loadInventory({ ...ctx, ...otherToken, keys }, "cutover"), inventory);
    const noKey = () => Promise.reject(new NoKey("no key"));
    assert.equal((await loadInventory({ ...ctx, ...otherToken, keys: noKey }, "cutover"))?.isLocked, true);
  });

  it("do not open with a stored key that is not known to unseal the store", async () => {
    const { fixture, ctx, inventory } = await taken();
    await fixture.provenKey("1f".repeat(32));
    await saveInventory(ctx, "cutover", inventory);
    const loaded = await loadInventory({ ...ctx, ...otherToken }, "cutover");
    assert.equal(loaded?.isLocked, true);
    assert.deepEqual(
      loaded.entries,
      inventory.entries.map((entry) => ({ ...entry, digests: [] })),
    );
  });

  it("are not taken for locked if the key Secret merely cannot be read", async () => {
    const { ctx, inventory } = await taken();
    await saveInventory(ctx, "cutover", inventory);
    const token = () => Promise.reject(new Error("no answer"));
    await assert.rejects(loadInventory({ ...ctx, token }, "cutover"), /no answer/);
  });

  it("still open in the format of release 1.5, and the next run locks them, even if it is interrupted once", async () => {
    const { fixture, ctx, inventory, visible } = await taken();
    const { header, chunks } = packInventory(inventory);
    fixture.kube
      .put(INDEX, { data: { index: btoa(JSON.stringify({ generation: "a", header })) } })
      .put(`${INDEX}-a-0`, { data: { entries: chunks[0]!.toString("base64") } });
    assert.deepEqual(await loadInventory({ ...ctx, ...otherToken }, "cutover"), inventory);
    let removals = 0;
    fixture.kube.answer("remove", /-a-0$/, () => {
      if (++removals === 1) throw new Error("died");
    });
    await correctEarlierSecrets(ctx);
    assert.notDeepEqual(await visible(), []);
    await correctEarlierSecrets(ctx);
    assert.deepEqual(await visible(), []);
    assert.deepEqual(await loadInventory(ctx, "cutover"), inventory);
  });

  it("are not needed to find a secret with an older version, or a transit key that no longer decrypts", () => {
    const entry = { id: "a", mount: "m/", name: "m/a", created: "2027-01-01T00:00:00Z", digests: [] };
    const secret = { ...entry, kind: "kv2", version: 5 } as const;
    const key = { ...entry, kind: "transit-key", probe: { ciphertext: "c", digest: "d" } } as const;
    assert.deepEqual(
      [
        judgeEntry(secret, { ...secret, version: 1, digests: ["1:l:x"] }, true),
        judgeEntry(secret, { ...secret, version: 1, created: "2027-01-02T00:00:00Z" }, true),
        judgeEntry(secret, { ...secret, version: 6 }),
        judgeEntry(key, { ...key, probe: { ciphertext: "c", digest: "u" } }),
      ].map(({ outcome }) => outcome),
      ["regressed", "changed", "equal", "regressed"],
    );
  });

  it("let a takeover with another token compare the names, and say why it compares no values", async () => {
    const { context, said } = await comparing();
    const facts = await compareVerify.act({ ...context, ...otherToken });
    assert.partialDeepStrictEqual(facts, { wasLocked: true, lost: 0, byNameOnly: facts.equal });
    assert.match(
      said.join("\n"),
      /only checked to exist, because their earlier digests open only with the token/,
    );
  });
});
