// The issuer of identity tokens. OpenBao stores this setting once in each namespace, under a key that ends in a slash. No
// copy between file storage and Raft can keep such a key, so the program writes the setting again through the API.
import { at } from "../cluster/fields.ts";
import { bao as baoCommand, type Command } from "../config/commands.ts";
import { TaskStack } from "./inventory/taskStack.ts";
import type { Credential } from "./keys/concealed.ts";
import { listNamespaces } from "./namespaces.ts";
import { mutatingOpenBao, type OpenBao } from "./openBaoClient.ts";
import { unexpected } from "./openBaoStatus.ts";
import type { Mount } from "./passiveEngines.ts";

export const ISSUER_PATH = "identity/oidc/config";
const PARALLEL_REQUESTS = 8;

/** The issuer of each namespace, by the namespace's path with a trailing slash, or by "" for the root namespace. */
export type Issuers = Readonly<Record<string, string>>;

/** Returns a function that recognises the storage key of an issuer, with its final slash or without it. */
export function issuerKeys(mounts: readonly Mount[]): (key: string) => boolean {
  const stores = new Set(
    mounts.filter(({ builtIn }) => builtIn === "identity").map(({ storage }) => storage),
  );
  return (key) => stores.has(/^(.*)\/oidc_tokens\/config\/?$/.exec(key)?.[1] ?? "");
}

/** @returns "" if the namespace has the default issuer, and undefined if the namespace no longer exists */
export async function readIssuer(
  bao: OpenBao,
  token: Credential,
  namespace: string,
): Promise<string | undefined> {
  const reply = await bao.request("GET", `/v1/${ISSUER_PATH}`, { token, namespace });
  if (reply.status === 404) return undefined;
  const issuer = at(reply.body, "data", "issuer");
  if (typeof issuer !== "string") throw unexpected(bao, "the issuer of identity tokens", reply);
  return issuer;
}

/**
 * Returns the issuers of all namespaces that have one.
 * @param earlier issuers that were read before. One becomes "" only if the server answers that its namespace has none now,
 * and stays as it is if that namespace is not found. @default none
 */
export async function readIssuers(bao: OpenBao, token: Credential, earlier: Issuers = {}): Promise<Issuers> {
  const namespaces = (await listNamespaces(bao, token)).map(({ path }) => path);
  const issuers = await inEach(namespaces, (namespace) => readIssuer(bao, token, namespace));
  const found = { ...earlier };
  for (const [namespace, issuer] of issuers)
    if (issuer !== undefined && (issuer !== "" || namespace in earlier)) found[namespace] = issuer;
  return found;
}

export async function writeIssuer(
  bao: OpenBao,
  token: Credential,
  namespace: string,
  issuer: string,
): Promise<void> {
  const reply = await mutatingOpenBao("write the issuer", () =>
    bao.request("POST", `/v1/${ISSUER_PATH}`, { token, namespace, body: { issuer } }),
  );
  if (reply.status >= 300) throw unexpected(bao, "the write of the issuer of identity tokens", reply);
}

/** Calls `work` for several namespaces at a time, in the given order, and returns the result for each. */
export async function inEach<T>(
  namespaces: readonly string[],
  work: (namespace: string) => Promise<T>,
): Promise<Map<string, T>> {
  const [tasks, results] = [new TaskStack(), new Map<string, T>()];
  for (const namespace of namespaces.toReversed())
    tasks.push(async () => void results.set(namespace, await work(namespace)));
  await tasks.drain({ parallel: PARALLEL_REQUESTS });
  return new Map(namespaces.map((namespace) => [namespace, results.get(namespace) as T]));
}

/** Returns the commands with which a user writes these issuers. */
export function issuerCommands(issuers: Issuers): Command[] {
  return Object.entries(issuers).map(([namespace, issuer]) =>
    baoCommand(
      "write",
      ...(namespace === "" ? [] : [`-namespace=${namespace}`]),
      ISSUER_PATH,
      `issuer=${issuer}`,
    ),
  );
}
