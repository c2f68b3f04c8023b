import type { BaoSession } from "../source/baoSession.ts";
import { inParallel } from "../source/inParallel.ts";
import { CHANGES_POLICY } from "../source/tokens.ts";
import { ITEM_KINDS, LIMITED_MOUNT } from "./client/changes.ts";

/**
 * The tight quota covers only a small mount, so the time that it costs does not grow with `--keys`. A reader that
 * ignores it is blocked, and one that keeps to it needs a few seconds.
 */
const QUOTAS = {
  everyone: { rate: 2000, interval: "1s" },
  [LIMITED_MOUNT]: { path: `${LIMITED_MOUNT}/`, rate: 40, interval: "1s", block_interval: "2s" },
};
/** More secrets than two intervals of the tight quota allow, so that a burst of reads exceeds it whenever it starts. */
const LIMITED_SECRETS = 90;
const LANES = 8;

/** Permits the changes of client/changes.ts, and puts the server under rate limit quotas. */
export async function prepareServerInUse(root: BaoSession): Promise<void> {
  const policy = Object.values(ITEM_KINDS)
    .flatMap(({ path, deletePath }) => (deletePath === undefined ? [path] : [path, deletePath]))
    .map((path) => `path "${path}*" { capabilities = ["create", "update", "delete"] }`)
    .join("\n");
  await root.call("PUT", `sys/policies/acl/${CHANGES_POLICY}`, { policy });
  await root.call("POST", `sys/mounts/${LIMITED_MOUNT}`, { type: "kv", options: { version: "1" } });
  await inParallel(Array(LIMITED_SECRETS).keys(), LANES, async (index) => {
    await root.call("PUT", `${LIMITED_MOUNT}/secret-${index}`, ITEM_KINDS.kv1.body(index));
  });
  for (const [name, quota] of Object.entries(QUOTAS))
    await root.call("PUT", `sys/quotas/rate-limit/${name}`, quota);
}
