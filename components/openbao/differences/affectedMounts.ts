// Finds the mounts that will behave differently on Raft. It reads settings and names, and no secret.
import { booleanAt, numberAt, textAt, textsAt } from "../../cluster/fields.ts";
import { InventoryReader, type JsonObject } from "../inventory/inventoryReader.ts";
import { PacedTasks } from "../inventory/pacedTasks.ts";
import type { Credential } from "../keys/concealed.ts";
import type { OpenBao } from "../openBaoClient.ts";
import { sampleOf, type AffectedMounts, type DifferenceId } from "./differences.ts";
import { FIRST_SECRET, hasVersion } from "./kvSalt.ts";

/** A mount with more AppRole roles counts as affected without a look at each role, so that a preview stays quick. */
const MAX_ROLES = 100;

interface Mount {
  /** The mount's entry in sys/mounts or sys/auth. */
  readonly entry: unknown;
  read(path: string): Promise<JsonObject>;
  list(path: string, query?: string): Promise<readonly string[]>;
  /** Returns true if the program's token has this capability on the path. */
  may(capability: string, path: string): Promise<boolean>;
}

type Rule = readonly [DifferenceId, types: readonly string[], (mount: Mount) => boolean | Promise<boolean>];

const IDENTITY = ["identity", "ns_identity"];

const RULES: readonly Rule[] = [
  ["transit-cache", ["transit"], ({ entry }) => booleanAt(entry, "config", "force_no_cache") !== true],
  ["reviewer-token", ["auth/kubernetes"], hasReviewerToken],
  ["empty-kv", ["kv"], isUnusedKv2],
  ["forbidden-kv", ["kv"], async (mount) => (await isUnusedKv2(mount)) && !(await mayWriteFirst(mount))],
  ["static-roles", ["database"], (mount) => hasAny(mount, "static-roles")],
  ["rotate-root", ["database"], (mount) => hasAny(mount, "config")],
  ["counted-uses", ["auth/approle"], hasCountedUses],
  ["jwt-config", ["auth/jwt", "auth/oidc"], () => true],
  ["oidc-issuer", IDENTITY, async (mount) => (await hasAny(mount, "oidc/role")) && !(await hasIssuer(mount))],
  ["stored-issuer", IDENTITY, hasIssuer],
  [
    "forbidden-issuer",
    IDENTITY,
    async (mount) => (await hasIssuer(mount)) && !(await mount.may("update", "oidc/config")),
  ],
  ["deadlock", ["kv"], isKv2],
  ["deadlock", ["database"], (mount) => hasAny(mount, "roles")],
];

interface Options {
  /** @default all differences */
  readonly only?: readonly DifferenceId[] | undefined;
  /** The time limit for all requests. @default only that of each request */
  readonly seconds?: number;
}

/** Like `listAffectedMounts`, but names only the first few mounts of each difference. */
export async function findAffectedMounts(
  bao: OpenBao,
  token: Credential,
  options: Options = {},
): Promise<AffectedMounts> {
  const found = [...(await listAffectedMounts(bao, token, options))];
  return Object.fromEntries(
    found.filter(([, paths]) => paths.length > 0).map(([id, paths]) => [id, sampleOf(paths)]),
  );
}

/**
 * Examines the mounts of all namespaces, at a pace that keeps to the server's rate limit quotas.
 * @throws Error if the server is not active, the token lacks a permission, or the time limit is reached
 */
export async function listAffectedMounts(
  bao: OpenBao,
  token: Credential,
  { only, seconds = Infinity }: Options,
): Promise<ReadonlyMap<DifferenceId, readonly string[]>> {
  const reader = new InventoryReader(bao, token, seconds);
  const tasks = new PacedTasks(reader, { seconds });
  const rules = RULES.filter(([id]) => only === undefined || only.includes(id));
  const found = new Map<DifferenceId, string[]>(rules.map(([id]) => [id, []]));

  const readTable = async (namespace: string, table: string, prefix: string): Promise<void> => {
    const { status, data } = await reader.read(namespace, table);
    if (status !== 200) throw new Error(`GET ${table} answered ${status}, expected 200`);
    for (const [name, entry] of Object.entries(data)) {
      // Several rules ask for the same setting.
      const readings = new Map<string, Promise<JsonObject>>();
      const mount: Mount = {
        entry,
        read(path) {
          const reading =
            readings.get(path) ?? reader.read(namespace, prefix + name + path).then(({ data }) => data);
          readings.set(path, reading);
          return reading;
        },
        list: async (path, query) => (await reader.list(namespace, prefix + name + path, query)).keys,
        async may(capability, path) {
          const paths = [namespace + prefix + name + path];
          const granted = textsAt(
            (await reader.compute("", "sys/capabilities-self", { paths })).data,
            "capabilities",
          );
          return granted.includes("root") || granted.includes(capability);
        },
      };
      for (const [id, types, applies] of rules)
        if (types.includes(prefix + textAt(entry, "type")))
          tasks.push(async () => {
            if (await applies(mount)) found.get(id)?.push(namespace + prefix + name);
          });
    }
  };
  const readNamespace = async (namespace: string): Promise<void> => {
    tasks.push(() => readTable(namespace, "sys/mounts", ""));
    tasks.push(() => readTable(namespace, "sys/auth", "auth/"));
    const { status, keys } = await reader.list(namespace, "sys/namespaces");
    // There may be no child namespace (404), or a server that does not support namespaces (405).
    if (![200, 404, 405].includes(status))
      throw new Error(`LIST sys/namespaces answered ${status}, expected 200 or 404`);
    for (const key of keys) tasks.push(() => readNamespace(namespace + key.replace(/\/?$/, "/")));
  };

  tasks.push(() => readNamespace(""));
  await tasks.drain(reader.window);
  return found;
}

function isKv2({ entry }: Mount): boolean {
  return textAt(entry, "options", "version") === "2";
}

async function isUnusedKv2(mount: Mount): Promise<boolean> {
  return isKv2(mount) && !(await hasVersion(mount));
}

async function mayWriteFirst(mount: Mount): Promise<boolean> {
  return (
    (await mount.may("create", `data/${FIRST_SECRET}`)) && mount.may("delete", `metadata/${FIRST_SECRET}`)
  );
}

async function hasAny(mount: Mount, path: string): Promise<boolean> {
  return (await mount.list(path, "?limit=1")).length > 0;
}

async function hasReviewerToken(mount: Mount): Promise<boolean> {
  return booleanAt(await mount.read("config"), "token_reviewer_jwt_set") === true;
}

/** Clients cannot share a secret ID that has a single use. */
async function hasCountedUses(mount: Mount): Promise<boolean> {
  const roles = await mount.list("role");
  if (roles.length > MAX_ROLES) return true;
  for (const role of roles)
    if ((numberAt(await mount.read(`role/${role}`), "secret_id_num_uses") ?? 0) > 1) return true;
  return false;
}

async function hasIssuer(mount: Mount): Promise<boolean> {
  return Boolean(textAt(await mount.read("oidc/config"), "issuer"));
}
