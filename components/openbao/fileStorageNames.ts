// Finds Raft keys that file storage cannot store. Raft accepts any key. File storage turns a key into
// directories and a final file "_NAME", which it first writes as "_NAME.temp".

/** The maximum length of a file name, in bytes. */
const NAME_BYTES = 255;

/** A Raft key that cannot be migrated back to file storage. The reason in `why` never quotes the key. */
export interface UnfitKey {
  readonly key: string;
  readonly why: string;
}

/**
 * Returns the keys that `bao operator migrate` would fail on, lose or rename when it copies them to file
 * storage.
 */
export function unfitKeys(keys: readonly string[]): UnfitKey[] {
  const all = new Set(keys);
  return keys.flatMap((key) => {
    const why = nameProblem(key) ?? collisionProblem(key, all);
    return why === undefined ? [] : [{ key, why }];
  });
}

function nameProblem(key: string): string | undefined {
  const parts = key.split("/");
  if (key.includes(".."))
    return "the entry's name has two dots in a row, which OpenBao refuses in a file name";
  if (parts.some((part) => part === "" || part === "."))
    return "a segment of the entry's path is empty or a single dot, which a file path cannot preserve";
  if (/[\n\0]/.test(key))
    return "the entry's name has a line break or a zero byte, which the rollback cannot handle in a file name";
  const names = [...parts.slice(0, -1), `_${parts.at(-1)}.temp`];
  if (names.some((name) => Buffer.byteLength(name) > NAME_BYTES))
    return "a segment of the entry's path is too long for a file name (above 249 bytes; in KV v2 about 150)";
  return undefined;
}

function collisionProblem(key: string, all: ReadonlySet<string>): string | undefined {
  if (key.endsWith(".temp") && all.has(key.slice(0, -".temp".length)))
    return "two entries in one folder are named NAME and NAME.temp, and writing the file of NAME overwrites that of NAME.temp";
  for (const { index, 1: name = "" } of key.matchAll(/(?<=^|\/)_([^/]+)(?=\/)/g)) {
    const siblings = [name, name.replace(/\.temp$/, "")].map((one) => key.slice(0, index) + one);
    if (siblings.some((one) => all.has(one)))
      return "the entry's path has a folder _NAME next to another entry NAME, and the file of entry NAME needs the name of that folder";
  }
  return undefined;
}
