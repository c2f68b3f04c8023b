import type { OpenBao } from "../../../components/openbao/openBaoClient.ts";
import { takeInventory } from "../../../components/openbao/inventory/inventory.ts";
import { inventoryKey, saveInventory } from "../../../components/openbao/inventory/inventoryStore.ts";
import type { AnyContext } from "../../../components/run/step.ts";
import { ModelOpenBao, modelContent, type ModelContent } from "./modelOpenBao.ts";
import { StepFixture } from "../fixtures/stepContext.ts";
import { intercepted } from "./fakeOpenBao.ts";
import { storeOf } from "../fixtures/inventoryAccess.ts";

/**
 * Returns the context for step compare-verify: a migrated store with a stored inventory. The servers answer
 * from `ModelOpenBao`, which has a mount "cloud/" of a type that the inventory does not know.
 * @param change what clients have changed since the inventory
 */
export async function comparing(
  change: (content: ModelContent) => void = () => undefined,
): Promise<{ context: AnyContext; said: string[] }> {
  const { kube, context, said } = new StepFixture("compare-verify").onRaft();
  const content = modelContent();
  const model = new ModelOpenBao(content);
  const bao = served(context, model);
  const hmacKey = await inventoryKey(kube, "openbao");
  await saveInventory(storeOf(kube), "cutover", await takeInventory(model, "token", { hmacKey }));
  change(content);
  return { context: { ...context, bao }, said };
}

/** Returns the context's servers, with `model` answering all requests for content. */
export function served(context: AnyContext, model: OpenBao): AnyContext["bao"] {
  const ofNode = /^\/v1\/sys\/(seal-status|health|leader|storage|unseal|step-down)/;
  return intercepted(context, ({ method, path, call }) =>
    ofNode.test(path) ? undefined : model.request(method, path, call),
  );
}
