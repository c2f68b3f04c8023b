import { randomStream, type RandomStream } from "./randomStream.ts";
import { NAMESPACES } from "../objects/names.ts";

/**
 * The prefix of every generated secret value. Nothing else in the project or the cluster starts with it, so a
 * leak scan can search for it.
 */
export const CANARY = "canary-";

export const KV1_MOUNT = "kv1";
export const KV2_MOUNT = "secret";

/**
 * Secret paths that break programs which build URLs, file names or shell commands without escaping. No path
 * contains "..", because file storage rejects it. Names that end in ".temp" are written by `loadTempNames`,
 * so that even a source server with very few keys has them.
 */
export const ODD_PATHS: readonly string[] = [
  "app one/db password",
  " leading and trailing ",
  "ünïcode/пароль/密碼/🔑",
  "combining/e\u0301 and \u00e9",
  "100%/a%20b/%2F",
  "plus+sign/c++",
  "dots/v1.2.3/.hidden/trailing.",
  "-leading/--flag/trailing-",
  "_under/_score/__",
  "hash#tag/question?mark",
  "amp&and=eq/semi;colon,comma",
  "quote'and\"double/`tick`",
  "dollar$HOME/$(id)/${x}",
  "star*/brackets[0]{1}<2>|",
  "back\\slash/tilde~/at@host:8200",
  "UPPER/Mixed/lower",
  "upper/mixed/LOWER",
  // A secret and a folder with the same name.
  "both",
  "both/child",
  "metadata/data/versions",
  "data",
  "1",
  "deep/" + Array.from({ length: 24 }, (_, level) => `l${level + 1}`).join("/"),
  // File storage names a file after the encrypted path segment, and a file name is limited to 255 bytes.
  `long/${"n".repeat(90)}`,
];

/**
 * Describes the test data that is loaded into the source server. The same settings always produce the same
 * data.
 */
export interface SourceContent {
  readonly seed: string;
  /** Number of KV secrets. */
  readonly keys: number;
  /** Number of OpenBao namespaces besides the root. @default NAMESPACES */
  readonly namespaces?: number;
}

/**
 * Returns the names of `count` OpenBao namespaces, parents first. The second is a child of the first, and all
 * others are children of the root namespace.
 */
export function namespaceNames(count = NAMESPACES): string[] {
  const letters = "abcdefghijklmnopqrstuvwxyz";
  return Array.from({ length: count }, (_, at) =>
    at === 1 ? "team-a/blue" : `team-${letters[Math.max(0, at - 1)]}`,
  );
}

/**
 * The sizes in bytes of the few large values. Even when encrypted, each stays below Raft's default
 * max_entry_size of 1 MiB.
 */
export const LARGE_SIZES: readonly number[] = [
  900 * 1024,
  512 * 1024,
  256 * 1024,
  256 * 1024,
  64 * 1024,
  64 * 1024,
  64 * 1024,
];

export type SecretData = Record<string, unknown>;

/** What happens to a KV v2 secret after its versions are written. */
export type Fate = "kept" | "latest-deleted" | "first-destroyed" | "undeleted" | "metadata-deleted";

export interface KvEntry {
  /** OpenBao namespace; "" is the root. */
  readonly namespace: string;
  readonly mount: typeof KV1_MOUNT | typeof KV2_MOUNT;
  readonly path: string;
  /** The versions of the secret, oldest first. A KV v1 secret has exactly one. */
  readonly versions: readonly SecretData[];
  readonly fate: Fate;
  /** The request body for the KV v2 `metadata/` endpoint, if the secret has its own settings. */
  readonly metadata?: SecretData;
}

interface Place {
  readonly namespace: string;
  readonly mount: KvEntry["mount"];
  readonly path: string;
}

/**
 * Generates the KV secret with the given zero-based index. The function is deterministic, so the secret can be
 * generated again for comparison after the migration. The first secrets are the special cases: unusual names
 * in both mounts, then large values.
 */
export function kvEntry({ seed, namespaces }: Omit<SourceContent, "keys">, index: number): KvEntry {
  const random = randomStream("openbao-rehearsal", seed, "kv", index);
  const odd = ODD_PATHS.length;
  if (index < 2 * odd) {
    const mount = index % 2 === 0 ? KV2_MOUNT : KV1_MOUNT;
    const path = ODD_PATHS[index >> 1]!;
    return { namespace: "", mount, path, versions: [smallData(random, mount)], fate: "kept" };
  }
  const large = LARGE_SIZES[index - 2 * odd];
  if (large !== undefined) {
    const mount = index % 2 === 0 ? KV2_MOUNT : KV1_MOUNT;
    const versions = [{ blob: canaryText(random, "large", large) }];
    return { namespace: "", mount, path: `large/value-${index}`, versions, fate: "kept" };
  }
  return regularEntry(placeOf(random, index, namespaceNames(namespaces)), random, index);
}

/** Generates all KV secrets, one at a time. */
export function* kvEntries(content: SourceContent): Generator<KvEntry> {
  for (let index = 0; index < content.keys; index++) yield kvEntry(content, index);
}

/**
 * Generates a secret value of `length` bytes that a leak scan can recognise. The value is longer if the
 * prefix and `kind` leave no room for 16 random digits.
 */
export function canaryText(random: RandomStream, kind: string, length: number): string {
  const prefix = `${CANARY}${kind}-`;
  return prefix + random.hex(Math.max(16, length - prefix.length));
}

function placeOf(random: RandomStream, index: number, namespaces: readonly string[]): Place {
  const [first, nested, ...others] = namespaces;
  if (index % 100 === 99 && nested !== undefined)
    return { namespace: nested, mount: KV2_MOUNT, path: `blue/secret-${index}` };
  if (index % 20 === 0 && first !== undefined) {
    const namespace = [first, ...others][(index / 20) % (1 + others.length)]!;
    return { namespace, mount: KV2_MOUNT, path: `apps/secret-${index}` };
  }
  const mount = index % 3 === 0 ? KV1_MOUNT : KV2_MOUNT;
  // Put some secrets in one large folder and the rest in many small folders, because listing them has
  // different costs.
  if (index % 10 === 4) return { namespace: "", mount, path: `flat/secret-${index}` };
  const folder = `team-${random.below(8)}/app-${random.below(16)}/${["dev", "stage", "prod"][random.below(3)]!}`;
  return { namespace: "", mount, path: `${folder}/secret-${index}` };
}

function regularEntry(place: Place, random: RandomStream, index: number): KvEntry {
  if (place.mount === KV1_MOUNT)
    return { ...place, versions: [smallData(random, place.mount)], fate: "kept" };
  const fates: Record<number, Fate> = {
    7: "latest-deleted",
    17: "first-destroyed",
    29: "metadata-deleted",
    47: "undeleted",
  };
  const fate = fates[index % 50] ?? "kept";
  const several = fate === "first-destroyed" || index % 10 === 1;
  const count = several ? 2 + random.below(3) : 1;
  const versions = Array.from({ length: count }, () => smallData(random, place.mount));
  const settings = {
    max_versions: 5,
    custom_metadata: { owner: `team-${index}`, "odd key": "ünïcode = ok" },
  };
  return { ...place, versions, fate, ...(index % 200 === 71 && { metadata: settings }) };
}

/**
 * Generates secret data in one of several shapes that users typically store. All numbers are exactly
 * representable in JavaScript.
 */
function smallData(random: RandomStream, mount: string): SecretData {
  const secret = () => canaryText(random, mount, 24 + random.below(40));
  switch (random.below(12)) {
    case 0:
      return { v: random.hex(1) };
    case 1:
      return { binary: random.bytes(1 + random.below(200)).toString("base64") };
    case 2:
      return {
        password: secret(),
        port: random.below(65536),
        ratio: random.below(1000) / 8,
        tls: true,
        none: null,
      };
    case 3:
      return {
        nested: { list: [secret(), { deep: secret() }], empty: {} },
        text: "line one\nline two\ttab\r\n",
      };
    case 4:
      return {
        "key with space": secret(),
        ключ: `${secret()} пароль 密碼 🔑`,
        "a/b": secret(),
        "": secret(),
      };
    case 5:
      return { note: canaryText(random, mount, 2000 + random.below(2000)) };
    default:
      return { username: `user-${random.hex(6)}`, password: secret() };
  }
}
