import { covers } from "./coverage.ts";
import { digestOfEntries } from "./digester.ts";
import type { Inventory, InventoryEntry } from "./entries.ts";
import { hiddenByFailedListing } from "./failedListings.ts";
import { judgeEntry, type Judgement } from "./judgeEntry.ts";
import { findCauses } from "./missingItems.ts";

/**
 * How many characters of an entry's id are shown in messages, and are listed in the config key
 * `inventory.accepted`.
 */
const SHOWN_ID_LENGTH = 8;
/** The tolerated difference between this machine's clock and the server's clock. */
const CLOCK_TOLERANCE_MS = 5 * 60_000;
/** On a server that is in use, fewer tokens than this may all expire within minutes. */
const MANY_TOKENS = 100;
/** If `inventory.volatile` covers this path, the comparison accepts that all tokens but one have expired. */
export const TOKENS = "auth/token/accessors";

/**
 * An entry that differs between two content inventories. It omits the entry's name, which may be sensitive.
 */
export interface Difference {
  /** The first 8 characters of the entry's id, which is an HMAC of its kind and name. */
  readonly id: string;
  readonly kind: InventoryEntry["kind"];
  readonly why: string;
  /** True if clients write this kind of entry during normal operation. */
  readonly byClients: boolean;
  /** The id of a cause that this item may share with others, such as a missing mount. Accepting it accepts them all. */
  readonly cause?: string;
}

export interface CompareOptions {
  /**
   * Paths (namespace and API path) that clients change constantly, so that differences there are tolerated. A
   * path covers one entry and everything below it.
   */
  readonly volatile: readonly string[];
  /** The shortened ids of entries that clients removed or replaced on purpose. @default none */
  readonly accepted?: readonly string[];
  /**
   * True if clients have used the server between the two inventories. An item is then only lost or regressed if their
   * ordinary activity does not explain the difference. @default false
   */
  readonly inUse?: boolean;
}

interface BeforeAfter {
  readonly before: number;
  readonly after: number;
}

/**
 * Returns true if a count has dropped to a tenth or less. Tokens and leases expire on their own, but normally
 * not all at once.
 */
export function hasFallen({ before, after }: BeforeAfter): boolean {
  return before > 0 && after * 10 <= before;
}

/**
 * Returns true if the tokens appear to be lost: their count has dropped sharply, and only the token that took
 * the content inventory is left. One remaining token is accepted if a server that is in use had only a few, or if tokens
 * are configured as volatile.
 */
function areTokensLost(tokens: BeforeAfter, { volatile, inUse }: CompareOptions): boolean {
  const mayRunOut =
    (inUse === true && tokens.before < MANY_TOKENS) || volatile.some((prefix) => covers(prefix, TOKENS));
  return hasFallen(tokens) && tokens.after <= (mayRunOut ? 0 : 1);
}

export interface Comparison {
  /** True if the earlier inventory lacks digests that could not be decrypted. */
  readonly wasLocked?: true;
  /**
   * The overall result. "failed" means that an entry was lost or regressed, or that the tokens were lost.
   * "warn" means that an entry changed without a new version to explain it, that an entry could not be
   * compared, or that few tokens or leases are left.
   */
  readonly verdict: "equal" | "warn" | "failed";
  readonly equal: number;
  /** How many of the equal items are only known to exist, because the earlier inventory has nothing but their names. */
  readonly byNameOnly: number;
  /**
   * The number of transit keys that decrypted the earlier content inventory's test ciphertext to the same
   * plaintext.
   */
  readonly decrypted: number;
  /**
   * Entries that have a newer version, and whose older versions are equal wherever both inventories have
   * them.
   */
  readonly newer: readonly Difference[];
  readonly changed: readonly Difference[];
  readonly lost: readonly Difference[];
  /** The missing items that clients may have deleted. It is absent unless the server was in use. */
  readonly deleted?: readonly Difference[];
  readonly regressed: readonly Difference[];
  readonly added: readonly Difference[];
  /**
   * Entries that differ but are tolerated, because they are under a volatile path or their id is accepted.
   */
  readonly excused: readonly Difference[];
  readonly notCompared: { readonly entries: readonly Difference[]; readonly mounts: readonly string[] };
  readonly tokensLost: boolean;
  readonly counts: {
    readonly entries: BeforeAfter;
    readonly tokens: BeforeAfter;
    readonly leases: BeforeAfter;
  };
  /**
   * A digest of the earlier content inventory's entries, without the excused ones. Neither digest includes
   * entries that were added later, which are listed in `added`. A server creates some entries itself at
   * startup, such as a namespace's default OIDC key.
   */
  readonly digestBefore: string;
  readonly digestAfter: string;
  readonly sameDigest: boolean;
}

type Outcome = Judgement["outcome"] | "lost" | "deleted" | "added" | "excused";

interface Finding {
  readonly entry: InventoryEntry;
  readonly outcome: Outcome;
  readonly why: string;
  readonly cause?: string;
}

/**
 * Compares two content inventories entry by entry.
 * @throws Error if they were taken with different HMAC keys
 */
export function compareInventory(before: Inventory, after: Inventory, requested: CompareOptions): Comparison {
  const options = acceptExpired(requested, before, after);
  const findings = [...findingsOf(before, after, options)];
  const group = (outcome: Outcome) => findings.filter((f) => f.outcome === outcome).map(difference);
  const known = new Map(before.entries.map(({ id, probe }) => [id, probe]));
  const digestComparable = (inventory: Inventory) =>
    digestOfEntries(inventory.entries.filter((entry) => known.has(entry.id) && !isExcused(entry, options)));
  const [digestBefore, digestAfter] = [digestComparable(before), digestComparable(after)];
  const groups = {
    newer: group("newer"),
    changed: group("changed"),
    lost: group("lost"),
    ...(options.inUse === true && { deleted: group("deleted") }),
    regressed: group("regressed"),
    added: group("added"),
    excused: group("excused"),
  };
  const unreadable = group("notCompared");
  const counts = {
    entries: { before: before.entries.length, after: after.entries.length },
    tokens: { before: before.counts.tokens, after: after.counts.tokens },
    leases: { before: countLeases(before), after: countLeases(after) },
  };
  const tokensLost = areTokensLost(counts.tokens, options);
  const failed = groups.lost.length + groups.regressed.length > 0 || tokensLost;
  const fallen = hasFallen(counts.tokens) || hasFallen(counts.leases);
  const warn = groups.changed.length + unreadable.length > 0 || fallen;
  return {
    verdict: failed ? "failed" : warn ? "warn" : "equal",
    equal: findings.filter((f) => f.outcome === "equal").length,
    byNameOnly: findings.filter((f) => f.outcome === "equal" && f.entry.digests.length === 0).length,
    ...(before.isLocked && { wasLocked: true }),
    decrypted: after.entries.filter(({ id, probe }) => probe && probe.digest === known.get(id)?.digest)
      .length,
    ...groups,
    notCompared: {
      entries: unreadable,
      mounts: [...new Set([...before.notCompared, ...after.notCompared])].sort(),
    },
    tokensLost,
    counts,
    digestBefore,
    digestAfter,
    sameDigest: digestBefore === digestAfter,
  };
}

/**
 * Lists the differences between two content inventories with the entries' names, which other output omits.
 * Use it only for a file that the user has requested. Entries that are equal or newer are left out.
 */
export function differenceNames(before: Inventory, after: Inventory, options: CompareOptions): string[] {
  const entries = [...findingsOf(before, after, acceptExpired(options, before, after))]
    .filter(({ outcome }) => outcome !== "equal" && outcome !== "newer")
    .map(
      ({ entry, outcome, why, cause }) =>
        `${outcome} ${cause ?? shownId(entry)}: ${entry.kind} ${JSON.stringify(entry.name)} (${why})`,
    );
  const mounts = new Set([...before.notCompared, ...after.notCompared]);
  return [...entries.sort(), ...[...mounts].sort().map((mount) => `not compared: ${JSON.stringify(mount)}`)];
}

/**
 * Returns the options with additional accepted ids: entries that are missing from the later inventory because
 * they have expired.
 */
function acceptExpired(options: CompareOptions, before: Inventory, after: Inventory): CompareOptions {
  const remaining = new Set(after.entries.map(({ id }) => id));
  const end = Date.parse(after.takenAt) + CLOCK_TOLERANCE_MS;
  const expired = before.entries.filter(
    ({ id, until }) => until && Date.parse(until) < end && !remaining.has(id),
  );
  return { ...options, accepted: [...(options.accepted ?? []), ...expired.map(shownId)] };
}

function* findingsOf(before: Inventory, after: Inventory, options: CompareOptions): Generator<Finding> {
  if (before.keyId !== after.keyId) {
    throw new Error(
      `the two inventories cannot be compared, because they were taken with different keys (${before.keyId} and ${after.keyId}); take both again`,
    );
  }
  const later = new Map(after.entries.map((entry) => [entry.id, entry]));
  const judgeMissing = missingItemJudge(before, after, options);
  for (const entry of before.entries) {
    const match = later.get(entry.id);
    later.delete(entry.id);
    const found = match === undefined ? judgeMissing(entry) : judgeEntry(entry, match, options.inUse);
    yield { entry, ...excuse(found, entry, options) };
  }
  for (const entry of later.values()) yield { entry, outcome: "added", why: "absent before" };
}

/** Returns the function that judges an item that the later inventory lacks. */
function missingItemJudge(
  before: Inventory,
  after: Inventory,
  options: CompareOptions,
): (entry: InventoryEntry) => Omit<Finding, "entry"> {
  if (options.inUse !== true) return () => ({ outcome: "lost", why: "absent after" });
  const causeOf = findCauses(before, after, (entry) => isExcused(entry, options));
  const isHidden = hiddenByFailedListing(after);
  return (entry) => {
    const cause = causeOf(entry);
    if (cause !== undefined) return { outcome: "lost", why: cause.why, cause: shownId(cause) };
    return isHidden(entry)
      ? { outcome: "notCompared", why: "its folder cannot be listed" }
      : { outcome: "deleted", why: "absent after" };
  };
}

function excuse(
  found: Omit<Finding, "entry">,
  entry: InventoryEntry,
  options: CompareOptions,
): Omit<Finding, "entry"> {
  if (found.outcome === "equal" || found.outcome === "newer") return found;
  const isAccepted = found.cause !== undefined && options.accepted?.includes(found.cause) === true;
  return isAccepted || isExcused(entry, options)
    ? { outcome: "excused", why: `${found.outcome}: ${found.why}` }
    : found;
}

function isExcused(entry: InventoryEntry, { volatile, accepted = [] }: CompareOptions): boolean {
  return accepted.includes(shownId(entry)) || volatile.some((prefix) => covers(prefix, entry.name));
}

/** Returns the part of an id that messages show. */
export function shownId({ id }: Pick<InventoryEntry, "id">): string {
  return id.slice(0, SHOWN_ID_LENGTH);
}

function difference({ entry, why, cause }: Finding): Difference {
  return {
    id: shownId(entry),
    kind: entry.kind,
    why,
    byClients: isByClients(entry),
    ...(cause !== undefined && { cause }),
  };
}

/**
 * Returns true for entries that clients write during normal operation: KV secrets, and the entity aliases and
 * groups that a login updates.
 */
function isByClients({ kind, name }: InventoryEntry): boolean {
  return kind === "kv1" || kind === "kv2" || /(^|\/)identity\/(entity-alias|group)\/id\//.test(name);
}

function countLeases(inventory: Inventory): number {
  return Object.values(inventory.counts.leases).reduce((sum, count) => sum + count, 0);
}
