import assert from "node:assert/strict";
import { takeInventory } from "../../../../components/openbao/inventory/inventory.ts";
import { saveInventory } from "../../../../components/openbao/inventory/inventoryStore.ts";
import { runPhases } from "../../../../components/steps/runStep.ts";
import { reseedCheck } from "../../../../components/steps/backup/reseedCheck.ts";
import { StepFixture } from "../../../support/fixtures/stepContext.ts";
import { ModelOpenBao, modelContent } from "../../../support/fakes/modelOpenBao.ts";
import { refuses } from "../../../support/refuses.ts";
import { storeOf } from "../../../support/fixtures/inventoryAccess.ts";

describe("step reseed-check (I48)", () => {
  async function inventoried(): Promise<StepFixture> {
    const one = new StepFixture("reseed-check");
    const hmacKey = Buffer.alloc(32);
    const inventory = await takeInventory(new ModelOpenBao(modelContent()), "t", { hmacKey });
    await saveInventory(storeOf(one.kube), "cutover", inventory);
    one.kube.writes.length = 0;
    return one;
  }

  it("refuses if mounts are neither rebuilt nor discarded, and lists them with counts but without the names of secrets", async () => {
    const one = await inventoried();
    const context = one.on("reseed", { reseed: { jobs: [], discard: ["old/"] } });
    const error = await refuses(runPhases(reseedCheck, context), "I48");
    assert.match(error.message, /secret\/ \(kv2, 2\)/);
    assert.doesNotMatch(error.message, /app/);
  });

  it("passes if every path is either rebuilt by a Job or listed as discarded", async () => {
    const one = await inventoried();
    const jobs = [{ kind: "CronJob" as const, name: "vault-config", rebuilds: ["secret/", "sys/"] }];
    const context = one.on("reseed", { reseed: { jobs, discard: ["old/", "transit/", "cloud/"] } });
    const { observed } = await runPhases(reseedCheck, context);
    assert.equal(observed["uncovered"], 0);
  });

  it("refuses an unlisted mount whose content this program cannot read", async () => {
    const one = await inventoried();
    const context = one.on("reseed", { reseed: { jobs: [], discard: ["secret", "sys", "old", "transit"] } });
    await assert.rejects(runPhases(reseedCheck, context), /cloud\/ \(unread, 1\).*\[I48\]/);
  });
});
