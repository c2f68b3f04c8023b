import type { OpenBao } from "../../components/openbao/openBaoClient";
import { takeInventory } from "../../components/openbao/inventory/inventory";
import { inventoryKey, saveInventory } from "../../components/openbao/inventory/inventoryStore";
import type { AnyContext } from "../../components/run/step";
import { ModelOpenBao, modelContent, type ModelContent } from "./fakes/modelOpenBao";
import { StepFixture } from "./fixtures/stepContext";
import { intercepted } from "./fakes/fakeOpenBao";

/**
 * A moved store with a stored inventory, before step compare-verify. It answers as the model does, with a mount "cloud/" of
 * a type that no reader knows.
 * @param change what clients have done since the inventory
 */
export async function comparing(
  change: (content: ModelContent) => void = () => undefined,
): Promise<{ context: AnyContext; said: string[] }> {
  const { kube, context, said } = new StepFixture("compare-verify").onRaft();
  const content = modelContent();
  const model = new ModelOpenBao(content);
  const bao = served(context, model);
  const hmacKey = await inventoryKey(kube, "openbao");
  await saveInventory(kube, "openbao", "cutover", await takeInventory(model, "token", { hmacKey }));
  change(content);
  return { context: { ...context, bao }, said };
}

/** The context's servers, with the model's content. */
export function served(context: AnyContext, model: OpenBao): AnyContext["bao"] {
  const ofNode = /^\/v1\/sys\/(seal-status|health|leader|storage|unseal|step-down)/;
  return intercepted(context, ({ method, path, call }) =>
    ofNode.test(path) ? undefined : model.request(method, path, call),
  );
}
