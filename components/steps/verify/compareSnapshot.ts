// Compares the test server of a restore drill with the real server, whose clients keep writing meanwhile.
import { setConfig } from "../../config/commands.ts";
import { describeDifferences, differences, NOT_ON_COPIES } from "../../openbao/inventory/compareCopies.ts";
import {
  compareInventory,
  differenceNames,
  shownId,
  type CompareOptions,
  type Difference,
} from "../../openbao/inventory/compareInventory.ts";
import { covers } from "../../openbao/inventory/coverage.ts";
import type { Inventory } from "../../openbao/inventory/entries.ts";
import { isSecret } from "../../openbao/inventory/inventory.ts";
import { concludeComparison, formatItems, notComparedSentence } from "../../run/comparisonLine.ts";
import { Refused, type StepContext } from "../../run/step.ts";
import { amount } from "../../text/text.ts";
import { HOW_TO_ACCEPT, mountsNotCompared } from "../comparisonVerdict.ts";
import { writeNames } from "../namesFile.ts";

/** How many items clients may have deleted at the moment of the snapshot, and then restored with the same content. */
const MAX_RECREATED = 4;
/** How many ids the screen shows for one reason. The file of names has all. */
const SHOWN_IDS = 24;

const REASONS = {
  written: "a client wrote or deleted it during the test",
  recreated: "the snapshot lacks it, as it would if a client had deleted it and written it again",
  otherSettings:
    "it exists, but the test server shows its settings differently, which another version or its isolation can cause",
  notOnCopies: "a test server has no audit devices and no rate limit quotas",
  asleep: "a test server gets no data of a mount that could change other systems",
  allowed: "inventory.volatile or inventory.accepted allows it to differ",
} as const;

export interface Readings {
  /** The real server before the snapshot. */
  readonly before: Inventory;
  /** The test server that has restored the snapshot. */
  readonly copy: Inventory;
  /** Reads the real server again. */
  readonly after: () => Promise<Inventory>;
  /** Present if the test server ran another image. It reads the same snapshot with the image of the real servers. */
  readonly control?: (() => Promise<Inventory>) | undefined;
  /** The mounts whose data the test server did not get. @default none */
  readonly asleep?: readonly string[];
}

type Context = StepContext<"namesFile">;
type Counts = Record<"equal" | "notCompared" | "lost", number>;

/**
 * Checks that the restored copy has every item that the real server had, unchanged, both before and after the snapshot, and
 * logs each item that was not compared. That includes a setting with another value, which may depend on the network or on
 * the version.
 * @throws Refused if an item is missing, if a secret or transit key differs, or if another image cannot read an item (F23)
 */
export async function compareCopy(
  ctx: Context,
  readings: Readings,
  configured: CompareOptions,
): Promise<Counts> {
  const { before, copy, control, asleep = [] } = readings;
  const allowed = { ...configured, volatile: [...configured.volatile, ...asleep, ...NOT_ON_COPIES] };
  const comparison = compareInventory(before, copy, { ...allowed, inUse: false });
  const { equal, lost, regressed, changed } = comparison;
  const isContent = (one: Difference): boolean => isSecret(one) || one.kind === "transit-key";
  const suspects = [
    ...lost,
    ...regressed.filter((one) => isContent(one) || control !== undefined),
    ...changed.filter(isContent),
  ];
  const untouched = await leftAloneByClients(readings, allowed, suspects);
  const recreated = await possiblyRecreated(readings, allowed, untouched);
  const wrong = untouched.filter((one) => !recreated.includes(one));
  if (wrong.length > 0) {
    concludeComparison(ctx, { equal, lost: wrong.length }, { basis: "in the snapshot" });
    writeNames(ctx, () => differenceNames(before, copy, { ...allowed, inUse: false }));
    throw refusal(wrong, control !== undefined);
  }
  if (recreated.length > 0)
    ctx.log(
      `warning: the snapshot lacks ${amount(recreated.length, "item")} that the server had before and after it. That is expected if a client deletes items and writes them again. If none does, take another snapshot [F23]`,
    );
  const names = new Map(before.entries.map((entry) => [shownId(entry), entry.name]));
  const isBelow = (paths: readonly string[], { id }: Difference): boolean =>
    paths.some((path) => covers(path, names.get(id) ?? ""));
  const whyExcused = (one: Difference): string =>
    isBelow(NOT_ON_COPIES, one)
      ? REASONS.notOnCopies
      : isBelow(asleep, one)
        ? REASONS.asleep
        : REASONS.allowed;
  const because = (why: string) => (one: Difference) => ({ ...one, why });
  const explained = new Set(suspects);
  const skipped = [
    ...recreated.map(because(REASONS.recreated)),
    ...[...explained.difference(new Set(recreated)), ...comparison.newer].map(because(REASONS.written)),
    ...changed.filter((one) => !explained.has(one)).map(because(REASONS.otherSettings)),
    ...regressed.filter((one) => !explained.has(one)),
    ...comparison.notCompared.entries,
    ...comparison.excused.map((one) => ({ ...one, why: whyExcused(one) })),
  ];
  logSkipped(ctx, skipped, names, control !== undefined);
  const unread = notComparedSentence(mountsNotCompared(comparison.notCompared.mounts));
  if (unread !== undefined && control !== undefined) ctx.log(unread);
  return { equal, notCompared: skipped.length, lost: 0 };
}

/** Returns the suspects that the real server still has exactly as it had them before the snapshot. */
async function leftAloneByClients(
  { before, after }: Readings,
  allowed: CompareOptions,
  suspects: readonly Difference[],
): Promise<Difference[]> {
  if (suspects.length === 0) return [];
  const now = await after();
  const live = compareInventory(before, now, { ...allowed, inUse: false });
  const written = new Set([...differences(live), ...live.newer].map(({ id }) => id));
  const [created, createdNow] = [creationTimes(before), creationTimes(now)];
  return suspects.filter(({ id }) => !written.has(id) && created.get(id) === createdNow.get(id));
}

/**
 * Returns the items that a client may have deleted just before the snapshot, and written again just after it. That explains
 * only a few missing items without a creation time. If another image misses one, the image of the real servers has to miss it
 * in the same snapshot, which no client can change.
 */
async function possiblyRecreated(
  { before, copy, control }: Readings,
  allowed: CompareOptions,
  untouched: readonly Difference[],
): Promise<readonly Difference[]> {
  if (untouched.length === 0 || untouched.length > MAX_RECREATED) return [];
  const deleted = new Set(compareInventory(before, copy, allowed).deleted?.map(({ id }) => id));
  const created = creationTimes(before);
  if (!untouched.every(({ id }) => deleted.has(id) && !created.has(id))) return [];
  if (control === undefined) return untouched;
  const { lost } = compareInventory(before, await control(), { ...allowed, inUse: false });
  return untouched.filter(({ id }) => lost.some((one) => one.id === id));
}

function refusal(wrong: readonly Difference[], isOtherImage: boolean): Refused {
  const found = `${amount(wrong.length, "item")} missing or different, compared with the real server (${describeDifferences(wrong)})`;
  return new Refused(
    isOtherImage
      ? `the test server with the new image has ${found}. The servers were not touched. ${HOW_TO_ACCEPT} you can do without go into inventory.accepted`
      : `the snapshot failed verification: the restored copy has ${found}. The servers were not touched. ${HOW_TO_ACCEPT} clients delete and write again go into inventory.accepted`,
    "F23",
  );
}

/** The screen shows kinds and ids, because the name of an item may be confidential. */
function logSkipped(
  ctx: Context,
  skipped: readonly Difference[],
  names: ReadonlyMap<string, string>,
  offersNames: boolean,
): void {
  if (skipped.length === 0) return;
  for (const [why, items] of Map.groupBy(skipped, (one) => one.why)) {
    const kinds = [...Map.groupBy(items.slice(0, SHOWN_IDS), ({ kind }) => kind)];
    const shown = kinds.map(([kind, ofKind]) => `${kind} ${ofKind.map(({ id }) => id).join(", ")}`);
    const rest = items.length > SHOWN_IDS ? [`and ${items.length - SHOWN_IDS} more`] : [];
    ctx.log(
      `Not compared: ${formatItems(items.length)} (${[...shown, ...rest].join("; ")}). Reason: ${why}.`,
    );
  }
  writeNames(ctx, () =>
    skipped
      .map(({ id, kind, why }) => `not compared ${id}: ${kind} ${JSON.stringify(names.get(id))} (${why})`)
      .sort(),
  );
  if (offersNames && ctx.input.namesFile === undefined)
    ctx.log("Names may be confidential, so they are not shown. To have the next test write them to a file:", [
      setConfig({ "inventory.namesFile": "differences.txt" }),
    ]);
}

function creationTimes({ entries }: Inventory): Map<string, string> {
  return new Map(
    entries.flatMap((entry) => (entry.created === undefined ? [] : [[shownId(entry), entry.created]])),
  );
}
