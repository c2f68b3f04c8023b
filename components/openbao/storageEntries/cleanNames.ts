// The storage entries whose names cannot change on the way to Raft, and which the trial therefore does not open.
//
// A name changes only if it has an empty segment, a segment ".", or a final slash. Each rule below states why OpenBao 2.4
// to 2.6 makes no such name there. test/contract/storageEntries.test.ts sends such names to a real server, and then opens
// everything that these rules leave out.
import type { Mount } from "../passiveEngines.ts";

interface Rule {
  /** Matches the storage path of a folder, without the prefix of its mount or namespace. */
  readonly folder: RegExp;
  readonly reason: string;
}

const IN_NAMESPACES: readonly Rule[] = [
  {
    folder: /^sys\/token\/(?:id|accessor|parent)\//,
    reason: "Each segment is the hash of a token or of its accessor.",
  },
  {
    folder: /^sys\/expire\/(?:id|token)\//,
    reason: "OpenBao cleans the id of a lease when it makes it, and the index by token consists of hashes.",
  },
  {
    folder: /^sys\/quotas\//,
    reason: "The API accepts no slash in the name of a quota.",
  },
];

const NO_SLASH_IN_NAMES: Rule = {
  folder: /^/,
  reason:
    "The API accepts no slash in the name of a connection or a role, and the other names are fixed or random.",
};

/** The rules for the built-in secrets engines, by their type. */
const IN_MOUNTS: Readonly<Record<string, Rule>> = {
  "kv-v2": {
    folder: /^[\da-f-]{36}\/(?:metadata|versions)\//,
    reason:
      "KV v2 cleans the name of a secret, and stores it only hashed, or encrypted and written in base 62.",
  },
  pki: { folder: /^certs\//, reason: "The name is the serial number of a certificate, in hexadecimal." },
  database: NO_SLASH_IN_NAMES,
  kubernetes: NO_SLASH_IN_NAMES,
  rabbitmq: NO_SLASH_IN_NAMES,
};

const NAMESPACE_PREFIX = /^namespaces\/[^/]+\//;
const MOUNT_PREFIX = /^(?:namespaces\/[^/]+\/)?(?:logical|auth)\/[^/]+(?=\/)/;

/** Returns the storage path of the mount that a key or folder belongs to, in the form of `Mount.storage`. */
export function mountStorageOf(key: string): string | undefined {
  return MOUNT_PREFIX.exec(key)?.[0];
}

/**
 * Returns a function that tells whether every name below a storage folder is known to be clean, or no longer matters because
 * a deleted namespace has left the folder behind. OpenBao 2.6 refuses the proof's request there.
 */
export function cleanFolders(mounts: readonly Mount[]): (folder: string) => boolean {
  const rules = new Map(mounts.map((mount) => [mount.storage, ruleOf(mount)]));
  const namespaces = new Set(mounts.map(({ storage }) => NAMESPACE_PREFIX.exec(storage)?.[0]));
  return (folder) => {
    const namespace = NAMESPACE_PREFIX.exec(folder)?.[0];
    if (namespace !== undefined && !namespaces.has(namespace)) return true;
    const storage = mountStorageOf(folder);
    if (storage !== undefined)
      return rules.get(storage)?.folder.test(folder.slice(storage.length + 1)) === true;
    return IN_NAMESPACES.some((rule) => rule.folder.test(folder.replace(NAMESPACE_PREFIX, "")));
  };
}

/**
 * Returns the mounts whose entries have to be opened, although an isolated copy lacks them because the mount could act on
 * other systems. These are plugins and the LDAP secrets engine.
 */
export function mountsToUnload(mounts: readonly Mount[]): Mount[] {
  return mounts.filter((mount) => !mount.isQuiet && ruleOf(mount) !== NO_SLASH_IN_NAMES);
}

function ruleOf({ builtIn, storage }: Mount): Rule | undefined {
  const isEngine = /(?:^|\/)logical\//.test(storage);
  return isEngine && builtIn !== undefined && Object.hasOwn(IN_MOUNTS, builtIn)
    ? IN_MOUNTS[builtIn]
    : undefined;
}
