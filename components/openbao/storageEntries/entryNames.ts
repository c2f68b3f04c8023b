// Refers to a storage entry in a message, and in the file that `inventory.namesFile` names.
import { createHmac } from "node:crypto";
import type { Mount } from "../passiveEngines.ts";
import { mountStorageOf } from "./cleanNames.ts";

/** Returns the id that messages show in place of a key, which may be confidential. */
export function entryId(hmacKey: Buffer, key: string): string {
  return createHmac("sha256", hmacKey).update(key).digest("hex").slice(0, 8);
}

/** Returns a function that gives a key as users know it, with the paths of its namespace and mount in place of their uuids. */
export function readableKeys(mounts: readonly Mount[]): (key: string) => string {
  const paths = new Map(mounts.map(({ storage, path }) => [storage, path]));
  for (const { storage, namespace } of mounts)
    if (namespace !== "") paths.set(storage.split("/", 2).join("/"), namespace);
  return (key) => {
    const prefix = [mountStorageOf(key), key.split("/", 2).join("/")].find((one) => paths.has(one ?? ""));
    return prefix === undefined ? key : paths.get(prefix) + key.slice(prefix.length + 1);
  };
}
