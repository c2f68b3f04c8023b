import assert from "node:assert/strict";
import { compareInventory } from "../../../../components/openbao/inventory/compareInventory.ts";
import { withoutRotatingKeys, withValues } from "../../../../components/openbao/inventory/baseline.ts";
import { takeInventory } from "../../../../components/openbao/inventory/inventory.ts";
import { ModelOpenBao, modelContent } from "../../../support/fakes/modelOpenBao.ts";

const hmacKey = Buffer.alloc(32, 1);

describe("a secret that was listed by name, but is missing when the values are read later,", () => {
  async function namesAfter(change: (model: ModelOpenBao) => unknown): Promise<string[]> {
    const model = new ModelOpenBao(modelContent());
    const before = await takeInventory(model, "token", { hmacKey, namesOnly: true });
    change(model);
    const { entries } = withValues(before, await takeInventory(model, "token", { hmacKey, before }));
    return entries
      .filter(({ kind }) => kind === "kv1")
      .map(({ name }) => name)
      .sort();
  }

  it("stays in the inventory if its folder could not be listed", async () =>
    assert.deepEqual(await namesAfter(({ planted }) => planted.set("old/app/", 500)), [
      "old/app/db",
      "old/top",
    ]));

  it("is dropped from the inventory if its folder was listed without it, because a client may have deleted it", async () =>
    assert.deepEqual(await namesAfter(({ content }) => delete content.kv1["top"]), ["old/app/db"]));
});

describe("a transit key that has a newer version on a test server's copy than on the real server", () => {
  for (const [period, regressed] of [
    [3600, 0],
    [0, 1],
  ])
    it(`${regressed ? "counts" : "does not count"} as damaged if its auto_rotate_period is ${period}`, async () => {
      const model = new ModelOpenBao({ ...modelContent(), transitSettings: { auto_rotate_period: period } });
      const before = withoutRotatingKeys(await takeInventory(model, "token", { hmacKey }));
      model.content.transit["k1"] = 1;
      const after = await takeInventory(model, "token", { hmacKey, before });
      assert.equal(
        compareInventory(before, after, { volatile: [], inUse: true }).regressed.length,
        regressed,
      );
    });
});
