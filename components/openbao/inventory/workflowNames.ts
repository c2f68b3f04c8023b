// Lists the workflows of one namespace. Only a scan finds those in folders on every version of OpenBao that has workflows.
import { textsAt } from "../../cluster/fields.ts";
import { OpenBaoUnreachable } from "../openBaoClient.ts";
import { TokenRefused } from "./inventoryReader.ts";
import type { InventoryWalk } from "./inventoryWalk.ts";

/** The statuses of a namespace without workflows (404), and of a version without them (404 or 405). */
const NONE: readonly number[] = [404, 405];

/**
 * Returns the whole path of each workflow below `top`.
 * @throws TokenRefused if the token may not scan, and a LIST cannot replace that
 */
export async function workflowNames(walk: InventoryWalk, top: string): Promise<readonly string[]> {
  try {
    const { status, data } = await walk.read(top, "?scan=true");
    if (status !== 200 && !NONE.includes(status)) walk.listingFailed(top, status);
    return textsAt(data, "keys");
  } catch (refusal) {
    if (!(refusal instanceof TokenRefused)) throw refusal;
    // Up to 2.7.2, the server closes the connection at a folder. If a workflow has the folder's name, it lists that one twice.
    const names = await listFolder(walk, top, "").catch((error: unknown) => {
      throw error instanceof OpenBaoUnreachable ? refusal : error;
    });
    if (new Set(names).size < names.length) throw refusal;
    return names;
  }
}

/** Unlike every other LIST, this one returns whole paths, and not the names within the folder. */
async function listFolder(walk: InventoryWalk, top: string, folder: string): Promise<string[]> {
  const { status, keys } = await walk.list(top + folder);
  if (status !== 200 && !NONE.includes(status)) walk.listingFailed(top, status, top + folder);
  const names: string[] = [];
  for (const key of keys) {
    if (!key.endsWith("/")) names.push(key);
    else if (key.length > folder.length) names.push(...(await listFolder(walk, top, key)));
  }
  return names;
}
