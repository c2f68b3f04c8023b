import type { ConfigFinding } from "../config/configRule.ts";
import { docsPath, removeConfig, setConfig } from "../config/commands.ts";
import { configKey, type MigrationConfig } from "../config/configSchema.ts";
import { UNREADABLE_WAIVER } from "../config/readableConfig.ts";
import { commandsOf, partsOf, type Remedy, type RemedyPart } from "../config/remedy.ts";
import { TRANSIT_CACHE_CHECK } from "../run/stepInput.ts";
import type { Check, Row, Waiver } from "./checks/check.ts";

/**
 * Returns the waiver that applies to a check on the day of `now` (RFC 3339). The check must be waivable, and
 * the waiver must name it and must not have expired.
 */
export function waiverOf(
  check: Pick<Check, "id" | "waivable">,
  waivers: readonly Waiver[],
  now: string,
): Waiver | undefined {
  if (!check.waivable) return undefined;
  return waivers.find((waiver) => waiver.check === check.id && !hasExpired(waiver, now));
}

/**
 * The longest time for which a check can be waived, in days. The limit forces the user to reconsider each
 * waiver.
 */
const MAX_WAIVER_DAYS = 90;

/** The lifetime, in days, of a waiver that a remedy suggests. */
const OFFERED_DAYS = 30;

/** Any request can create a transit key that is only in memory, so the user's word that all are stored holds only briefly. */
function offeredExpiry(check: string, now: string): string {
  return dayAfter(now, check === TRANSIT_CACHE_CHECK ? 1 : OFFERED_DAYS);
}

/**
 * Returns the command that waives one or more checks. The command replaces a check's expired waiver, or
 * appends a new waiver to the list.
 * @param reason the explanation for a reviewer, which is stored with each waiver
 */
export function waive(
  checks: string | readonly string[],
  reason: string,
  config: MigrationConfig,
  now: string,
): RemedyPart {
  return setConfig(waiverValues(checks, reason, config, now));
}

/** Returns the config keys and values that the command of `waive` sets. */
export function waiverValues(
  checks: string | readonly string[],
  reason: string,
  { waivers }: MigrationConfig,
  now: string,
): Record<string, string> {
  const ids = [checks].flat();
  const listed = waivers.map(({ check }) => check);
  const list = [...listed, ...ids.filter((id) => !listed.includes(id))];
  const values = ids.flatMap((check) =>
    Object.entries({ check, reason, expires: offeredExpiry(check, now) }).map(([key, value]) => [
      `waivers[${list.indexOf(check)}].${key}`,
      value,
    ]),
  );
  return Object.fromEntries(values) as Record<string, string>;
}

const ONE_AT_A_TIME =
  "Another finding changes the list of waivers, too. Run the preview again after each such change, because the index in this command may then be a different one.";

/**
 * Adds a note to the remedies that change the list of waivers, if the report has more than one. Pulumi can
 * only append at the end of a list, so two suggested waivers get the same index, and removing a waiver shifts
 * the indexes.
 */
export function withWaiverNotes(rows: readonly Row[], findings: readonly ConfigFinding[]): readonly Row[] {
  const offers = rows.filter(
    ({ outcome, judgement, remedy }) =>
      outcome !== "WAIVED" && judgement.verdict === "fail" && changesWaivers(remedy),
  );
  if (offers.length + findings.filter(({ fix }) => changesWaivers(fix)).length < 2) return rows;
  return rows.map((row) =>
    offers.includes(row) ? { ...row, remedy: [...partsOf(row.remedy), ONE_AT_A_TIME] } : row,
  );
}

function changesWaivers(remedy: Remedy): boolean {
  return commandsOf(remedy).some((command) => {
    if (command.tool === "config-rm") return command.key.startsWith("waivers");
    return (
      command.tool === "config-set" && Object.keys(command.values).some((key) => key.startsWith("waivers"))
    );
  });
}

/**
 * Returns a finding for each waiver that names an unknown or unwaivable check, has expired, expires too late,
 * is a duplicate, or is not needed. The findings are in reverse order, so that removing one waiver does not
 * shift the index in the next finding's command.
 */
export function waiverFindings(
  { waivers, rehearsal }: MigrationConfig,
  checks: readonly Check[],
  rows: readonly Row[],
  now: string,
): readonly ConfigFinding[] {
  const isIdle = (waiver: Waiver): boolean => {
    const row = rows.find(({ check }) => check.id === waiver.check && check.waivable);
    // A rehearsal has production's waivers, but not each of its hazards.
    if (row?.outcome === "PASS") return rehearsal.throwAway;
    // A waiver that has done its job may expire.
    const notStopping = row?.check.severity === "block" ? ["NONE", "WARN"] : [];
    return row !== undefined && ["DONE", ...notStopping].includes(row.outcome) && hasExpired(waiver, now);
  };
  const findings = waivers.flatMap((waiver, index) => {
    if (waiver === UNREADABLE_WAIVER || isIdle(waiver)) return [];
    const fault = waiverProblem(waiver, index, waivers, checks, rows, now);
    return fault === undefined ? [] : [{ key: configKey(`waivers[${index}]`), ...fault }];
  });
  return findings.reverse();
}

function waiverProblem(
  waiver: Waiver,
  index: number,
  waivers: readonly Waiver[],
  checks: readonly Check[],
  rows: readonly Row[],
  now: string,
): Omit<ConfigFinding, "key"> | undefined {
  const remove = ["Remove the waiver:", removeConfig(`waivers[${index}]`)];
  const expire = (day: string) => setConfig({ [`waivers[${index}].expires`]: day });
  const check = checks.find((one) => one.id === waiver.check);
  const found = `check "${waiver.check}"`;
  if (check === undefined) {
    return { found, expected: `the id of a check (${docsPath("checks.md")} lists them)`, fix: remove };
  }
  if (!check.waivable) {
    return { found, expected: "a check that can be waived: this one cannot", fix: remove };
  }
  if (hasExpired(waiver, now)) {
    return {
      found: `${found}, expired ${waiver.expires}`,
      expected: "a date that has not passed",
      fix: [...remove, "Or renew it:", expire(offeredExpiry(waiver.check, now))],
    };
  }
  const latest = dayAfter(now, MAX_WAIVER_DAYS);
  if (waiver.expires > latest) {
    return {
      found: `${found}, expires ${waiver.expires}`,
      expected: `a day at most ${MAX_WAIVER_DAYS} days ahead, so ${latest} or before`,
      fix: ["Choose an earlier date:", expire(latest)],
    };
  }
  if (waivers.findIndex((one) => one.check === waiver.check) !== index) {
    return {
      found: `${found}, which is already waived`,
      expected: "only one waiver for each check",
      fix: remove,
    };
  }
  // A waiver for a check of a completed stage is not an error, because it was needed earlier. A waiver is
  // unneeded only if its check passes now.
  const row = rows.find((one) => one.check.id === waiver.check);
  return row?.outcome === "PASS"
    ? { found: `${found}, which passes`, expected: "no waiver for a check that passes", fix: remove }
    : undefined;
}

/** Returns the date, as YYYY-MM-DD, that is `days` days after `now` (RFC 3339). */
function dayAfter(now: string, days: number): string {
  return new Date(Date.parse(now) + days * 86_400_000).toISOString().slice(0, 10);
}

export function hasExpired(waiver: Waiver, now: string): boolean {
  return waiver.expires < now.slice(0, 10);
}
