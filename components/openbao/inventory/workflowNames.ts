// Lists the workflows of one namespace. Only a scan finds those in folders on every version of OpenBao that has workflows.
import { textsAt } from "../../cluster/fields.ts";
import type { InventoryWalk } from "./inventoryWalk.ts";

/** The statuses of a namespace without workflows (404), and of a version without them (404 or 405). */
const NONE: readonly number[] = [404, 405];

/** Returns the whole path of each workflow below `top`. */
export async function workflowNames(walk: InventoryWalk, top: string): Promise<readonly string[]> {
  const { status, data } = await walk.read(top, "?scan=true");
  if (status !== 200 && !NONE.includes(status)) walk.listingFailed(top, status);
  return textsAt(data, "keys");
}
