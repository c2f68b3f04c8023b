// Takes and compares two inventories of 100,000 items. It runs as a separate process, so that its heap can be
// limited.
import { compareInventory } from "../../../../components/openbao/inventory/compareInventory.ts";
import { takeInventory } from "../../../../components/openbao/inventory/inventory.ts";
import { packInventory, unpackInventory } from "../../../../components/openbao/inventory/inventoryChunks.ts";
import type { OpenBao } from "../../../../components/openbao/openBaoClient.ts";
import { ModelOpenBao, modelContent } from "../../../support/fakes/modelOpenBao.ts";

const ENTRIES = 100_000;

async function main(): Promise<void> {
  const content = modelContent();
  for (let n = 0; n < ENTRIES; n++) content.kv1[`service-${n}`] = { password: `value-of-${n}` };
  const model = new ModelOpenBao(content);
  const hmacKey = Buffer.alloc(32, 1);
  // As in the steps, the first inventory is read back from its stored form.
  const before = unpackInventory(packInventory(await takeInventory(model, "token", { hmacKey })));
  // The second one is read under a rate limit quota, where requests wait in a queue.
  const quota = { status: 200, body: { data: { keys: ["everyone"], rate: 100_000 } } };
  const limited: OpenBao = {
    where: model.where,
    close: () => undefined,
    request: (method, path, call) =>
      path.includes("/quotas/") ? Promise.resolve(quota) : model.request(method, path, call),
  };
  const after = await takeInventory(limited, "token", { hmacKey, before });
  const { equal, verdict } = compareInventory(before, after, { volatile: ["sys/quotas"] });
  console.log(JSON.stringify({ equal, verdict, peakMiB: Math.round(process.resourceUsage().maxRSS / 1024) }));
}

void main();
