import { createHash, createHmac } from "node:crypto";
import type { InventoryEntry } from "./entries.ts";

const DIGEST_BYTES = 16;

/**
 * Computes HMAC digests of names and secret values. Whoever has the key can test a guess against a digest, so those of
 * values are only stored encrypted (lockedDigests.ts).
 */
export class Digester {
  private readonly key: Buffer;

  /** @throws Error for a key under 32 bytes. */
  constructor(key: Buffer) {
    this.key = key;
    if (key.length < 32) {
      throw new Error(`the inventory key has ${key.length} bytes, expected at least 32 random bytes`);
    }
  }

  /**
   * Returns the digest of a value combined with its location, so that equal values at different locations
   * have different digests.
   */
  of(place: string, value: unknown): string {
    const text = `${JSON.stringify(place)}:${canonicalJson(value)}`;
    return createHmac("sha256", this.key)
      .update(text, "utf8")
      .digest()
      .subarray(0, DIGEST_BYTES)
      .toString("base64url");
  }

  /** Returns the id of an item in an inventory. */
  entryId({ kind, name }: Pick<InventoryEntry, "kind" | "name">): string {
    return this.of("id", [kind, name]);
  }

  /** Returns a short identifier of the HMAC key that does not reveal the key. */
  keyId(): string {
    return this.of("key-id", null).slice(0, 8);
  }
}

/**
 * Serialises a value as JSON with sorted object keys and no spaces. It avoids recursion, so that deep nesting
 * cannot overflow the stack.
 */
export function canonicalJson(value: unknown): string {
  const out: string[] = [];
  const todo: ({ readonly text: string } | { readonly value: unknown })[] = [{ value }];
  for (let next = todo.pop(); next !== undefined; next = todo.pop()) {
    if ("text" in next) {
      out.push(next.text);
    } else if (Array.isArray(next.value)) {
      out.push("[");
      todo.push({ text: "]" });
      for (let i = next.value.length - 1; i >= 0; i--)
        todo.push({ value: next.value[i] }, { text: i === 0 ? "" : "," });
    } else if (typeof next.value === "object" && next.value !== null) {
      const record = next.value as Record<string, unknown>;
      const keys = Object.keys(record).sort();
      out.push("{");
      todo.push({ text: "}" });
      for (const key of keys.toReversed())
        todo.push({ value: record[key] }, { text: `${key === keys[0] ? "" : ","}${JSON.stringify(key)}:` });
    } else {
      out.push(JSON.stringify(next.value ?? null));
    }
  }
  return out.join("");
}

/**
 * Returns one digest over all entries, independent of their order. It hashes only ids, versions and HMAC
 * digests, never secret values.
 */
export function digestOfEntries(entries: Iterable<InventoryEntry>): string {
  const lines: string[] = [];
  for (const entry of entries) lines.push(`${entry.id} ${entry.version ?? "-"} ${entry.digests.join(" ")}\n`);
  const hash = createHash("sha256");
  for (const line of lines.sort()) hash.update(line);
  return hash.digest().subarray(0, DIGEST_BYTES).toString("base64url");
}
