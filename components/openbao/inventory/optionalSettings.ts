// Reads a setting that is no item while it has its default values.
import type { EntryKind } from "./entries.ts";
import { canonicalJson } from "./digester.ts";
import type { JsonObject } from "./inventoryReader.ts";
import type { InventoryWalk } from "./inventoryWalk.ts";
import { normaliseSettings } from "./settledFields.ts";

export interface OptionalSetting {
  /** The path below the mount. */
  readonly path: string;
  /**
   * What the server returns if the setting was never written. While these fields have these values, the setting is no item,
   * because a migration that starts with an empty store (reseed) would otherwise have to list it in its config.
   */
  readonly defaults?: JsonObject;
  /** Fields to leave out of the digest, because they change on their own. */
  readonly drop?: readonly string[];
}

/** The statuses of a setting that was never set (204, 400 or 404), or that this server version does not have (405). */
export const NOT_SET: readonly number[] = [204, 400, 404, 405];

export function readOptionalSetting(
  walk: InventoryWalk,
  kind: EntryKind,
  mount: string,
  { path, defaults, drop }: OptionalSetting,
): void {
  walk.later(async () => {
    const { status, data } = await walk.read(mount + path);
    if (NOT_SET.includes(status)) return;
    if (status !== 200) return walk.noteUnreadable({ kind, mount, path });
    const settings = normaliseSettings(data, drop);
    if (defaults === undefined || !hasDefaults(settings, defaults))
      walk.noteContent({ kind, mount, path }, settings);
  });
}

/** Fields that `defaults` does not name are ignored, because a newer server may have more of them. */
function hasDefaults(settings: JsonObject, defaults: JsonObject): boolean {
  return Object.entries(normaliseSettings(defaults)).every(
    ([field, value]) => canonicalJson(settings[field]) === canonicalJson(value),
  );
}
