// Argo CD runs one operation of an Application at a time, and refuses every other sync until it has ended. So this
// program blocks syncs with an operation that does not end: a dry run that waits for its retry (docs/adr/0021).
import { at, listAt, textAt } from "../../cluster/fields.ts";
import { record } from "../../openbao/openBaoStatus.ts";
import { exactPatch } from "../values/originalValues.ts";
import { operationId, ownOperation } from "./syncOperation.ts";

/** The id of the blocking operation. Applications store it, so it has a version. */
const BLOCK_ID = "sync-block-v1";
const TEN_YEARS = "87600h";
/** Argo CD keeps a condition whose type it does not know, and shows it as a warning if the type has this ending. */
export const NOTICE_TYPE = "OpenBaoMigrationWarning";
const NOTICE =
  "OpenBao is being migrated to Raft, and a sync of the old Helm values would take it down. " +
  "openbao-raft-migration blocks syncs with a waiting operation until stage land or a rollback has ended. " +
  "Do not terminate that operation, and do not sync.";

/** The status decides, because Argo CD ignores changes of the field `operation` once an operation has begun. */
export function isBlocked(application: unknown): boolean {
  const state = at(application, "status", "operationState");
  return (
    at(application, "operation") !== undefined &&
    operationId(at(state, "operation")) === BLOCK_ID &&
    textAt(state, "phase") === "Running" &&
    textAt(state, "finishedAt") !== undefined
  );
}

/** Returns true if a sync is requested or running, and is not blocked. */
export function isSyncing(application: unknown): boolean {
  return at(application, "operation") !== undefined && !isBlocked(application);
}

/** Returns the merge patch that blocks syncs and shows the notice, or undefined if the Application has both. */
export function blockPatch(application: unknown): object | undefined {
  const others = otherConditions(application);
  if (isBlocked(application) && others.length < conditionsOf(application).length) return undefined;
  const now = new Date().toISOString().replace(/\.\d+/, "");
  const retry = { limit: 1, backoff: { duration: TEN_YEARS, maxDuration: TEN_YEARS, factor: 1 } };
  const operation = { ...ownOperation({ dryRun: true }, BLOCK_ID), retry };
  // A running operation with an end time is one that waits for its retry.
  const waiting = { phase: "Running", startedAt: now, finishedAt: now, retryCount: 1 };
  return replacing(application, operation, {
    operationState: { ...waiting, operation, message: NOTICE },
    conditions: [...others, { type: NOTICE_TYPE, message: NOTICE, lastTransitionTime: now }],
  });
}

/** Returns the merge patch that removes the block and the notice, or undefined if the Application has neither. */
export function unblockPatch(application: unknown): object | undefined {
  const others = otherConditions(application);
  const conditions = others.length === 0 ? null : others;
  if (isBlocked(application)) return { operation: null, status: { operationState: null, conditions } };
  return others.length < conditionsOf(application).length ? { status: { conditions } } : undefined;
}

/** Returns the merge patch that starts this operation. It replaces the block at once, so no other sync gets between. */
export function startPatch(application: unknown, operation: object): object | undefined {
  // Argo CD merges its progress into the state, so nothing of the previous operation may remain in it.
  return replacing(application, operation, { operationState: null });
}

/** Returns a merge patch that replaces the operation and these fields of the status as a whole. */
function replacing(application: unknown, operation: object, status: object): object | undefined {
  const now = { operation: at(application, "operation"), status: record(at(application, "status")) };
  return exactPatch(now, { operation, status: { ...now.status, ...status } });
}

function conditionsOf(application: unknown): readonly unknown[] {
  return listAt(application, "status", "conditions");
}

function otherConditions(application: unknown): unknown[] {
  return conditionsOf(application).filter((one) => textAt(one, "type") !== NOTICE_TYPE);
}
