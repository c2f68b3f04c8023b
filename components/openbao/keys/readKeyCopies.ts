import { execFile } from "node:child_process";
import { createHmac, randomBytes } from "node:crypto";
import { lstat, readFile } from "node:fs/promises";
import { join, normalize, resolve } from "node:path";
import { promisify } from "node:util";
import { parseAllDocuments } from "yaml";
import { at } from "../../cluster/fields.ts";
import { asHex, secretText, type KeySecretObject } from "./keySecret.ts";
import { bareValue, storedKeys } from "./storedKeys.ts";
import { reveal } from "./concealed.ts";

const run = promisify(execFile);
const MAX_BYTES = 1_000_000;

/**
 * A file in the Git checkout that defines a Secret with the same name as the key Secret. The file's content
 * is not kept.
 */
export interface KeyCopy {
  readonly path: string;
  readonly state: "same" | "differs" | "encrypted" | "without-key";
}

export interface KeyCopySearch {
  readonly checkout: string;
  readonly secretName: string;
  /** The names of the Secret's keys that contain the unseal key or its key shares. */
  readonly unsealKeys: readonly string[];
  /** The key Secret as it is in the cluster. */
  readonly live: KeySecretObject | undefined;
  readonly timeoutMs: number;
  /**
   * A file that the search skips, because another check decrypts that file and compares its keys. @default
   * none
   */
  readonly judgedApart?: string;
}

/**
 * Finds the tracked YAML files that define the key Secret, and compares their unseal keys with the cluster's.
 * The comparison uses HMACs with a random key that is then discarded (H6).
 * @throws Error if git cannot run, or if the folder is not a repository
 */
export async function readKeyCopies(search: KeyCopySearch): Promise<readonly KeyCopy[]> {
  const folder = resolve(search.checkout);
  const words = ["grep", "-l", "-z", "-I", "-F", "-e", search.secretName, "--", "*.yaml", "*.yml"];
  const paths = await tracked(folder, words, search.timeoutMs);
  const key = randomBytes(32);
  const digest = (text: string) => createHmac("sha256", key).update(text.trim()).digest("hex");
  const live = keyText({ data: at(search.live && reveal(search.live), "data") }, search.unsealKeys);
  const wanted = live === undefined ? undefined : digest(live);
  const found = await Promise.all(
    paths
      .filter((path) => search.judgedApart === undefined || path !== normalize(search.judgedApart))
      .slice(0, 200)
      .map(async (path) => {
        const text = await plainFile(join(folder, path));
        return documentsOf(text)
          .filter((one) => at(one, "kind") === "Secret" && at(one, "metadata", "name") === search.secretName)
          .map((one): KeyCopy => {
            if (at(one, "sops") !== undefined) return { path, state: "encrypted" };
            const held = keyText(one, search.unsealKeys);
            if (held === undefined) return { path, state: "without-key" };
            return { path, state: digest(held) === wanted ? "same" : "differs" };
          });
      }),
  );
  return found.flat();
}

async function tracked(folder: string, words: readonly string[], timeout: number): Promise<string[]> {
  const env = { ...process.env, GIT_TERMINAL_PROMPT: "0", GIT_OPTIONAL_LOCKS: "0" };
  try {
    const { stdout } = await run("git", ["-C", folder, ...words], { env, timeout, maxBuffer: 8 << 20 });
    return stdout.split("\0").filter((path) => path !== "");
  } catch (error) {
    // `git grep` exits with 1 when nothing matches.
    if ((error as { code?: unknown }).code === 1) return [];
    throw error;
  }
}

/**
 * Reads a regular file of limited size, and returns "" for anything else. Symbolic links are not followed,
 * because they could point outside the checkout.
 */
async function plainFile(path: string): Promise<string> {
  const stat = await lstat(path).catch(() => undefined);
  return stat?.isFile() === true && stat.size <= MAX_BYTES ? await readFile(path, "utf8") : "";
}

function documentsOf(text: string): unknown[] {
  try {
    const parsed = parseAllDocuments(text);
    return (Array.isArray(parsed) ? parsed : []).map((one) => one.toJS({ maxAliasCount: 100 }) as unknown);
  } catch {
    return [];
  }
}

/**
 * Returns the Secret's key shares as hex, so that different encodings compare as equal. Returns undefined if
 * one of the keys is missing.
 */
function keyText(secret: unknown, keys: readonly string[]): string | undefined {
  const held = keys.map((key) => secretText(secret, key));
  if (!held.every((text) => text !== undefined)) return undefined;
  return held
    .flatMap((text) => storedKeys(text)?.keys ?? bareValue(text))
    .map(asHex)
    .join("\n");
}
