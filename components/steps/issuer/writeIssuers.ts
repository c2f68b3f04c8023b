// Writes the recorded issuers of identity tokens into the store that has just begun to serve.
import { setTimeout as delay } from "node:timers/promises";
import { throwIfStopped } from "../../access/underLease.ts";
import { inEach, issuerCommands, readIssuer, writeIssuer, type Issuers } from "../../openbao/issuer.ts";
import type { Credential } from "../../openbao/keys/concealed.ts";
import { tokenProblem } from "../../openbao/keys/tokenProblem.ts";
import type { OpenBao } from "../../openbao/openBaoClient.ts";
import { health } from "../../openbao/openBaoStatus.ts";
import { pendingIssuers, type PendingIssuers, type RecordId } from "../../run/state/issuerRecord.ts";
import { STOP_STEPS } from "../../run/state/deriveState.ts";
import type { Facts, StepContext } from "../../run/step.ts";
import { watchingSetup } from "../../server/watchSetup.ts";
import { readState } from "../../run/state/readState.ts";
import type { MigrationState } from "../../run/state/migrationState.ts";

/** Every token that OpenBao issues or checks in the meantime has the wrong issuer, so the server is asked often. */
const POLL_MS = 25;
/** How long the server may take to become active after `unseal`. If it is slower, a later step writes the issuers. */
const ACTIVE_SECONDS = 60;

export const WRITE_BY_HAND = "Write it now, with a token that may do so:";

/** The issuers that have not arrived, and why the first of them has not. */
export interface MissingIssuers {
  readonly issuers: Issuers;
  readonly why: string;
}

type Outcome = "present" | "written" | { readonly why: string };

/**
 * Runs `unseal`, and writes the pending issuers at the moment at which the server becomes active, whoever has unsealed it. A
 * failed write is only reported, because a later step repeats it, and does not pass without the issuers.
 * @param downAt when the server was last seen not to serve, in milliseconds since 1970. @default when it was stopped
 */
export async function writingIssuers<T>(
  ctx: StepContext,
  unseal: () => Promise<T>,
  downAt?: number,
): Promise<T> {
  const pending = pendingIssuers(await readState(ctx));
  if (pending === undefined) return unseal();
  const bao = ctx.bao(`${ctx.input.release}-0`);
  const token = ctx.token();
  // A missing token is reported when it is needed.
  token.catch(() => undefined);
  let giveUpAt = Infinity;
  const work = unseal();
  work.then(
    () => (giveUpAt = Date.now() + Math.min(ACTIVE_SECONDS, ctx.input.podTimeoutSeconds) * 1000),
    () => (giveUpAt = 0),
  );
  const write = async (): Promise<void> => {
    for (let askedAt = Date.now(), status; (status = await health(bao)) !== 200; askedAt = Date.now()) {
      if (askedAt > giveUpAt) return;
      // A server that gives this machine no answer may still serve others.
      if (status !== 0) downAt = askedAt;
      await delay(POLL_MS);
    }
    const missing = await writeIssuers(ctx, pending, { token, ...(downAt !== undefined && { downAt }) });
    if (missing !== undefined)
      ctx.log(describeMissing(missing), [WRITE_BY_HAND, ...issuerCommands(missing.issuers)]);
  };
  // Neither half may outlive this function, because the step's Lease ends after it.
  const [worked, written] = await Promise.allSettled([work, watchingSetup(ctx, write)]);
  if (written.status === "rejected") throwIfStopped(written.reason);
  if (worked.status === "rejected") throw worked.reason;
  return worked.value;
}

export function describeMissing({ why }: MissingIssuers): string {
  return `OpenBao is available, but does not have its issuer of identity tokens, because ${why}. Services that trust this issuer reject the new tokens`;
}

/**
 * Writes each pending issuer that the active server lacks, and records it if all have arrived.
 * @returns the issuers that have not arrived, if there are any
 */
export async function writeIssuers(
  ctx: StepContext,
  { record, issuers }: PendingIssuers,
  { token = ctx.token(), downAt }: { readonly token?: Promise<Credential>; readonly downAt?: number } = {},
): Promise<MissingIssuers | undefined> {
  const bao = ctx.bao(`${ctx.input.release}-0`);
  const migration = await readState(ctx);
  // On Raft, any issuer that this program has not written is a user's write, which must not be lost. The old store of a
  // rollback begins with the issuers from before the cutover.
  const mayReplace = (namespace: string, present: string): boolean =>
    record === "rollback-issuer-record" ||
    present === "" ||
    migration.step(record).all.some(({ observed }) => observed.issuers?.[namespace] === present);
  const outcomes = await inEach(Object.keys(issuers), (namespace) =>
    writeOne(bao, token, namespace, issuers[namespace]!, mayReplace),
  );
  const endedAt = Date.now();
  const failed = [...outcomes].flatMap(([namespace, one]) =>
    typeof one === "string" ? [] : { namespace, ...one },
  );
  if (failed[0] !== undefined)
    return {
      issuers: Object.fromEntries(failed.map(({ namespace }) => [namespace, issuers[namespace]!])),
      why: failed[0].why,
    };
  const gapSeconds = [...outcomes.values()].includes("written")
    ? Math.max(1, Math.ceil((endedAt - (downAt ?? stoppedAt(migration) ?? endedAt)) / 100)) / 10
    : undefined;
  const observed: Facts<RecordId> = { hasArrived: true, gapSeconds };
  await ctx.journal.append({ step: record, beat: "done", observed });
  if (gapSeconds !== undefined)
    ctx.log(
      `The issuer of identity tokens is written again. OpenBao served without it for at most ${gapSeconds} s.`,
    );
  return undefined;
}

async function writeOne(
  bao: OpenBao,
  token: Promise<Credential>,
  namespace: string,
  issuer: string,
  mayReplace: (namespace: string, present: string) => boolean,
): Promise<Outcome> {
  try {
    const present = await readIssuer(bao, await token, namespace);
    if (present === undefined || present === issuer) return "present";
    if (!mayReplace(namespace, present)) return { why: "somebody has set another one since" };
    await writeIssuer(bao, await token, namespace, issuer);
    return "written";
  } catch (error) {
    if (tokenProblem(error) === undefined) throw error;
    return { why: "the program has no token that may write it" };
  }
}

function stoppedAt(migration: MigrationState): number | undefined {
  const stop = migration.step(STOP_STEPS).result ?? migration.step(STOP_STEPS).starts.at(-1);
  return stop && Date.parse(stop.time);
}
