// A Raft leader that runs with the cache may have the only copy of a transit key in its memory.
import type { MountSample } from "../../cluster/stepFacts";
import { booleanAt } from "../../cluster/fields";
import { bao as baoCommand, docsPath } from "../../config/commands";
import type { RemedyPart } from "../../config/remedy";
import { DISABLE_CACHE } from "../config/cacheSetting";
import type { Credential } from "../keys/concealed";
import type { OpenBao } from "../openBaoClient";
import { findAffectedMounts } from "./affectedMounts";
import { DIFFERENCES_PAGE } from "./differences";

export const STORE_KEYS_FIRST: readonly RemedyPart[] = [
  "Store the transit keys first, and restart afterwards. Unless you have just done so, rotate each key that your applications use, one at a time, even if the mount does not list it:",
  baoCommand("write", "-f", "MOUNT/keys/NAME/rotate"),
  `The whole procedure is "Rescue transit keys" in ${docsPath(DIFFERENCES_PAGE)}.`,
];

/**
 * Returns the transit mounts whose keys the running server caches. The server itself is asked, because its ConfigMap
 * may already have the config for its next start.
 */
export async function findCachingMounts(
  bao: OpenBao,
  token: Credential,
  seconds: number,
): Promise<MountSample | undefined> {
  const { body } = await bao.request("GET", "/v1/sys/config/state/sanitized", { token });
  if (booleanAt(body, "data", DISABLE_CACHE) === true) return undefined;
  return (await findAffectedMounts(bao, token, { only: ["transit-cache"], seconds }))["transit-cache"];
}
