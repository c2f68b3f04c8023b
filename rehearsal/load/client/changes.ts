// The changes that make the rehearsal's server a server in use. The client sends them, and ../ledger.ts checks them.

/** A KV v1 mount that has a tight rate limit quota (../serverInUse.ts). */
export const LIMITED_MOUNT = "rate-limited";
/**
 * The marker in every written secret. It is assembled from parts, because the leak scan also searches the
 * ConfigMap that contains the client for it.
 */
export const MARK = ["canary", "load"].join("-");
/** How many rounds an item exists before it is deleted, so that every inventory lists items that will soon be gone. */
const LIFETIME_ROUNDS = 2;

interface ItemKind {
  /** The API path at which an item is written and read, without the item's name. */
  readonly path: string;
  /** @default path */
  readonly deletePath?: string;
  /** Returns the body of a write. A read of the item returns the same fields. */
  body(value: number): Readonly<Record<string, unknown>>;
}

export type KindName = "kv1" | "kv2" | "policy" | "entity";

export const ITEM_KINDS: Readonly<Record<KindName, ItemKind>> = {
  kv1: { path: `${LIMITED_MOUNT}/load/`, body: (value) => ({ value: `${MARK}-${value}` }) },
  kv2: {
    path: "secret/data/load/",
    deletePath: "secret/metadata/load/",
    body: (value) => ({ data: { value: `${MARK}-${value}` } }),
  },
  policy: {
    path: "sys/policies/acl/load-",
    body: (value) => ({ policy: `path "unused/${value}" { capabilities = ["read"] }` }),
  },
  entity: { path: "identity/entity/name/load-", body: (value) => ({ metadata: { value: String(value) } }) },
};

export interface Change {
  readonly kind: KindName;
  readonly name: string;
  /** The value to write. A change without a value deletes the item. */
  readonly value?: number;
  /** True if the client never changes the item again. */
  readonly isLast?: boolean;
}

/** One HTTP attempt to make a change, as the client logs it. */
export interface ChangeAttempt extends Change {
  /** The attempts are numbered from 1. Each starts after the previous one has ended. */
  readonly n: number;
  readonly endMs: number;
  /** HTTP status; 0 when no answer came. */
  readonly code: number;
}

export function isAcknowledged({ code }: { readonly code: number }): boolean {
  return code === 200 || code === 204;
}

/**
 * Generates changes without end. In each round, and for each kind, one item is deleted for good, and one is deleted and
 * recreated. Neither is touched again, so that no later change can hide a lost write or an undone delete.
 * @param id distinguishes this client's items from those of other clients
 */
export function* plannedChanges(id: string): Generator<Change> {
  for (let round = 0; ; round++) {
    const old = round - LIFETIME_ROUNDS;
    const changes: Omit<Change, "kind">[] = [
      { name: `${id}-deleted-${round}`, value: 1 },
      { name: `${id}-recreated-${round}`, value: 1 },
      // With a second version, a KV v2 secret's version number goes down when the secret is recreated.
      { name: `${id}-recreated-${round}`, value: 2 },
    ];
    if (old >= 0)
      changes.push(
        { name: `${id}-recreated-${old}` },
        { name: `${id}-deleted-${old}`, isLast: true },
        { name: `${id}-recreated-${old}`, value: 3, isLast: true },
      );
    for (const change of changes)
      for (const kind of Object.keys(ITEM_KINDS) as KindName[]) yield { kind, ...change };
    yield { kind: "policy", name: `${id}-same-text`, value: 1 };
  }
}

export function requestOf({ kind, name, value }: Change): [method: string, path: string, body?: string] {
  const { path, deletePath = path } = ITEM_KINDS[kind];
  return value === undefined
    ? ["DELETE", `/v1/${deletePath}${name}`]
    : ["POST", `/v1/${path}${name}`, JSON.stringify(ITEM_KINDS[kind].body(value))];
}
