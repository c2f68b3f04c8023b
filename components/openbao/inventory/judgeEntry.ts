import type { InventoryEntry } from "./entries.ts";

export interface Judgement {
  readonly outcome: "equal" | "newer" | "changed" | "regressed" | "notCompared";
  readonly why: string;
}

type Digests = ReadonlyMap<string, string>;

const FAILED_PROBE: Judgement = {
  outcome: "regressed",
  why: "an old ciphertext no longer decrypts to the same plaintext",
};

/**
 * Compares the two records of an entry that exists in both inventories. A change that no client can have
 * made, such as a lower version number, has the outcome "regressed".
 * @param inUse true if clients may have deleted a secret and created it again, which restarts its version numbers
 */
export function judgeEntry(before: InventoryEntry, after: InventoryEntry, inUse = false): Judgement {
  const mayBeRecreated =
    inUse && before.kind === "kv2" && (before.created === undefined || before.created !== after.created);
  if (before.digests.length === 0) return judgeWithoutDigests(before, after, mayBeRecreated);
  if (after.digests.length === 0) return { outcome: "notCompared", why: "only its name was read after" };
  if (failsProbe(before, after)) return FAILED_PROBE;
  const [old, now] = [digestsByLabel(before.digests), digestsByLabel(after.digests)];
  const unreadable = [...now].filter(([, digest]) => digest === "u").map(([label]) => label);
  if (unreadable.some((label) => old.get(label) !== "u")) {
    return { outcome: "regressed", why: "readable before, unreadable after" };
  }
  if (before.version === undefined && old.has("")) {
    return {
      outcome: "notCompared",
      why: unreadable.length > 0 ? "unreadable on both sides" : "unreadable before",
    };
  }
  // OpenBao lists a transit key's versions only from min_decryption_version on. If the key's settings
  // changed, old versions may therefore be hidden instead of lost.
  const mayHideOldest =
    before.kind === "transit-key" && old.get("c") !== now.get("c") && versionNumbers(now).length > 0;
  const versions = judgeVersions(before.version ?? 0, after.version ?? 0, old, now, mayHideOldest);
  if (mayBeRecreated && versions.outcome === "regressed") return { ...versions, outcome: "changed" };
  if (versions.outcome !== "equal" && versions.outcome !== "newer") return versions;
  if (old.get("i") !== now.get("i")) {
    return {
      outcome: "regressed",
      why: "a different mount at the same path (uuid, accessor or type differs)",
    };
  }
  if (old.get("c") !== now.get("c")) {
    return { outcome: "changed", why: before.version === undefined ? "content differs" : "settings differ" };
  }
  if (unreadable.length > 0) return { outcome: "notCompared", why: "a version is unreadable on both sides" };
  return versions;
}

function failsProbe({ probe: before }: InventoryEntry, { probe: after }: InventoryEntry): boolean {
  return before?.ciphertext === after?.ciphertext && before?.digest !== after?.digest;
}

/** An entry whose digests are locked still has its version and its test ciphertext. One that was only listed has neither. */
function judgeWithoutDigests(
  before: InventoryEntry,
  after: InventoryEntry,
  mayBeRecreated: boolean,
): Judgement {
  if (failsProbe(before, after)) return FAILED_PROBE;
  const versions = judgeVersions(before.version ?? 0, after.version ?? Infinity, new Map(), new Map(), false);
  if (versions.outcome !== "regressed") return { outcome: "equal", why: "only its name was read before" };
  return mayBeRecreated ? { ...versions, outcome: "changed" } : versions;
}

/**
 * Compares the versions of one entry in the earlier and the later inventory.
 * @param mayHideOldest true if the oldest versions may be missing even though no new version was written
 */
function judgeVersions(
  oldVersion: number,
  newVersion: number,
  old: Digests,
  now: Digests,
  mayHideOldest: boolean,
): Judgement {
  if (newVersion < oldVersion) {
    return { outcome: "regressed", why: `version went back from ${oldVersion} to ${newVersion}` };
  }
  const oldest = Math.min(...versionNumbers(now));
  let touched: string | undefined;
  for (const n of versionNumbers(old)) {
    const [then, next] = [old.get(String(n))!, now.get(String(n))];
    if (next === undefined) {
      // Writing a new version may evict the oldest versions. Any other missing version is a regression.
      if ((newVersion === oldVersion && !mayHideOldest) || n > oldest)
        return { outcome: "regressed", why: `version ${n} is gone` };
    } else if (then !== next) {
      if (then === "x") return { outcome: "regressed", why: `version ${n} was destroyed and is back` };
      if (then.startsWith("l:") && next.startsWith("l:")) {
        return { outcome: "regressed", why: `version ${n} has different content` };
      }
      touched = `version ${n} was deleted, undeleted or destroyed`;
    }
  }
  if (touched !== undefined) return { outcome: "changed", why: touched };
  const extra = versionNumbers(now).some((n) => n <= oldVersion && !old.has(String(n)));
  if (extra) return { outcome: "changed", why: "an older version is available again" };
  return newVersion > oldVersion
    ? { outcome: "newer", why: `version ${oldVersion} to ${newVersion}` }
    : { outcome: "equal", why: "" };
}

/**
 * Splits each digest at its first colon into a label and a value. For example, "3:l:abc" has the label "3"
 * and the value "l:abc", and "u" has the label "" and the value "u".
 */
function digestsByLabel(digests: readonly string[]): Digests {
  return new Map(
    digests.map((digest) => {
      const colon = digest.indexOf(":");
      return [digest.slice(0, Math.max(0, colon)), digest.slice(colon + 1)];
    }),
  );
}

function versionNumbers(digests: Digests): number[] {
  return [...digests.keys()].filter((label) => /^\d+$/.test(label)).map(Number);
}
