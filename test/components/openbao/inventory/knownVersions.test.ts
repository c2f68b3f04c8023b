import assert from "node:assert/strict";
import { takeInventory } from "../../../../components/openbao/inventory/inventory.ts";
import { modelContent, ModelOpenBao, type ModelContent } from "../../../support/fakes/modelOpenBao.ts";

const hmacKey = Buffer.alloc(32, 1);

describe("an inventory that takes the digests of KV v2 versions from an earlier one", () => {
  const cases: Record<string, [change: (content: ModelContent) => unknown, reads: number]> = {
    "nothing has changed": [() => undefined, 0],
    "a version was added": [({ kv2 }) => (kv2["app/api"]![2] = { data: { key: "new" } }), 1],
    "a version was destroyed": [({ kv2 }) => (kv2["app/api"]![1] = { destroyed: true }), 0],
    "a version was deleted": [
      ({ kv2 }) => (kv2["app/api"]![1] = { deletion_time: "2020-01-02T00:00:00Z" }),
      0,
    ],
    "a version was undeleted": [({ kv2 }) => (kv2["app/db"]![2] = { data: { a: "back" } }), 1],
    "a secret was deleted and created again": [
      (content) => {
        content.kv2["app/api"] = { 1: { data: { key: "new" } } };
        content.created = { "app/api": "2021-01-01T00:00:00Z" };
      },
      1,
    ],
  };
  for (const [what, [change, reads]] of Object.entries(cases))
    it(`equals a full inventory, and reads ${reads} of the versions, if ${what}`, async () => {
      const content = modelContent();
      const versionsFrom = await takeInventory(new ModelOpenBao(content), "token", { hmacKey });
      change(content);
      const server = new ModelOpenBao(content);
      const quick = await takeInventory(server, "token", { hmacKey, versionsFrom });
      assert.equal(server.requests.filter((one) => one.includes("/secret/data/")).length, reads);
      assert.equal(quick.digest, (await takeInventory(server, "token", { hmacKey })).digest);
    });

  it("ignores the earlier digests if they were made with another HMAC key", async () => {
    const server = new ModelOpenBao(modelContent());
    const versionsFrom = await takeInventory(server, "token", { hmacKey: Buffer.alloc(32, 2) });
    const quick = await takeInventory(server, "token", { hmacKey, versionsFrom });
    assert.equal(quick.digest, (await takeInventory(server, "token", { hmacKey })).digest);
  });
});
