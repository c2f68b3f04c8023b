// Records the issuers of identity tokens in the journal, while the store that has them can still be asked.
import { isDeepStrictEqual } from "node:util";
import { readIssuers } from "../../openbao/issuer.ts";
import { lastIssuerRecord, type RecordId } from "../../run/state/issuerRecord.ts";
import { Refused, type Facts, type StepContext } from "../../run/step.ts";
import { readControl } from "../../server/trialRun.ts";
import { readState } from "../../run/state/readState.ts";

/** The journal is one ConfigMap of at most 1 MiB. This is enough for about 1,500 namespaces with an issuer. */
const MAX_RECORD_BYTES = 100_000;

/** Records the issuers of the old server before the cutover. */
export async function recordOldIssuers(ctx: StepContext): Promise<void> {
  const migration = await readState(ctx);
  const files = migration.step(["key-proof", "key-proof-cutover"]).result?.observed.issuerFiles;
  const issuers = await readIssuers(ctx.bao(`${ctx.input.release}-0`), await ctx.token());
  const last = lastIssuerRecord(migration, "issuer-record") ?? { issuers: {}, files: "" };
  if (!isDeepStrictEqual([last.issuers, last.files], [issuers, files ?? ""]))
    await append(ctx, "issuer-record", { issuers, files: files ?? "" });
}

/**
 * Records the issuers that the old store had when its server stopped. A test server has to read them.
 * @param files the present digest of the issuers' files
 */
export async function recordFinalIssuers(
  ctx: StepContext<"trial">,
  files: string,
  node: string | undefined,
): Promise<void> {
  const earlier = lastIssuerRecord(await readState(ctx), "issuer-record")?.issuers;
  const { found } = await readControl(ctx, {
    quiet: [],
    node,
    read: (bao, token) => readIssuers(bao, token, earlier),
  });
  await append(ctx, "issuer-record", { issuers: found, files });
}

/** Records the issuers on Raft before a rollback that keeps every write. */
export async function recordRaftIssuers(ctx: StepContext): Promise<void> {
  const migration = await readState(ctx);
  // The copy back to files revives the issuers from before the cutover. That is right for an issuer that has never arrived
  // on Raft, and wrong for one that somebody has removed there.
  const hasArrived = migration.step("issuer-record").all.some(({ observed }) => observed.hasArrived === true);
  const old = lastIssuerRecord(migration, "issuer-record")?.issuers;
  const onRaft = await readIssuers(
    ctx.bao(`${ctx.input.release}-0`),
    await ctx.token(),
    hasArrived ? old : undefined,
  );
  // A new database revives nothing.
  const isLost = !hasArrived && migration.oldStore.source?.kind.isDatabase === true;
  await append(ctx, "rollback-issuer-record", { issuers: { ...(isLost && old), ...onRaft } });
}

async function append({ journal }: StepContext, step: RecordId, observed: Facts<RecordId>): Promise<void> {
  const bytes = Buffer.byteLength(JSON.stringify(observed));
  if (bytes > MAX_RECORD_BYTES)
    throw new Refused(
      `the issuers of identity tokens in ${Object.keys(observed.issuers ?? {}).length} namespaces take ${bytes} bytes, but the journal has room for ${MAX_RECORD_BYTES}`,
      "F120",
      "Save and remove the issuers of the namespaces that issue no identity tokens, and write them again afterwards.",
    );
  await journal.append({ step, beat: "done", observed });
}
