// Finds entries in the Raft store whose names cannot be file names. A rollback that keeps every write extracts each entry into a file.
import { unfitKeys, type UnfitKey } from "../../openbao/fileStorageNames.ts";
import { inventoryKey } from "../../openbao/inventory/inventoryStore.ts";
import { issuerKeys } from "../../openbao/issuer.ts";
import { listMounts } from "../../openbao/passiveEngines.ts";
import { storedEntries } from "../../openbao/snapshot/snapshotEntries.ts";
import { entryId, readableKeys } from "../../openbao/storageEntries/entryNames.ts";
import { Refused, type StepContext } from "../../run/step.ts";
import { takeInventoryFromPod } from "../inventorySteps.ts";
import { writeNames } from "../namesFile.ts";
import type { Membership } from "../replicas/votes.ts";
import { setConfig } from "../../config/commands.ts";

const SHOWN = 10;
/**
 * The approximate length above which a path segment of a KV v2 secret is too long for a file name. KV v2
 * encrypts each segment, which makes it longer.
 */
const KV2_BYTES = 140;

/**
 * Checks that every key of the Raft store can be the path of a file. The message shows ids instead of names,
 * because a name may itself be confidential.
 * @returns the number of entries and the size of the store
 * @throws Refused if one of the keys cannot
 */
export async function refuseUnstorableNames(
  ctx: StepContext<"strict" | "namesFile">,
  raft: Membership,
): Promise<{ readonly entries: number; readonly bytes: number }> {
  const { keys, bytes } = await storedEntries(raft.bao, raft.token, ctx.input.copyTimeoutSeconds * 1000);
  const hmacKey = await inventoryKey(ctx.kube, ctx.input.namespace);
  // Step rollback-issuer writes the issuer of identity tokens again, so its key needs no file.
  const isIssuer = issuerKeys(await listMounts(raft.bao, raft.token));
  const unfit = unfitKeys(keys.filter((key) => !isIssuer(key))).map((one) => ({
    ...one,
    id: entryId(hmacKey, one.key),
  }));
  if (unfit.length === 0) return { entries: keys.length, bytes };
  const names = ctx.input.namesFile === undefined ? [] : await namesOf(ctx, raft, unfit);
  writeNames(ctx, () => names);
  const shown = unfit.slice(0, SHOWN).map(({ id, why }) => `entry ${id}: ${why}`);
  const where =
    ctx.input.namesFile === undefined
      ? [
          "To have the next run write the names of these entries into a file:",
          setConfig({ "inventory.namesFile": "names.txt" }),
        ]
      : [`The names of these entries are in "${ctx.input.namesFile}".`];
  throw new Refused(
    `${unfit.length} of Raft's entries have names that cannot be file names, which the rollback needs (${shown.join("; ")}). Nothing was stopped`,
    "F78",
    ["Store each of these entries under another name, and delete the original.", ...where],
  );
}

/**
 * Returns the names of the affected entries as users know them, with the mount's path instead of its storage
 * prefix.
 */
async function namesOf(
  ctx: StepContext<"strict">,
  raft: Membership,
  unfit: readonly (UnfitKey & { readonly id: string })[],
): Promise<string[]> {
  const [mounts, { entries }] = await Promise.all([
    listMounts(raft.bao, raft.token),
    takeInventoryFromPod(ctx, raft.leader, { namesOnly: true }),
  ]);
  const nameOf = readableKeys(mounts);
  const known = unfit.map(({ id, key, why }) => `${id}: ${JSON.stringify(nameOf(key))} (${why})`);
  const isLong = (name: string) => name.split("/").some((part) => Buffer.byteLength(part) > KV2_BYTES);
  const long = entries.filter(({ kind, name }) => kind === "kv2" && isLong(name));
  return [
    ...known,
    ...long.map(({ name }) => `a long name in KV v2, which stores it encrypted: ${JSON.stringify(name)}`),
  ];
}
