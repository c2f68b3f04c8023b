import { isEntryOf, ONE_NODE_END, type JournalEntry } from "../../components/cluster/journal.ts";
import type { IdentityCheck } from "../load/client/identityToken.ts";
import { OLD_SERVER } from "../load/client/leader.ts";
import { acknowledgedBetween, type LoadLog } from "../load/loadLog.ts";
import { ROOT_ISSUER } from "../source/identityTokens.ts";
import type { Claim } from "./claim.ts";

/**
 * While OpenBao acknowledges this many writes, the client has enough time for a check. A leader that is replaced
 * sooner may go untested.
 */
const ENOUGH_WRITES = 50;
/** The steps after which a server must accept the token again, each with its name in the report. */
const MOVES: Readonly<Record<string, string>> = {
  "unseal-0": "the cutover",
  "rollback-unseal": "the rollback",
  [ONE_NODE_END]: "the rollback",
};

/** The checks that have failed from the first answer of a new storage until its issuer was restored. */
interface Gap {
  readonly after: string;
  readonly checks: readonly IdentityCheck[];
}

/**
 * Checks that each leader has accepted the client's first identity token, and has issued tokens that name the
 * configured issuer.
 * @param when begins the claim, as in "after stage harden"
 * @param journal needed if the client has run during a cutover or a rollback
 */
export function identityTokenClaim(
  load: LoadLog,
  when: string,
  journal: readonly JournalEntry[] = [],
): Claim {
  const { identity: checks = [] } = load;
  const gaps = allowedGaps(checks, journal);
  const excused = new Set(gaps.flatMap((gap) => gap.checks));
  const failed = checks.filter((check) => !isValid(check) && !excused.has(check));
  const moves = movesOf(journal);
  const untested = [
    ...(checks.length === 0 ? ["the client never had a token validated"] : []),
    ...moves.flatMap(({ name, atMs }, index) => {
      if (!checks.some(({ endMs }) => endMs < atMs)) return [`the client had no token before ${name}`];
      const untilMs = moves[index + 1]?.atMs ?? Infinity;
      const isTested = checks.some((one) => isValid(one) && one.startMs > atMs && one.endMs < untilMs);
      return isTested ? [] : [`no check passed after ${name}`];
    }),
    ...untestedLeaders(load),
  ];
  const valid = checks.filter(isValid);
  const onRaft = valid.filter(({ leader }) => leader !== OLD_SERVER);
  const leaders = new Set(onRaft.map(({ leader }) => leader)).size;
  return {
    claim: `${when}, the client's identity token has stayed valid, and new tokens name the configured issuer`,
    ofContent: true,
    holds: failed.length + untested.length === 0,
    seen: [
      `${valid.length} checks passed, ${onRaft.length} of them under ${leaders} Raft leaders`,
      ...(moves.length > 0 ? [`the client ran during ${moves.map(({ name }) => name).join(", then ")}`] : []),
      ...gaps.map(
        (gap) => `rejected for ${secondsOf(gap.checks, checks)} s after the unseal of ${gap.after}`,
      ),
      ...(failed.length > 0 ? [describeFailed(failed, checks)] : []),
      ...untested,
    ].join("; "),
  };
}

function isValid({ isAccepted, issuer }: IdentityCheck): boolean {
  return isAccepted && issuer === `${ROOT_ISSUER}/v1/identity/oidc`;
}

/** Returns a gap for each change of storage after which a step has restored the issuer. */
function allowedGaps(checks: readonly IdentityCheck[], journal: readonly JournalEntry[]): Gap[] {
  const keepsWrites = journal.some(isEntryOf("rollback-trial"));
  return checks.flatMap(({ leader }, index) => {
    const [before, isOldServer] = [checks[index - 1], leader === OLD_SERVER];
    if (before === undefined || isOldServer === (before.leader === OLD_SERVER)) return [];
    // A rollback that discards the writes returns to the original files, which still have the issuer.
    if (isOldServer && !keepsWrites) return [];
    const step: string = isOldServer ? "rollback-issuer" : "restore-issuer";
    const restoredMs = journal
      .filter(isEntryOf(step, "done", "found"))
      .map(({ time }) => Date.parse(time))
      .find((atMs) => atMs > before.endMs);
    if (restoredMs === undefined) return [];
    const since = checks.slice(index);
    const end = since.findIndex((check) => isValid(check) || check.startMs > restoredMs);
    return [
      { after: isOldServer ? "the rollback" : "the cutover", checks: end < 0 ? since : since.slice(0, end) },
    ];
  });
}

/** Returns the cutovers and rollbacks in their order. A repeated run may have recorded the same one again. */
function movesOf(journal: readonly JournalEntry[]): { readonly name: string; readonly atMs: number }[] {
  return journal
    .filter(({ beat }) => beat === "done" || beat === "found")
    .flatMap(({ step, time }) =>
      MOVES[step] === undefined ? [] : [{ name: MOVES[step], atMs: Date.parse(time) }],
    )
    .filter(({ name }, index, all) => name !== all[index - 1]?.name);
}

/** Uses the leaders that the client has seen while it encrypted, which it does on another connection. */
function untestedLeaders(load: LoadLog): string[] {
  const { transit = [], identity = [] } = load;
  return transit
    .filter(({ kind }) => kind === "new-leader")
    .filter(({ atMs }, index, all) => acknowledgedBetween(load, atMs, all[index + 1]?.atMs) >= ENOUGH_WRITES)
    .filter(({ leader }) => !identity.some((check) => check.leader === leader))
    .map(({ leader }) => `${leader} was not tested`);
}

function describeFailed(failed: readonly IdentityCheck[], all: readonly IdentityCheck[]): string {
  const rejected = failed.filter(({ isAccepted }) => !isAccepted).length;
  const issuers = [...new Set(failed.map(({ issuer }) => issuer))].join(", ");
  return `${failed.length} checks failed within ${secondsOf(failed, all)} s outside an allowed gap: the token was rejected ${rejected} times, and new tokens named ${issuers}`;
}

/** Returns the time from the first of some checks to the end of the check that follows the last of them. */
function secondsOf(some: readonly IdentityCheck[], all: readonly IdentityCheck[]): string {
  const [first, last] = [some[0], some.at(-1)];
  if (first === undefined || last === undefined) return "0.0";
  const next = all[all.indexOf(last) + 1] ?? last;
  return ((next.endMs - first.startMs) / 1000).toFixed(1);
}
