import { createHash } from "node:crypto";
import { lstatSync, readFileSync, rmSync } from "node:fs";
import { join, normalize, resolve } from "node:path";
import { mutating } from "../cluster/failpoint.ts";
import { type KeySecretRef, shareNames } from "../openbao/keys/keySecret.ts";
import { temporaryPathFor, replacePrivateFile } from "../local/privateFile.ts";
import { readCommittedFile } from "./changeSet.ts";
import { assertUsable, readCheckoutState, type CheckoutState } from "./checkoutState.ts";
import { commitFiles, fallbackIdentityArgs, switchTo } from "./commit.ts";
import { git, tryPush } from "./git.ts";
import { refusal, type LandRefusal } from "../run/landRefusal.ts";
import { refuseForeignChanges } from "./leftovers.ts";
import { decryptObject, encryptObject, ruleFile } from "./sops.ts";
import {
  problemsOfEncrypted,
  keysIn,
  manifestOf,
  parseSecret,
  recipientsOf,
  sameGeneration,
  containsKey,
  type Keys,
  type SecretManifest,
} from "./sopsSecret.ts";
import { git as gitCommand } from "../config/commands.ts";
import { conceal } from "../openbao/keys/concealed.ts";

export const SOPS_KEY_SUBJECT = "feat(openbao): keep the new unseal key, encrypted by SOPS";

/** The location in Git of the SOPS-encrypted copy of the Secret with the unseal key. */
export interface SopsKeyPlace {
  readonly checkout: string;
  /**
   * The branch that the file is read from and written to. If the branch does not exist, the current commit is
   * read.
   */
  readonly branch: string;
  readonly file: string;
  readonly namespace: string;
  readonly secret: KeySecretRef;
  /** True if the branch will also be pushed. @default false */
  readonly push?: boolean;
}

/** The result of comparing the encrypted copy in Git with the live keys. */
export interface KeyCopyComparison {
  /**
   * "old" means that the copy contains the previous keys, which the caller passed as `old`. "unreadable"
   * means that this user has no identity that can decrypt the copy.
   */
  readonly state: "missing" | "same" | "old" | "differs" | "unreadable";
  /** The SHA-256 of the encrypted file. */
  readonly sha256?: string;
  readonly recipients?: readonly string[];
}

/**
 * Decrypts the committed copy in memory and compares it with the live keys.
 * @throws LandRefusal if the copy is not encrypted as the checkout's rules require, or is not a Secret of the
 * expected name.
 */
export async function readSopsKeyFile(
  place: SopsKeyPlace,
  live: Keys,
  old?: Keys,
): Promise<KeyCopyComparison> {
  const checkout = resolve(place.checkout);
  const { branchExists } = await readCheckoutState(checkout, place.branch);
  const text = await readCommittedFile(
    checkout,
    branchExists ? `refs/heads/${place.branch}` : "HEAD",
    place.file,
  );
  return text === undefined ? { state: "missing" } : await compareWithKeys(place, text, live, old);
}

/**
 * Does a dry run of `writeSopsKeyFile` with placeholder keys, to test the checkout, the sops program and its
 * rules. Writes nothing.
 * @throws LandRefusal that says what is wrong
 */
export async function dryRunSopsKeyFile(place: SopsKeyPlace): Promise<void> {
  const checkout = resolve(place.checkout);
  const state = await readCheckoutState(checkout, place.branch);
  assertUsable(state, place.branch);
  refuseForeignChanges(checkout, classifyKeyFileChanges(state, place.file));
  assertNoSymlink(checkout, place.file);
  await refuseIgnored(checkout, place.file);
  const ref = state.branchExists ? `refs/heads/${place.branch}` : "HEAD";
  await encryptKeys(place, await readCommittedFile(checkout, ref, place.file), {
    unsealKey: conceal("placeholder-of-a-key"),
    rootToken: conceal("placeholder-of-a-token"),
  });
  if (place.push === true) await tryPush(checkout, place.branch, ref);
}

/**
 * Encrypts the keys, commits them to the branch, and verifies the committed file. The plaintext is never
 * written to a file.
 * @param noted the SHA-256 digests that earlier runs recorded for their ciphertexts of these keys. If a
 * killed run left such a file uncommitted, that file is committed.
 * @param note is called with the SHA-256 of the ciphertext before the file is written.
 * @param outdated the same kind of digests as `noted`, but for earlier keys. Such a leftover file is
 * overwritten. @default none
 * @throws LandRefusal if the checkout or the encryption is unusable, in which case nothing is committed, or
 * if the committed file fails the verification.
 */
export async function writeSopsKeyFile(
  place: SopsKeyPlace,
  keys: Keys,
  noted: ReadonlySet<string>,
  note: (sha256: string) => Promise<void>,
  outdated: ReadonlySet<string> = new Set(),
): Promise<KeyCopyComparison> {
  const checkout = resolve(place.checkout);
  const state = await readCheckoutState(checkout, place.branch);
  assertUsable(state, place.branch);
  const { left, drafts, others } = classifyKeyFileChanges(state, place.file, noted, outdated);
  refuseForeignChanges(checkout, { others });
  for (const draft of drafts) rmSync(join(checkout, draft), { force: true });
  if (state.current !== place.branch) await switchTo(checkout, place.branch, state.branchExists);
  assertNoSymlink(checkout, place.file);
  await refuseIgnored(checkout, place.file);
  if (!left) {
    const before = await readCommittedFile(checkout, "HEAD", place.file);
    const text = await encryptKeys(place, before, keys);
    await note(digest(text));
    await mutating(`write ${place.file}`, () => replacePrivateFile(join(checkout, place.file), text));
  }
  const file = normalize(place.file);
  const tracked = (await git(checkout, "--literal-pathspecs", "ls-tree", "HEAD", "--", file)) !== "";
  await commitFiles(
    checkout,
    [file],
    tracked ? [] : [file],
    SOPS_KEY_SUBJECT,
    await fallbackIdentityArgs(checkout),
  );
  const text = await readCommittedFile(checkout, "HEAD", place.file);
  const comparison = text === undefined ? undefined : await compareWithKeys(place, text, keys);
  if (comparison === undefined || !["same", "unreadable"].includes(comparison.state))
    throw refusal(
      place.file,
      "the new commit does not contain OpenBao's current keys, so nobody could unseal with this file",
      "Find out what changed the file during the commit",
      [
        "This command shows what was committed:",
        gitCommand("-C", place.checkout, "log", "-p", "-1", "--", place.file),
      ],
    );
  return comparison;
}

/** Encrypts the keys as a Secret manifest, and checks the ciphertext before it is written to any file. */
async function encryptKeys(place: SopsKeyPlace, before: string | undefined, keys: Keys): Promise<string> {
  const { file, secret, namespace } = place;
  const target = { checkout: resolve(place.checkout), file };
  const base = before === undefined ? undefined : await readExistingSecret(place, before);
  const text = await encryptObject(target, manifestOf(base, secret, namespace, keys));
  const made = parseSecret(text, file, secret.name);
  const faults = problemsOfEncrypted(made, secret, readFileSync(ruleFile(target), "utf8"));
  if (containsKey(text, keys)) faults.push("a key appears in plaintext");
  if (faults.length > 0) throw encryptionRefusal(file, faults.join(", "));
  return text;
}

/**
 * Returns the existing Secret, whose other fields are preserved when the keys are replaced. If this user
 * cannot decrypt the file, only unencrypted fields can be preserved, so a file with other encrypted fields is
 * refused.
 */
async function readExistingSecret(place: SopsKeyPlace, text: string): Promise<SecretManifest | undefined> {
  const { file, secret } = place;
  const manifest = parseSecret(text, file, secret.name);
  const decrypted = (await decryptObject(file, text)) as SecretManifest | undefined;
  if (decrypted !== undefined) return decrypted;
  const own = [...shareNames(secret), secret.rootToken];
  const others = Object.keys({ ...manifest.data, ...manifest.stringData }).filter(
    (key) => !own.includes(key),
  );
  if (others.length === 0 && !JSON.stringify(manifest.metadata).includes("ENC[AES256_GCM")) return manifest;
  throw refusal(
    file,
    `no age identity on this machine can decrypt the file's other values (${others.slice(0, 5).join(", ") || "in its metadata"}), and ` +
      "they would be lost if it were written again",
    'Set SOPS_AGE_KEY_FILE, or name a file for this Secret alone in "openbao-migration:git.keySecret"',
  );
}

async function compareWithKeys(
  place: SopsKeyPlace,
  text: string,
  live: Keys,
  old?: Keys,
): Promise<KeyCopyComparison> {
  const { file, secret } = place;
  const manifest = parseSecret(text, file, secret.name);
  const rules = readFileSync(ruleFile({ checkout: resolve(place.checkout), file }), "utf8");
  const faults = problemsOfEncrypted(manifest, secret, rules);
  if (faults.length > 0) throw encryptionRefusal(file, faults.join(", "));
  const about = { sha256: digest(text), recipients: recipientsOf(manifest) };
  const decrypted = (await decryptObject(file, text)) as SecretManifest | undefined;
  if (decrypted === undefined) return { state: "unreadable", ...about };
  const keys = keysIn(decrypted, secret) ?? {};
  if (sameGeneration(keys, live)) return { state: "same", ...about };
  const isOld = old !== undefined && sameGeneration(keys, old);
  return { state: isOld ? "old" : "differs", ...about };
}

/**
 * Classifies the uncommitted changes. `left` is true if the working tree contains the encrypted file of a run
 * that was killed before its commit.
 */
function classifyKeyFileChanges(
  { checkout, changes }: CheckoutState,
  file: string,
  noted: ReadonlySet<string> = new Set(),
  outdated: ReadonlySet<string> = new Set(),
) {
  const path = normalize(file);
  const draft = temporaryPathFor(path);
  let left = false;
  const drafts: string[] = [];
  const others: string[] = [];
  for (const change of changes) {
    const full = join(checkout, change.path);
    if (change.path === draft && change.state === "??") drafts.push(draft);
    else if (change.path === path && lstatSync(full, { throwIfNoEntry: false })?.isFile() === true) {
      const found = digest(readFileSync(full, "utf8"));
      left = noted.has(found);
      if (!left && !outdated.has(found)) others.push(change.path);
    } else others.push(change.path);
  }
  return { left, drafts, others };
}

/**
 * Refuses a path that contains a symbolic link, because the link may lead out of the checkout.
 * @throws LandRefusal
 */
function assertNoSymlink(checkout: string, file: string): void {
  const parts = normalize(file).split("/");
  parts.forEach((_, at) => {
    const path = join(checkout, ...parts.slice(0, at + 1));
    const stat = lstatSync(path, { throwIfNoEntry: false });
    const last = at === parts.length - 1;
    if (stat === undefined || (last ? stat.isFile() : stat.isDirectory())) return;
    throw refusal(
      path,
      `this is not a ${last ? "plain file" : "folder"}. Through a link the keys could leave the checkout`,
      'Name the real path in "openbao-migration:git.keySecret"',
    );
  });
}

/**
 * Refuses a file that git ignores. Git would not commit it, and `git status` does not list it, so this
 * program could overwrite a file of the user's unnoticed.
 */
async function refuseIgnored(checkout: string, file: string): Promise<void> {
  // Do not pass --literal-pathspecs, with which check-ignore finds nothing. Exit code 1 means that the file
  // is not ignored.
  const ignored = await git(checkout, "check-ignore", "--", normalize(file)).catch((error: unknown) => {
    if ((error as { code?: unknown }).code === 1) return "";
    throw error;
  });
  if (ignored === "") return;
  throw refusal(
    file,
    "git ignores this file, so the new key would never get into a commit",
    'Remove it from .gitignore, or name another file in "openbao-migration:git.keySecret"',
  );
}

function digest(text: string): string {
  return createHash("sha256").update(text).digest("hex");
}

function encryptionRefusal(file: string, found: string): LandRefusal {
  return refusal(
    file,
    `the Secret is not encrypted as it must be (${found}). Either the wrong people could read its keys, or nobody could decrypt them`,
    "Set encrypted_regex: ^(data|stringData)$ and the right age recipients in the rule in .sops.yaml, and encrypt the file again",
  );
}
