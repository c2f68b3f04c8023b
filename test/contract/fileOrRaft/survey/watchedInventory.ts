import type { Inventory } from "../../../../components/openbao/inventory/entries.ts";
import { takeInventory } from "../../../../components/openbao/inventory/inventory.ts";
import type { OpenBao } from "../../../../components/openbao/openBaoClient.ts";

export interface WatchedInventory {
  readonly inventory: Inventory;
  /** The paths, with their namespace, that were read and have an item. An item that is only a listed name does not count. */
  readonly recordedPaths: ReadonlySet<string>;
}

export async function takeWatchedInventory(
  bao: OpenBao,
  token: string,
  before: Inventory | undefined,
): Promise<WatchedInventory> {
  const read = new Set<string>();
  const watched: OpenBao = {
    where: bao.where,
    close: () => undefined,
    request(method, path, call) {
      if (method === "GET") read.add((call?.namespace ?? "") + path.slice("/v1/".length));
      return bao.request(method, path, call);
    },
  };
  const inventory = await takeInventory(watched, token, { hmacKey: Buffer.alloc(32), before });
  const names = inventory.entries.map(({ name }) => name);
  return { inventory, recordedPaths: new Set(names.filter((name) => read.has(name))) };
}
