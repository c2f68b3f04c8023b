import { isDeepStrictEqual } from "node:util";
import type { OpenBao } from "../../components/openbao/openBaoClient.ts";
import { baoSession, type BaoSession, urlPath } from "./baoSession.ts";
import { type SourceContent, KV1_MOUNT, KV2_MOUNT, kvEntry, type KvEntry } from "./content.ts";
import { inParallel } from "./inParallel.ts";
import { WITNESS_PATH, type Witness } from "./loadEngines.ts";
import { canRead, withLogin } from "./reader.ts";

const LANES = 8;
const SHOWN = 20;

/**
 * Compares the server's data with the test data that was loaded: every KV version, ciphertexts, tokens,
 * logins and certificates. This check does not use the migration's own comparison of the content, so it can
 * find differences which that comparison misses.
 * @param tokens false for a recorded store, because the tokens of the test data expire after a day or two
 * @returns one line for each difference, without secret values. The list is empty if everything matches.
 */
export async function verifySource(
  bao: OpenBao,
  rootToken: string,
  content: SourceContent,
  { tokens = true }: { readonly tokens?: boolean } = {},
): Promise<string[]> {
  const root = baoSession(bao, rootToken);
  return [...(await checkKv(root, content)), ...(await checkEngines(root, tokens))];
}

/**
 * Regenerates the KV secrets and compares each version with what the server returns now.
 * @returns one line for each difference (at most 20), without secret values. The list is empty if everything
 * matches.
 */
async function checkKv(root: BaoSession, content: SourceContent): Promise<string[]> {
  const differences: string[] = [];
  await inParallel(Array(content.keys).keys(), LANES, async (index) => {
    if (differences.length >= SHOWN) return;
    const entry = kvEntry(content, index);
    differences.push(...(await compareEntry(root.inNamespace(entry.namespace), entry)));
  });
  return differences.slice(0, SHOWN);
}

async function compareEntry(session: BaoSession, entry: KvEntry): Promise<string[]> {
  const path = urlPath(entry.path);
  const name = `${entry.namespace}:${entry.mount}/${entry.path}`;
  if (entry.mount === KV1_MOUNT) {
    const answer = await session.reply("GET", `${KV1_MOUNT}/${path}`, undefined, [404]);
    return same(dataOf(answer.body), entry.versions[0]) ? [] : [`${name}: found other data or none`];
  }
  const answer = await session.reply("GET", `${KV2_MOUNT}/metadata/${path}`, undefined, [404]);
  if (entry.fate === "metadata-deleted") {
    return answer.status === 404 ? [] : [`${name}: found metadata, expected none`];
  }
  const current = (dataOf(answer.body) as { current_version?: number } | undefined)?.current_version;
  if (current !== entry.versions.length) {
    return [`${name}: found version ${current ?? "none"}, expected ${entry.versions.length}`];
  }
  const differences: string[] = [];
  for (const [at, data] of entry.versions.entries()) {
    const version = at + 1;
    const gone =
      (entry.fate === "first-destroyed" && version === 1) ||
      (entry.fate === "latest-deleted" && version === entry.versions.length);
    const read = await session.reply("GET", `${KV2_MOUNT}/data/${path}?version=${version}`, undefined, [404]);
    const actual = (dataOf(read.body) as { data?: unknown } | undefined)?.data ?? undefined;
    if (gone ? actual !== undefined : !same(actual, data)) {
      differences.push(
        `${name} version ${version}: found ${actual === undefined ? "nothing" : "other data"}`,
      );
    }
  }
  return differences;
}

function dataOf(body: unknown): unknown {
  return (body as { data?: unknown } | undefined)?.data;
}

function same(actual: unknown, expected: unknown): boolean {
  return isDeepStrictEqual(actual, expected);
}

/**
 * Tests everything that was recorded in the KV secret at WITNESS_PATH before the migration: decrypts the
 * ciphertexts, looks up each token, logs in, and reads the certificates.
 * @returns one line for each item that no longer works. The list is empty if everything works.
 */
async function checkEngines(root: BaoSession, withTokens: boolean): Promise<string[]> {
  const path = `${KV2_MOUNT}/data/${WITNESS_PATH}`;
  const { status, body } = await root.reply("GET", path, undefined, [404]);
  if (status !== 200)
    return [
      `${path}: found nothing, expected the secret that lists the tokens, logins and ciphertexts to test`,
    ];
  const witness = (body as { data: { data: Witness } }).data.data;
  const differences: string[] = [];
  const expect = async (what: string, works: () => Promise<boolean>): Promise<void> => {
    let found = "another answer";
    try {
      if (await works()) return;
    } catch (error) {
      found = error instanceof Error ? error.message : String(error);
    }
    differences.push(`${what}: found ${found}, expected the same result as when the test data was loaded`);
  };
  for (const [at, { key, plaintext, ciphertext }] of witness.transit.entries()) {
    await expect(`transit ciphertext ${at} of ${key}`, async () => {
      const answer = await root.call("POST", `transit/decrypt/${key}`, { ciphertext });
      return answer["plaintext"] === plaintext;
    });
  }
  for (const [name, token] of Object.entries(withTokens ? witness.tokens : {})) {
    await expect(`token "${name}"`, async () => {
      const answer = await root.call("POST", "auth/token/lookup", { token });
      return typeof answer["ttl"] === "number" && answer["ttl"] > 0;
    });
  }
  const { username, password } = witness.userpass;
  const logsIn = (login: string, credentials: object) =>
    withLogin(root, `auth/${login}`, credentials, () => Promise.resolve(true));
  await expect("login by userpass", () => logsIn(`userpass/login/${username}`, { password }));
  await expect("login by approle", () => logsIn("approle/login", witness.approle));
  for (const [login, credentials] of Object.entries(witness.logins ?? {}))
    await expect(`login by auth/${login}`, () => logsIn(login, credentials));
  for (const [secret, value] of Object.entries(witness.secrets ?? {}))
    await expect(secret, async () => (await root.call("GET", secret))["value"] === value);
  for (const [namespace, issuer] of Object.entries(witness.issuers ?? {}))
    await expect(`namespace "${namespace}": issuer of identity tokens`, async () => {
      const answer = await root.inNamespace(namespace).call("GET", "identity/oidc/config");
      return answer["issuer"] === issuer;
    });
  for (const reader of witness.readers) {
    const { namespace, auth, secret } = reader;
    await expect(`namespace "${namespace}": ${secret} read by a login of auth/${auth}`, () =>
      canRead(root, reader),
    );
  }
  await expect("issued certificate", async () => {
    const answer = await root.call("GET", `pki/cert/${witness.serial}`);
    return String(answer["certificate"]).includes("BEGIN CERTIFICATE");
  });
  await expect("CA certificate", async () => {
    const answer = await root.call("GET", "pki/cert/ca");
    return String(answer["certificate"]).trim() === witness.ca.trim();
  });
  return differences;
}
