import { randomBytes } from "node:crypto";
import { KubeError, type KubeClient, removeIfExists, type KubeReader } from "../../cluster/kubeClient.ts";
import type { Inventory } from "./entries.ts";
import { CHUNK_BYTES, packInventory, unpackInventory, type InventoryHeader } from "./inventoryChunks.ts";
import { secretsPath } from "../../cluster/paths.ts";
import { ownSecret, type SecretObject } from "../../cluster/ownSecret.ts";
import type { Journal } from "../../cluster/journal.ts";
import type { Lock } from "../keys/lockedData.ts";
import { lockDigests, unlockDigests, type Credentials } from "./lockedDigests.ts";
import { recordsOf } from "../../cluster/stepRecords.ts";

const PREFIX = "openbao-raft-migration-inventory";
const KEY_NAME = `${PREFIX}-key`;
const KEY_BYTES = 32;
/**
 * The labels of all inventories that can be saved. Every Secret name can be derived from a label and a
 * generation, so the program needs no permission to list Secrets.
 */
const INVENTORIES: readonly string[] = ["backup", "cutover", "restored", "reseeded", "rollback", "harden"];
/**
 * A content inventory's chunks alternate between two sets of Secrets. The index points to the set in use. The
 * next save writes the other set, which may contain leftovers of a killed run.
 */
const GENERATIONS = ["a", "b"] as const;
/**
 * The Kubernetes label that names the content inventory that a Secret belongs to. On the Secret with the HMAC
 * key, its value is "key".
 */
const LABEL = "openbao-raft-migration/inventory";

interface Index {
  readonly generation: string;
  /** It is absent in format 1, up to release 1.5, whose entries have their digests in plain text. */
  readonly format?: 2;
  readonly header: InventoryHeader;
  /** In format 2, the encrypted digests are in further chunks, after those of the entries. */
  readonly locked?: { readonly lock: Lock; readonly chunks: number };
}

/** The part of a step's context that loads an inventory. */
export interface InventoryReadAccess extends Credentials {
  readonly kube: KubeReader;
  readonly input: { readonly namespace: string };
}

export interface InventoryAccess extends InventoryReadAccess {
  readonly kube: KubeClient;
  readonly journal: Pick<Journal, "entries">;
}

/**
 * Returns the HMAC key for this migration's inventories. The key is created once in a Secret and never
 * overwritten, so that all processes compute comparable digests.
 * @throws Error if the Secret exists but does not contain a 32-byte key
 */
export async function inventoryKey(kube: KubeClient, namespace: string): Promise<Buffer> {
  const secret = await kube.find<SecretObject>(secretsPath(namespace, KEY_NAME));
  if (secret !== undefined) return keyIn(secret, namespace);
  try {
    const data = { key: randomBytes(KEY_BYTES).toString("base64") };
    await kube.create(secretsPath(namespace), buildSecret(namespace, KEY_NAME, "key", data, true));
  } catch (error) {
    if (!(error instanceof KubeError && error.status === 409)) throw error;
  }
  // Read the Secret back, because a concurrent process may have created it first with a different key.
  return storedInventoryKey(kube, namespace);
}

/** Returns the HMAC key with which the stored inventories were taken. */
export async function storedInventoryKey(kube: KubeReader, namespace: string): Promise<Buffer> {
  return keyIn(await kube.get<SecretObject>(secretsPath(namespace, KEY_NAME)), namespace);
}

function keyIn(secret: SecretObject, namespace: string): Buffer {
  const key = Buffer.from(secret.data?.["key"] ?? "", "base64");
  if (key.length !== KEY_BYTES) {
    throw new Error(
      `Secret ${namespace}/${KEY_NAME} contains ${key.length} bytes under "key", expected ${KEY_BYTES}; delete it and take the inventories again`,
    );
  }
  return key;
}

/**
 * Saves the content inventory in Secrets under `label`. The chunks are written first and the index last, so a
 * reader sees either the complete old inventory or the complete new one.
 * @param label one of INVENTORIES
 */
export async function saveInventory(
  ctx: InventoryAccess,
  label: string,
  inventory: Inventory,
): Promise<void> {
  const [kube, namespace] = [ctx.kube, ctx.input.namespace];
  const { listing, lock, digests } = await lockDigests(
    inventory,
    ctx,
    recordsOf(await ctx.journal.entries()),
  );
  const index = await findIndex(kube, namespace, label);
  const [used, generation] = index?.generation === "a" ? GENERATIONS : [...GENERATIONS].reverse();
  await removeChunks(kube, namespace, label, generation);
  const { header, chunks } = packInventory(listing);
  const locked = Array.from({ length: Math.ceil(digests.length / CHUNK_BYTES) }, (_, n) =>
    digests.subarray(n * CHUNK_BYTES, (n + 1) * CHUNK_BYTES),
  );
  for (const [n, chunk] of [...chunks, ...locked].entries()) {
    const data = { entries: chunk.toString("base64") };
    const secret = buildSecret(namespace, chunkName(label, generation, n), label, data, true);
    await kube.create(secretsPath(namespace), secret);
  }
  const saved: Index = { generation, format: 2, header, locked: { lock, chunks: locked.length } };
  const data = { index: Buffer.from(JSON.stringify(saved)).toString("base64") };
  await putIndex(kube, buildSecret(namespace, indexName(label), label, data, false));
  await removeChunks(kube, namespace, label, used);
}

/**
 * Loads the content inventory that was saved under `label`. Returns undefined if none was saved. Without a
 * credential that opens its digests, the result has only the names, and says so in `isLocked`.
 * @throws Error if the saved inventory is incomplete or damaged
 */
export async function loadInventory(ctx: InventoryReadAccess, label: string): Promise<Inventory | undefined> {
  const [kube, namespace] = [ctx.kube, ctx.input.namespace];
  for (let attempt = 1; ; attempt++) {
    const index = await findIndex(kube, namespace, label);
    if (index === undefined) return undefined;
    try {
      const { header, locked } = index;
      const chunks: Buffer[] = [];
      for (let n = 0; n < header.chunks.length + (locked?.chunks ?? 0); n++) {
        const path = secretsPath(namespace, chunkName(label, index.generation, n));
        chunks.push(decodeField(await kube.get<SecretObject>(path), "entries"));
      }
      const digests = Buffer.concat(chunks.splice(header.chunks.length));
      const listing = unpackInventory({ header, chunks });
      return locked === undefined
        ? listing
        : await unlockDigests({ listing, lock: locked.lock, digests }, ctx);
    } catch (error) {
      // A missing chunk can mean that the content inventory was replaced after its index was read. Retry with
      // the new index.
      const replaced = error instanceof KubeError && error.status === 404 && attempt < 3;
      if (!replaced) throw error;
    }
  }
}

/** Saves each inventory of format 1 again, and removes what an interrupted conversion has left of it. */
export async function lockEarlierInventories(ctx: InventoryAccess): Promise<void> {
  const [kube, namespace] = [ctx.kube, ctx.input.namespace];
  const indexes = await Promise.all(INVENTORIES.map((label) => findIndex(kube, namespace, label)));
  for (const [n, label] of INVENTORIES.entries()) {
    const index = indexes[n];
    if (index === undefined) continue;
    const earlier = index.format === undefined ? await loadInventory(ctx, label) : undefined;
    if (earlier !== undefined) await saveInventory(ctx, label, earlier);
    else await removeChunks(kube, namespace, label, index.generation === "a" ? "b" : "a");
  }
}

/** Deletes every saved content inventory, and then the HMAC key. */
export async function removeInventories(kube: KubeClient, namespace: string): Promise<void> {
  for (const label of INVENTORIES) {
    for (const generation of GENERATIONS) await removeChunks(kube, namespace, label, generation);
    await removeIfExists(kube, secretsPath(namespace, indexName(label)));
  }
  await removeIfExists(kube, secretsPath(namespace, KEY_NAME));
}

async function findIndex(kube: KubeReader, namespace: string, label: string): Promise<Index | undefined> {
  const secret = await kube.find<SecretObject>(secretsPath(namespace, indexName(label)));
  return secret && (JSON.parse(decodeField(secret, "index").toString("utf8")) as Index);
}

async function putIndex(kube: KubeClient, secret: SecretObject): Promise<void> {
  const { namespace = "", name = "" } = secret.metadata ?? {};
  try {
    await kube.create(secretsPath(namespace), secret);
  } catch (error) {
    if (!(error instanceof KubeError && error.status === 409)) throw error;
    await kube.replace(secretsPath(namespace, name), secret);
  }
}

/**
 * Deletes the chunks from last to first. Chunks are found by counting up from 0, so an interrupted run must
 * not leave a gap that would hide the later ones.
 */
async function removeChunks(
  kube: KubeClient,
  namespace: string,
  label: string,
  generation: string,
): Promise<void> {
  const path = (n: number) => secretsPath(namespace, chunkName(label, generation, n));
  let count = 0;
  while ((await kube.find(path(count))) !== undefined) count++;
  while (count > 0) await removeIfExists(kube, path(--count));
}

function buildSecret(
  namespace: string,
  name: string,
  label: string,
  data: Record<string, string>,
  immutable: boolean,
): SecretObject {
  return {
    ...ownSecret({ name, namespace, labels: { [LABEL]: label } }, data),
    ...(immutable && { immutable }),
  };
}

function decodeField(secret: SecretObject, field: string): Buffer {
  return Buffer.from(secret.data?.[field] ?? "", "base64");
}

function indexName(label: string): string {
  if (!INVENTORIES.includes(label))
    throw new Error(
      `inventory "${label}" is not in the list of known inventories, and would never be removed; this is a bug`,
    );
  return `${PREFIX}-${label}`;
}

function chunkName(label: string, generation: string, n: number): string {
  return `${indexName(label)}-${generation}-${n}`;
}
