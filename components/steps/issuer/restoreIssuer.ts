// Steps restore-issuer and rollback-issuer make sure that the issuer of identity tokens has arrived, which no copy between
// the old storage and Raft can keep.
// Before: openbao-0 is available on the new store. The step that unsealed it has normally written the issuer already.
// After: each namespace has the issuer that it had when the old store stopped, unless the user has accepted its loss. If the
// issuer was written shortly before the stop of the cutover, a test server has read it from the old store.
import { docsPath } from "../../config/commands.ts";
import { shownId } from "../../openbao/inventory/compareInventory.ts";
import { Digester } from "../../openbao/inventory/digester.ts";
import { inventoryKey } from "../../openbao/inventory/inventoryStore.ts";
import { ISSUER_PATH, issuerCommands } from "../../openbao/issuer.ts";
import { lastIssuerRecord, pendingIssuers } from "../../run/state/issuerRecord.ts";
import {
  Refused,
  verifiedByAct,
  type Facts,
  type Observation,
  type Step,
  type ContextOf,
  type StepContext,
} from "../../run/step.ts";
import { SKIPPED } from "../../run/stepEvents.ts";
import { readServerState } from "../../server/serverState.ts";
import { setGuard } from "../../server/volumeGuard.ts";
import { acceptIds } from "../comparisonVerdict.ts";
import { recordFinalIssuers } from "./recordIssuers.ts";
import { describeMissing, WRITE_BY_HAND, writeIssuers } from "./writeIssuers.ts";
import { isDone, type MigrationState } from "../../run/state/migrationState.ts";
import { readState } from "../../run/state/readState.ts";

interface IssuerFacts {
  /** The number of issuers whose loss the user has accepted. */
  givenUp: number;
  /** True if the issuers of the old store are not known. */
  isUnchecked: boolean;
}

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "restore-issuer": { file: "restoreIssuer"; facts: IssuerFacts };
    "rollback-issuer": { file: "restoreIssuer"; facts: IssuerFacts };
  }
}

type Result = Facts<"restore-issuer">;

const READS = ["accepted", "trial"] as const;
type Context = ContextOf<typeof READS>;

export const restoreIssuer: Step<"restore-issuer", typeof READS, Result> = {
  id: "restore-issuer",
  reads: READS,

  async observe({ journal, input }): Promise<Observation<"restore-issuer">> {
    const migration = await readState({ journal });
    const done = migration.step(input.step).result;
    if (done !== undefined) return { state: "done", observed: done.observed };
    if (input.step === "rollback-issuer")
      return hasCopiedBack(migration) || pendingIssuers(migration) !== undefined
        ? { state: "todo", observed: {} }
        : { state: "done", observed: { note: "the old store has its issuer" } };
    // The users of that server may have chosen another issuer since, so the changelog leaves the decision to them.
    return migration.step("compare-cutover").isDone || isDone(migration.completed, "cutover")
      ? { state: "done", observed: { note: "an earlier release has done the cutover", isUnchecked: true } }
      : { state: "todo", observed: {} };
  },

  async act(ctx): Promise<Result> {
    const isKnown =
      ctx.input.step === "rollback-issuer" ? await knowsRaftIssuers(ctx) : await learnFinalIssuers(ctx);
    const migration = await readState(ctx);
    if (isKnown && !hasAnyIssuer(migration))
      ctx.log("no namespace has an issuer of identity tokens", [], SKIPPED);
    const pending = pendingIssuers(migration);
    const missing = pending && (await writeIssuers(ctx, pending));
    const unchecked = isKnown ? {} : { isUnchecked: true };
    if (missing === undefined) return unchecked;
    const namespaces = Object.keys(missing.issuers);
    const ids = await unacceptedIds(
      ctx,
      namespaces.map((namespace) => namespace + ISSUER_PATH),
    );
    if (ids.length === 0) return { ...unchecked, givenUp: namespaces.length };
    throw new Refused(describeMissing(missing), "F120", [
      WRITE_BY_HAND,
      ...issuerCommands(missing.issuers),
      "Or, if you no longer want this issuer, accept that:",
      acceptIds(ctx, ids),
    ]);
  },

  verify: verifiedByAct,
};

/**
 * Makes sure that the journal has the issuers as they were when the old server stopped. The server may have accepted a
 * write after they were last read, which the digest of their files shows.
 * @returns false if they cannot be read, and the user has accepted that
 */
async function learnFinalIssuers(ctx: Context): Promise<boolean> {
  const [migration, { pod0 }] = await Promise.all([readState(ctx), readServerState(ctx)]);
  const node = pod0?.spec?.nodeName;
  const files =
    migration.step("fence-file-storage").result?.observed.issuerFiles ?? (await setGuard(ctx, "file", node));
  const recorded = lastIssuerRecord(migration, "issuer-record")?.files?.split(",") ?? [];
  if (files === "" || files.split(",").every((write) => recorded.includes(write))) return true;
  const ids = await unacceptedIds(ctx, [files]);
  if (ids.length === 0) return false;
  const checkYourself = `the issuer yourself, as ${docsPath("concepts.md#the-issuer-of-identity-tokens")} describes, and then skip this test:`;
  if (migration.oldStore.source?.kind.isDatabase === true)
    throw new Refused(
      "OpenBao is available, but it is not known whether it has the right issuer of identity tokens. Somebody wrote that setting shortly before the stop, and no copy of the old store can keep it",
      "F120",
      [`Check ${checkYourself}`, acceptIds(ctx, ids)],
    );
  ctx.log(
    "the issuer of identity tokens may have been changed just before the stop, so a test server reads it from the old store",
  );
  try {
    await recordFinalIssuers(ctx, files, node);
    return true;
  } catch (error) {
    await ctx.lease.assertHeld();
    throw new Refused(
      `OpenBao is available, but it is not known whether it has the right issuer of identity tokens, because a test server could not read the old store: ${(error as Error).message}`,
      "F120",
      [`The next run tries again. Or check ${checkYourself}`, acceptIds(ctx, ids)],
    );
  }
}

function hasAnyIssuer(migration: MigrationState): boolean {
  return migration
    .step(["issuer-record", "rollback-issuer-record"])
    .all.some(({ observed }) => Object.keys(observed.issuers ?? {}).length > 0);
}

function hasCopiedBack(migration: MigrationState): boolean {
  return migration.step("rollback-swap").result?.observed.kept !== undefined;
}

/** Warns if the rollback has copied a Raft store that no server could be asked about. */
async function knowsRaftIssuers(ctx: StepContext): Promise<boolean> {
  const migration = await readState(ctx);
  if (!hasCopiedBack(migration) || lastIssuerRecord(migration, "rollback-issuer-record") !== undefined)
    return true;
  ctx.log(
    "Raft was not available before this rollback, so its issuer of identity tokens could not be read. If somebody has set or changed that issuer since the cutover, write it again in each namespace:",
    issuerCommands({ "": "URL" }),
  );
  return false;
}

/** The id of an issuer is the one that it has as an item of the inventory, so accepting it once is enough. */
async function unacceptedIds(
  { kube, input }: StepContext<"accepted">,
  names: readonly string[],
): Promise<string[]> {
  const digester = new Digester(await inventoryKey(kube, input.namespace));
  const ids = names.map((name) => shownId({ id: digester.of("id", ["identity", name]) }));
  return ids.filter((id) => input.accepted?.includes(id) !== true);
}
