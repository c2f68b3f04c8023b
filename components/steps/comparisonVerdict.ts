// Compares the running server with a stored inventory, and decides whether the run may go on.
//
// If a Job has verified every storage entry of the copy while the server was stopped, that is the verdict on loss. The
// running server is then expected to differ, and only a difference that clients do not explain stops the run. Without such a
// copy, or with `inventory.strict`, every missing item stops it.
import { randomBytes } from "node:crypto";
import type { Facts, NotCompared } from "../cluster/stepFacts.ts";
import { amount } from "../text/text.ts";
import { docsPath, bao as baoCommand, setConfig, type Command } from "../config/commands.ts";
import {
  compareInventory,
  differenceNames,
  hasFallen,
  TOKENS,
  type CompareOptions,
  type Comparison,
} from "../openbao/inventory/compareInventory.ts";
import type { Inventory } from "../openbao/inventory/entries.ts";
import { concludeComparison } from "../run/comparisonLine.ts";
import { Refused, type StepContext } from "../run/step.ts";
import { whereNamesAre, writeNames } from "./namesFile.ts";
import { Digester } from "../openbao/inventory/digester.ts";
import { readState } from "../run/state/readState.ts";

type ComparisonFacts = Facts<"compare-cutover">;

const SHOWN = 10;
/**
 * The start of the advice on accepting differences. The caller completes the last sentence, for example with
 * "you can do without go into inventory.accepted".
 */
export const HOW_TO_ACCEPT =
  "If you set openbao-migration:inventory.namesFile to a path, the next run writes the ids and names of these items to that file. The ids of the items that";

/** Returns true if step carry has verified the copy, and the user has not asked for a strict comparison. */
export async function toleratesClients({ input, journal }: StepContext<"strict">): Promise<boolean> {
  if (input.strict === true || !input.method.copiesEntries) return false;
  const { copiesInPod, step } = await readState({ journal });
  // The pod that has verified the copy may be gone before a run reads its result.
  return step("carry").isDone || (copiesInPod && step("carry").isFound);
}

/** Returns the command that adds these ids to `inventory.accepted`. */
export function acceptIds(
  { input }: Pick<StepContext<"accepted">, "input">,
  ids: readonly string[],
): Command {
  const firstFree = input.accepted?.length ?? 0;
  return setConfig(Object.fromEntries(ids.map((id, at) => [`inventory.accepted[${firstFree + at}]`, id])));
}

export interface VerdictOptions extends Omit<CompareOptions, "accepted"> {
  /** A clause that tells the user what is still intact if the comparison fails. */
  readonly stillIntact: string;
  /** True if the earlier inventory has the values of only a sample of the secrets. @default false */
  readonly isSampled?: boolean;
  /** True if the secrets outside that sample have just been shown to be readable. @default false */
  readonly hasReadAll?: boolean;
  /** Makes a strict comparison refuse the changes that only an administrator can make, too. @default false */
  readonly refusesChanges?: boolean;
  /** Further warnings to show and to record. @default none */
  readonly warnings?: readonly string[];
  /** Further lines for the file that `inventory.namesFile` names. @default none */
  readonly furtherNames?: readonly string[];
}

/**
 * Compares two inventories of the real server, logs the result, and returns it for the journal.
 * @throws Refused if the run must not go on (F23)
 */
export function judgeLiveServer(
  ctx: StepContext<"accepted" | "namesFile">,
  before: Inventory,
  after: Inventory,
  {
    stillIntact,
    isSampled,
    hasReadAll,
    refusesChanges,
    warnings: further = [],
    furtherNames = [],
    ...allowed
  }: VerdictOptions,
): ComparisonFacts {
  const options = { ...allowed, accepted: ctx.input.accepted };
  const comparison = compareInventory(before, after, options);
  writeNames(ctx, () => [...furtherNames, ...differenceNames(before, after, options)]);
  const isStrict = options.inUse !== true;
  const warnings = [...further, ...decreaseWarnings(comparison)];
  for (const line of [...(isStrict ? differenceLines(comparison) : []), ...warnings]) ctx.log(line);
  const facts: ComparisonFacts = {
    ...comparisonFacts(comparison),
    ...(isSampled === true && { sampled: true }),
    ...(hasReadAll === true && { outsideSample: "read" }),
  };
  concludeComparison(ctx, facts, {
    judge() {
      if (isStrict) assertNothingLost(comparison, stillIntact);
      else assertExplained(ctx, comparison, stillIntact);
      assertTokens(comparison, stillIntact);
      if (isStrict && refusesChanges === true) assertUnchanged(comparison, stillIntact);
    },
  });
  return { ...facts, warnings: warnings.length > 0 ? warnings : undefined };
}

/** @throws Refused if a server that is in use differs in a way that its clients do not explain */
function assertExplained(
  { input }: StepContext<"accepted" | "namesFile">,
  { lost, regressed }: Comparison,
  stillIntact: string,
): void {
  const causes = new Map(
    [...lost, ...regressed].map(({ id, kind, why, cause }) => [
      cause ?? id,
      cause === undefined ? `${kind} item: ${why}` : why,
    ]),
  );
  if (causes.size === 0) return;
  const shown = [...causes].slice(0, SHOWN);
  const rest = causes.size > SHOWN ? `; and ${causes.size - SHOWN} more` : "";
  throw new Refused(
    `the running server differs from the inventory in a way that ordinary client activity does not explain: ${shown.map(([id, why]) => `${why} (id ${id})`).join("; ")}${rest}. This step has changed nothing, and ${stillIntact}`,
    "F23",
    [
      ...whereNamesAre(input),
      "If you know that somebody made these changes on purpose, accept them:",
      acceptIds(
        { input },
        shown.map(([id]) => id),
      ),
      `Otherwise do not go on, and read ${docsPath("troubleshooting.md#the-content-differs")}.`,
    ],
  );
}

/** @throws Refused if a strict comparison has found an item that is missing, or older than before */
function assertNothingLost({ lost, regressed }: Comparison, stillIntact: string): void {
  if (lost.length + regressed.length === 0) return;
  throw new Refused(
    `found ${amount(lost.length, "item")} lost and ${regressed.length} older than in the inventory; expected none. ` +
      `${HOW_TO_ACCEPT} clients removed or replaced on purpose go into inventory.accepted (${docsPath("troubleshooting.md#the-content-differs")} has the commands). If other items are affected, stop here: ${stillIntact}`,
    "F23",
  );
}

/**
 * Checks that the items that only an administrator can change are the same as before the old server was
 * stopped.
 * @throws Refused if they differ, because the server may then be running on another store
 */
function assertUnchanged({ changed }: Comparison, stillIntact: string): void {
  const unexpected = changed.filter(({ byClients }) => !byClients);
  if (unexpected.length === 0) return;
  const kinds = [...new Set(unexpected.map(({ kind }) => kind))].sort().join(", ");
  throw new Refused(
    `${amount(unexpected.length, "item")} (${kinds}) changed since the inventory just before the stop. Only an administrator ` +
      `can change these, or another version of the server shows them differently. ${HOW_TO_ACCEPT} changed on purpose go into inventory.accepted, ` +
      `or, if there are many, their parent path into inventory.volatile. If other items are affected, stop here: ${stillIntact}`,
    "F23",
  );
}

/**
 * Checks that the tokens have survived the migration.
 * @throws Refused if the server lists no token any more, or if only this program's own token is left of many
 */
function assertTokens({ tokensLost, counts: { tokens } }: Comparison, stillIntact: string): void {
  if (!tokensLost) return;
  if (tokens.after > 0)
    throw new Refused(
      `the server lists only one token, which is the token that this program uses, but listed ${tokens.before} when the inventory was taken; expected more than a tenth of them to remain. If all ` +
        `other tokens have expired or were revoked, put "${TOKENS}" into openbao-migration:inventory.volatile. Otherwise clients have ` +
        `lost their tokens: stop here, ${stillIntact}`,
      "F23",
    );
  throw new Refused(
    `the server lists no token, but listed ${tokens.before} when the inventory was taken; expected at least the token that this program uses. Either the list of tokens ` +
      `cannot be read, or the server runs on another store; ${stillIntact}`,
    "F23",
    [
      "OpenBao does not list batch tokens: if the program uses one, give it a service token. Otherwise read the server's log, and list the tokens yourself:",
      baoCommand("list", "auth/token/accessors"),
    ],
  );
}

/**
 * Returns log lines for the first differences of each kind. They show ids instead of names, because the name of an item may
 * itself be confidential.
 */
function differenceLines({ lost, regressed, changed }: Comparison): string[] {
  return Object.entries({ lost, regressed, changed }).flatMap(([what, differences]) =>
    differences.slice(0, SHOWN).map(({ id, kind, why }) => `${what}: ${kind} item ${id}: ${why}`),
  );
}

/**
 * Returns warnings if far fewer tokens or leases are left than before. This is not an error, because they may
 * have expired.
 */
function decreaseWarnings({ counts: { tokens, leases } }: Comparison): string[] {
  return Object.entries({ tokens, leases })
    .filter(([, counted]) => hasFallen(counted))
    .map(
      ([what, { before, after }]) =>
        `warning: ${after} of ${before} ${what} are left. If the others have not expired, find out why before you go on [F23]`,
    );
}

/**
 * Counts the mounts and paths whose content was not read, and lists their types but not their paths, which may be confidential.
 * @param mounts each path, followed by its type or the reason in parentheses
 */
export function mountsNotCompared(mounts: readonly string[]): Partial<NotCompared> {
  const types = new Set(mounts.map((mount) => /\(([^()]*)\)$/.exec(mount)?.[1] ?? "unknown"));
  return {
    mountsNotCompared: new Set(mounts).size,
    typesNotCompared: [...types].sort().slice(0, 20).join(", ") || undefined,
  };
}

/** Returns what the journal records of a comparison: counts, and digests whose key is discarded, so that they test no guess. */
export function comparisonFacts(comparison: Comparison): ComparisonFacts {
  const { notCompared, counts } = comparison;
  const digester = new Digester(randomBytes(32));
  return {
    equal: comparison.equal,
    decrypted: comparison.decrypted,
    newer: comparison.newer.length,
    changed: comparison.changed.length,
    added: comparison.added.length,
    deleted: comparison.deleted?.length,
    lost: comparison.lost.length,
    regressed: comparison.regressed.length,
    excused: comparison.excused.length,
    entriesNotCompared: notCompared.entries.length,
    byNameOnly: comparison.byNameOnly,
    ...(comparison.wasLocked && { wasLocked: true }),
    ...mountsNotCompared(notCompared.mounts),
    tokensBefore: counts.tokens.before,
    tokensAfter: counts.tokens.after,
    leasesBefore: counts.leases.before,
    leasesAfter: counts.leases.after,
    sameDigest: comparison.sameDigest,
    digestBefore: digester.of("all", comparison.digestBefore),
    digestAfter: digester.of("all", comparison.digestAfter),
  };
}
