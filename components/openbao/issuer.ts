// The issuer of identity tokens. OpenBao stores this setting once in each namespace, under a key that ends in a slash. No
// copy between file storage and Raft can keep such a key, so the program writes the setting again through the API.
import type { Mount } from "./passiveEngines";

/** Returns a function that recognises the storage key of an issuer, with its final slash or without it. */
export function issuerKeys(mounts: readonly Mount[]): (key: string) => boolean {
  const stores = new Set(
    mounts.filter(({ builtIn }) => builtIn === "identity").map(({ storage }) => storage),
  );
  return (key) => stores.has(/^(.*)\/oidc_tokens\/config\/?$/.exec(key)?.[1] ?? "");
}
